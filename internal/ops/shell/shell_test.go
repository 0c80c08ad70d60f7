package shell

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
)

func table(name, flags string) survey.Table {
	return survey.Table{Master: name, Rows: []survey.Row{{Master: &survey.Master{Fields: survey.Fields{"flags": flags}}}}}
}

func TestNamesSelectMastersAndShards(t *testing.T) {
	m := Monitored{
		Clusters: []string{"shop"},
		Tables:   []survey.Table{table("a/b", "master"), table("shop/s1", "master,s_down"), table("shop/s2", "master")},
	}
	require.Equal(t, []string{"a/b", "shop"}, m.Names())
	require.Empty(t, m.Masters(""))
	require.Empty(t, m.Masters("a"), "a slash alone does not make a shard")
	require.Equal(t, "shop/s2", Reachable(m.Masters("shop")).Master)
	require.Equal(t, "shop/s1", Reachable(m.Masters("shop/s1")).Master)
}

func TestServerOn(t *testing.T) {
	servers := []string{"10.0.0.1:7001", "10.0.0.1:7002", "10.0.0.2:6379", "10.0.0.2:6379", "db-1.ns.svc:6379", "db-10.ns.svc:6379", "[fd00::1]:6379"}
	for host, want := range map[string]string{"10.0.0.2": "10.0.0.2:6379", "DB-1": "db-1.ns.svc:6379", "fd00::1": "[fd00::1]:6379"} {
		address, err := ServerOn(host, servers)
		require.NoError(t, err)
		require.Equal(t, want, address)
	}
	_, err := ServerOn("10.0.0.1", servers)
	require.ErrorContains(t, err, "several servers")
	_, err = ServerOn("10.0.0", servers)
	require.ErrorContains(t, err, "no server")
}

// Rule: M-120.
func TestPasswordIsOnlyInTheEnvironment(t *testing.T) {
	inherited := []string{"TERM=xterm", "VALKEYCLI_AUTH=other"}
	c := Connection{Address: "[fd00::1]:6379", User: "admin", Password: "secret", Options: []string{"-c"}}
	require.Equal(t, []string{"-h", "fd00::1", "-p", "6379", "--user", "admin", "-c"}, c.arguments())
	require.Equal(t, []string{"TERM=xterm", "REDISCLI_AUTH=secret", "VALKEYCLI_AUTH=secret"}, c.environment(inherited))
	require.Equal(t, []string{"TERM=xterm"}, Connection{}.environment(inherited))
}
