package transfer

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/tier"
)

// The Sentinels give restarted servers their roles during maintenance, but must not open an unfinished import.
//
// Rule: G-101, M-43.
func TestRestartsDoNotOpenAnImport(t *testing.T) {
	tier.Gate(t)
	eachGroup(t, func(t *testing.T, g group) {
		source := g.server("source")
		do(t, source, "SET", "imported", "value")
		start := []string{"import", site.Name, "redis://:other@" + source.Addr(), "--yes", "--replace"}
		awaitHold := func(reason string) {
			g.StartMissing()
			for _, h := range g.Hosts {
				h.AwaitOutput("gets no role during maintenance: "+reason, "status")
			}
			for _, h := range g.Hosts {
				require.Equal(t, "slave", h.Info()["role"])
			}
		}
		g.run(start...)
		g.Hosts[0].Crash() // an import from loopback moves the master to the command's host
		awaitHold("an import or a restore has not finished")

		g.run(start...)
		g.StopServers()
		for _, h := range g.Hosts {
			h.Sentinel.Kill()
		}
		awaitHold("nothing proves")

		g.run(slices.Concat(start, []string{"--abort"})...)
		g.AwaitHealthy()
		for _, h := range g.Hosts {
			require.Equal(t, "value", h.Admin("GET", "imported").Str)
		}
	})
}
