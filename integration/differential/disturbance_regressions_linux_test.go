package differential

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// initOptions has the settings of gosentinel init that decide when a failover begins and how it is announced.
func initOptions() options {
	return options{
		persistence: appendOnly, downAfter: initDownAfter, proxyClients: clientsPerRoute, sentinelPassword: sentinelPassword,
		sentinelLines: slices.Concat(signedHellos, synchronousMode, unreachableAfter),
	}
}

// play applies steps to one group, each to the servers that have the roles at that time.
func play(t *testing.T, g *group, steps []step) {
	t.Helper()
	p := pair{sides: []side{g}}
	for _, s := range steps {
		require.NoError(t, p.apply(s), "%v", s)
	}
}

// When the route returns, a replica can reconnect while the connection to the master still waits for a SYN retransmission.
func TestHealedNetworkKeepsMaster(t *testing.T) {
	tier.Nightly(t)
	admit(t)
	// Whether a replica reconnects first is a matter of timing, so several groups try.
	for seed, server := range []string{defaultServer, "redis-8.8", "valkey-9.1"} {
		variant(t, server, server, options{downAfter: downAfter}, func(t *testing.T, g *group) {
			play(t, g, lostRoutes(rand.New(rand.NewPCG(uint64(seed), 0))))
			require.Zero(t, g.failovers(), "failovers of a master that served throughout")
			require.NoError(t, g.awaitRecovery(patience))
		})
	}
}

// A new master without a replica in sync cannot acknowledge a write until a full sync has ended.
//
// Rule: G-54.
func TestBriefOutagesDoNotStopSynchronousGroup(t *testing.T) {
	tier.Nightly(t)
	admit(t)
	for name, stopsReplica := range map[string]bool{"all servers run": false, "stopped replica": true} {
		variant(t, name, defaultServer, initOptions(), func(t *testing.T, g *group) {
			begin := time.Now()
			play(t, g, briefOutages(stopsReplica))
			require.NoError(t, poll(2*fullSyncTime, g.clientsWrite))
			result, err := g.measure(begin)
			require.NoError(t, err)
			got := result.routes[viaProxy]
			require.NotEmpty(t, got.pauses, "the outages have not reached the master")
			for _, pause := range got.pauses {
				// An outage and a failover take under 10 s together, far less than half a full sync.
				require.Less(t, pause.to.Sub(pause.from), fullSyncTime/2, "the pause from %s", pause.from.Format(logTime))
			}
			require.Zero(t, got.lost, "lost writes")
		})
	}
}

// One of the two Sentinels that survive the master's host has restarted with a slow clock.
func TestSlowClockDoesNotBlockFailover(t *testing.T) {
	tier.Nightly(t)
	admit(t)
	o := initOptions()
	o.clocks.binary = fixture.OffsetClockBinary(t)
	loseMasterHost := func(offset time.Duration, voter int) func(*testing.T, *group) {
		return func(t *testing.T, g *group) {
			play(t, g, wrongClock(offset, true))
			// A Sentinel that cannot reach its quorum only votes. It grants no lease either, so the quorum is restored below.
			do(t, g.Sentinels[voter], "SENTINEL", "SET", masterName, "quorum", "4")
			g.stop(masterHost, syscall.SIGKILL)
			// Half of patience is six times down-after, and ends long before a clock has made up two minutes.
			_, err := g.Agree(g.Redis[0], patience/2)
			require.NoError(t, err)
			do(t, g.Sentinels[voter], "SENTINEL", "SET", masterName, "quorum", "2")
			require.NoError(t, poll(patience/2, g.clientsWrite))
		}
	}
	const slow, correct = 1, 2 // indexes of Sentinels
	variant(t, "ten minutes, and it leads", defaultServer, o, loseMasterHost(-10*time.Minute, correct))
	variant(t, "ten minutes, and its peer leads", defaultServer, o, loseMasterHost(-10*time.Minute, slow))
	variant(t, "set back by two minutes", defaultServer, o, loseMasterHost(-2*time.Minute, correct))
}
