package forget

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// A Sentinel that is reconnecting to a stopped replica shows it as connected.
//
// Rule: O-113.
func TestOnlyARecentReplyShowsARunningReplica(t *testing.T) {
	entry := survey.Fields{"ip": "10.1.0.2", "port": "6379", "role-reported": "slave", "last-ok-ping-reply": "900"}
	view := &admin.Member{}
	view.Masters = []survey.Master{{Name: "m", Replicas: []survey.Fields{entry}}}
	replica := replicaTarget{
		removal:  &removal{Options: Options{Timeout: time.Hour}},
		Endpoint: admin.Endpoint{Typed: "10.1.0.2:6379"},
		started:  time.Now(),
		waited:   pollPeriod,
	}
	replica.Resolve(t.Context(), nil)
	waitFor, err := replica.check(admin.Group{view})
	require.NoError(t, err)
	require.Equal(t, replica.departure(), waitFor)

	entry["last-ok-ping-reply"], replica.waited = "100", pollPeriod
	_, err = replica.check(admin.Group{view})
	require.ErrorContains(t, err, "is still a running replica")
}

// Rule: O-113.
func TestAmbiguousRunIDIsRefused(t *testing.T) {
	view := &admin.Member{}
	view.Masters = []survey.Master{{Sentinels: []survey.Fields{{"runid": "abcdef0123"}, {"runid": "abcdef0145"}}}}
	identify := func(typed string) ([]string, error) {
		peer, err := ParsePeer(typed)
		require.NoError(t, err)
		selected := sentinelTarget{Peer: peer}
		err = selected.identify(t.Context(), admin.Group{view})
		return selected.ids, err
	}
	_, err := identify("abcdef01")
	require.ErrorContains(t, err, "matches several Sentinels")
	ids, err := identify("ABCDEF014")
	require.NoError(t, err)
	require.Equal(t, []string{"abcdef0145"}, ids)
}
