package restart

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// Rule: O-125.
func TestObstacle(t *testing.T) {
	view := func(epoch string) *admin.Member {
		master := survey.Master{Name: "m", Fields: survey.Fields{"ip": "10.1.0.1", "port": "6379", "flags": "master", "config-epoch": epoch}}
		master.Replicas = []survey.Fields{{"ip": "10.1.0.3", "port": "6379", "master-port": "6379", "master-link-status": "ok"}}
		return &admin.Member{Sentinel: survey.Sentinel{Masters: []survey.Master{master}}}
	}
	unreachable := &admin.Member{Sentinel: survey.Sentinel{Err: net.ErrClosed}}
	obstacle := func(address string, g ...*admin.Member) (string, error) {
		w := waiter{Client: &admin.Client{}, Endpoint: admin.Endpoint{Typed: address}, name: "m"}
		w.Resolve(t.Context(), nil)
		return w.obstacle(g)
	}
	for want, g := range map[string]admin.Group{
		"":                              {view("1"), view("1"), unreachable},
		"only 1 of 3 Sentinels respond": {view("1"), unreachable, unreachable},
		"a failover or a change of members is in progress": {view("1"), view("2")},
	} {
		got, err := obstacle("10.1.0.2:6379", g...)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	_, err := obstacle("10.1.0.1:6379", view("1"))
	require.ErrorContains(t, err, "is the master of m")
}
