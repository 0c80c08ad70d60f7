package proxyd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/logins"
	"gosentinel/internal/wire/resp"
)

// Rule: P-151, P-152.
func TestClientLogins(t *testing.T) {
	login := engine.Login(resp.AppendCommand(nil, "AUTH", "app", "secret"))
	known, now := clientLogins{}, time.Now()
	for k, step := range []struct {
		use                  engine.LoginUse
		isTested, isReported bool
	}{
		{engine.LoginUse{HasClients: true, IsConnected: true, IsFresh: true}, false, true},
		{engine.LoginUse{HasClients: true}, true, true},
		{engine.LoginUse{HasClients: true}, false, true},               // once for each loss
		{engine.LoginUse{HasClients: true, IsFresh: true}, true, true}, // it connected and was closed again
		{engine.LoginUse{IsFresh: true}, false, true},                  // a client came and went
		{engine.LoginUse{}, false, true},
		{engine.LoginUse{}, false, false},
	} {
		sample := map[engine.Login]engine.LoginUse{}
		if step.use != (engine.LoginUse{}) {
			sample[login] = step.use
		}
		now = now.Add(loginSamplePeriod)
		require.Equal(t, step.isTested, known.advance(now, sample) != nil, k)
		require.Equal(t, step.isReported, known.tags() != nil, k)
	}
}

// Rule: P-151.
func TestAnnouncementHasTheConfiguredPassword(t *testing.T) {
	const first, second = "K3J5QW7ZP2M4XN6BVC2DLRT7YA0F19C2AB", "ZP2M4XN6BVC2DLRT7YAK3J5QW7C2AB0F19"
	var r loginReport
	judge := func() logins.Verdict {
		a, _ := ParseAnnouncement(r.announcedIn((&Announcement{ID: "a"}).ClientName()))
		return a.Logins.Judge("local-proxy", second, []string{first})
	}
	r.setOwn(&Settings{User: "local-proxy", Password: first})
	require.Equal(t, logins.Used, judge())
	r.setOwn(&Settings{ClusterUser: "local-proxy", ClusterPassword: first})
	require.Equal(t, logins.Used, judge())
	r.setOwn(&Settings{ClusterUser: "local-proxy", ClusterPassword: second})
	require.Equal(t, logins.Unused, judge())
}
