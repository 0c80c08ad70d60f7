package proxy

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: P-120.
func TestManagedConfiguration(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, func(t *testing.T, d *deployment) {
		d.env = []string{"GOSENTINEL_PROXY_MANAGED_BY=helm"} // as in the chart
		c := d.withProxy(t).connect(t)
		const refusal = "ERR gosentinel: .* is refused .*"
		user := d.addUser(t, "+ping")
		c.expectError(refusal+"auth.acl.existingSecret", "acl deluser "+user)
		require.Contains(t, onServer(t, d.master(), "ACL USERS"), user)
		require.Regexp(t, refusal+"EXECABORT", c.stepwise("MULTI", "ACL DELUSER "+user, "EXEC"))

		for _, protocol := range []string{"2", "3"} {
			c.do("HELLO " + protocol)
			for _, setting := range [][]string{
				{"notify-keyspace-events", "Egx"},
				{"notify-keyspace-events", "KEAg$lshzxetd"},
				{"MaxMemory", protocol + "GB"},
				{"maxmemory-policy", "AllKeys-LRU"},
				{"client-output-buffer-limit", "replica 1gb 65mb 30"},
			} {
				before := onServer(t, d.master(), "CONFIG GET", setting[0])
				if protocol == "2" {
					c.expectError(refusal+"helm upgrade", "CONFIG SET", setting...)
					require.Equal(t, before, onServer(t, d.master(), "CONFIG GET", setting[0]))
				}
				d.configure(t, setting[0], setting[1])
				c.expect("OK", "CONFIG SET", setting...)
			}
		}
	})
}
