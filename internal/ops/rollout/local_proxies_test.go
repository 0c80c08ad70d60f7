package rollout

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
)

// Rule: M-131.
func TestRetirementReportsAProxyWithTheOldPassword(t *testing.T) {
	for name, tc := range map[string]struct {
		secret, finding string
		isReported      bool
	}{
		"refused proxy":   {"local-proxy", "proxy-refused", true},
		"another finding": {"local-proxy", "no-maxmemory", false},
		"another secret":  {"app", "proxy-refused", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := runningSite(t)
			s.hosts["c"].finding = tc.finding
			require.NoError(t, s.apply("own", Options{Rotate: []string{tc.secret}}))
			err := s.apply("own", Options{Retire: []string{tc.secret}})
			require.Len(t, hostplan.Passwords([]byte(s.file("c", tc.secret+".pass"))), 1)
			require.Equal(t, tc.secret == "local-proxy", s.hosts["a"].hasClosedProxies)
			require.False(t, s.hosts["b"].hasClosedProxies || s.hosts["c"].hasClosedProxies, "a proxy needs a majority")
			if !tc.isReported {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, "the hosts have the new files, but a local proxy cannot log in")
			require.ErrorContains(t, s.apply("own", Options{Retire: []string{tc.secret}}), "Its text", "a repetition checks again")
		})
	}
}

// Rule: M-131.
func TestRetirementReadsTheLogsOfAClustersNodes(t *testing.T) {
	r := runningCluster(t)
	r.rotation = rotation{bootstrap.ProxyPassword: {hostplan.RetireOld}}
	failLogin := func(from string) {
		r.members[1].Host.(*nodeHost).reply.Value = []any{[]any{
			"reason", "auth", "username", "local-proxy", "age-seconds", "1.5", "client-info", "id=1 addr=" + from + ":1 laddr=10.0.0.2:7001",
		}}
		require.NoError(t, r.checkLocalProxies(t.Context()))
	}
	failLogin("10.0.0.2")
	require.Empty(t, r.shortfalls, "apply itself has tested the old password")
	failLogin("10.0.0.9")
	require.Len(t, r.shortfalls, 1)
	require.Contains(t, r.shortfalls[0], "proxy on 10.0.0.9")
}

// Rule: M-131.
func TestRetirementKeepsTheMajorityOfAProxyThatLacksASentinel(t *testing.T) {
	s := runningSite(t)
	s.hosts["a"].proxyClients = "id=2 addr=10.0.0.9:1 user=local-proxy\n"
	s.hosts["b"].proxyClients = "id=3 addr=10.0.0.9:2 user=local-proxy\n"
	require.NoError(t, s.apply("own", Options{Rotate: []string{"local-proxy"}}))
	retire := Options{Retire: []string{"local-proxy"}}
	require.NoError(t, s.apply("own", retire))
	require.False(t, s.hosts["a"].hasClosedProxies)
	require.Contains(t, fmt.Sprint(s.output), "not every proxy is connected")

	s.hosts["c"].proxyClients = "id=4 addr=10.0.0.9:3 user=local-proxy\n"
	require.NoError(t, s.apply("own", retire))
	require.True(t, s.hosts["a"].hasClosedProxies)
}
