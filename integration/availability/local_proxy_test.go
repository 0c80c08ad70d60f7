package availability

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// BenchmarkLocalProxy prints one client's GET rate on each path to the master of a group from init.
// The direct connection is that of a library in Sentinel mode, and waits for no replica.
func BenchmarkLocalProxy(b *testing.B) {
	const rounds, turns, requests = 15, 4, 150
	for mode, options := range map[string]site.Options{"synchronous": {}, "asynchronous": {Async: true}} {
		b.Run(mode, func(b *testing.B) {
			s := site.Start(b, fixture.Bed(b), options)
			master, replicas := s.Roles()
			connected := func(c *testbed.Client, err error) writers {
				require.NoError(b, err)
				b.Cleanup(func() { c.Close() })
				return writers{clients: []*testbed.Client{c}, commands: [][]string{{"GET", "key"}}}
			}
			names := []string{"direct", "embedded proxy", "local proxy"}
			paths := []writers{
				connected(master.Dial(master.ServerAddr, "app", site.Patience)),
				connected(replicas[0].Connect()),
				connected(s.StartLocalProxy().Connect()),
			}
			rates := make([][]float64, len(paths))
			for range rounds {
				took := make([]time.Duration, len(paths))
				// Short turns in random order expose all paths to the same drift.
				for _, turn := range rand.Perm(turns * len(paths)) {
					k := turn % len(paths)
					took[k] += paths[k].meanLatency(b, 1, requests, 0, 0)
				}
				for k := range paths {
					rates[k] = append(rates[k], turns/took[k].Seconds())
				}
			}
			for k, name := range names {
				fmt.Printf("| %s | %s | %s GET/s |\n", mode, name, spread("%.0f", rates[k]))
			}
		})
	}
}
