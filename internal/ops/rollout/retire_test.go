package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/rules/logins"
)

// reportLine is the line of CLIENT LIST for a proxy that sees one of the passwords in a file.
func reportLine(from string, idleSeconds int, user, file string, index int) string {
	tag := logins.TagOf(user, hostplan.Passwords([]byte(file))[index].Reveal())
	return fmt.Sprintf("id=2 addr=%s:1 name=gosentinel-proxy,id:a,logins:%s idle=%d user=peer\n", from, logins.NewReport([]logins.Tag{tag}), idleSeconds)
}

// Rule: M-133.
func TestRetirementIsRefusedWhileThePasswordIsInUse(t *testing.T) {
	const current, old = 0, 1
	for name, tc := range map[string]struct {
		user, from     string
		idle, password int
		refusal        string
	}{
		"clients of a local proxy":     {"app", "10.0.0.9", 0, old, "app is still in use at the proxy on 10.0.0.9. Give those applications"},
		"clients of an embedded proxy": {"app", "127.0.0.1", 0, old, "at the proxy on b."},
		"a dormant proxy's own":        {"local-proxy", "10.0.0.9", 5, old, "on 10.0.0.9. Install the current clients/proxy-m.conf"},
		"clients have moved":           {"app", "10.0.0.9", 0, current, ""},
		"the proxy's host has gone":    {"app", "10.0.0.9", 11, old, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := runningSite(t)
			require.NoError(t, s.apply("own", Options{Rotate: []string{tc.user}}))
			s.hosts["b"].proxyClients = reportLine(tc.from, tc.idle, tc.user, s.file("a", tc.user+".pass"), tc.password)
			err := s.apply("own", Options{Retire: []string{tc.user}})
			if tc.refusal == "" {
				require.NoError(t, err)
				require.NotContains(t, fmt.Sprint(s.output), "Warning")
				require.Empty(t, s.hosts["a"].kills)
				return
			}
			require.ErrorContains(t, err, tc.refusal)
			require.ErrorContains(t, err, "--revoke "+tc.user)
			s.did("")
		})
	}
}

// Rule: M-133.
func TestRetirementWaitsForAnOutdatedReport(t *testing.T) {
	s := runningSite(t)
	require.NoError(t, s.apply("own", Options{Rotate: []string{"app"}}))
	s.hosts["a"].proxyClients = reportLine("10.0.0.9", 0, "app", s.file("a", "app.pass"), 1)
	s.fault = func(request string) error {
		if request == "list clients on c" {
			s.hosts["a"].proxyClients = ""
		}
		return nil
	}
	require.NoError(t, s.apply("own", Options{Retire: []string{"app"}, Timeout: time.Second}))
}

// Rule: M-133.
func TestRetirementWithoutReports(t *testing.T) {
	s := runningSite(t)
	require.NoError(t, s.apply("own", Options{Rotate: []string{"app"}}))
	s.fault = func(request string) error {
		if strings.HasPrefix(request, "list clients") {
			return ErrUnreachable
		}
		return nil
	}
	require.ErrorContains(t, s.apply("own", Options{Retire: []string{"app"}}), "cannot tell whether the old password is in use: CLIENT LIST on a")
	s.fault, s.hosts["a"].proxyClients = nil, "id=2 addr=10.0.0.9:1 name= user=local-proxy\n"
	require.NoError(t, s.apply("own", Options{Retire: []string{"app"}}))
	require.Contains(t, fmt.Sprint(s.output), "Warning: cannot tell whether the old password is in use at the proxy on 10.0.0.9")
}

// Rule: M-133.
func TestRevocationClosesConnections(t *testing.T) {
	s := runningSite(t)
	revoke := Options{Revoke: []string{"app", "viewer"}}
	require.NoError(t, s.apply("own", Options{Rotate: revoke.Revoke}))
	s.hosts["b"].proxyClients = reportLine("10.0.0.9", 0, "app", s.file("a", "app.pass"), 1)
	require.NoError(t, s.apply("own", revoke))
	require.Contains(t, fmt.Sprint(s.output), "a proxy may keep idle clients")
	for _, host := range []string{"a", "b", "c"} {
		require.Len(t, hostplan.Passwords([]byte(s.file(host, "app.pass"))), 1)
		require.Equal(t, []string{"app on " + groupServer, "viewer on "}, s.hosts[host].kills)
	}

	revoke.Confirm = func() error { return ErrRejected }
	require.ErrorIs(t, s.apply("own", revoke), ErrRejected, "a repetition closes connections again")
	require.Contains(t, fmt.Sprint(s.output), "app has only one password, which stays valid")
}
