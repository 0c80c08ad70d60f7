package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// plainFailover is a group under writes, whose master a test moves without COORDINATED.
type plainFailover struct {
	*testbed.Cluster
	load *load
	old  *testbed.Redis
}

func startPlainFailover(t *testing.T, server testbed.Programs) *plainFailover {
	c := fixture.Cluster(t, fixture.BedOf(t, server), testbed.ClusterOptions{DownAfter: fixture.LongDownAfter})
	p := &plainFailover{Cluster: c, load: startWriters(t, c, 4), old: must(c.Master())}
	fixture.Until(t, switchoverPatience, func() error { return enough(p.load.written(), 100) })
	return p
}

// awaitMove waits until the first Sentinel has finished the failover, and returns the new master and the history's entry.
func (p *plainFailover) awaitMove(t *testing.T) (master *testbed.Redis, history string) {
	s := p.Sentinels[0]
	fixture.Logged(t, s.Process, "+switch-master")
	master = must(p.At(must(s.Master("mm"))))
	require.NotEqual(t, p.old.Addr(), master.Addr())
	require.NotContains(t, s.Tail(1<<20), "-failover-abort")
	fixture.Until(t, switchoverPatience, func() error { // without masterauth, its link stays down
		if role, _, _, err := p.old.Role(); err != nil || role == "master" {
			return fmt.Errorf("the old master is not demoted: role %q, error %v", role, err)
		}
		return nil
	})
	return master, fmt.Sprint(must(s.Do("SENTINEL", "HISTORY", "mm", "JSON")))
}

// withoutMasterauth makes the replicas require a login for replication, which the master then lacks. Other clients need none.
func withoutMasterauth(t *testing.T, p *plainFailover) {
	for _, r := range p.Redis {
		must(r.Do("ACL", "SETUSER", "replica", "on", ">secret", "+@all"))
	}
	for _, r := range p.Others(p.old) {
		must(r.Do("CONFIG", "SET", "masteruser", "replica"))
		must(r.Do("CONFIG", "SET", "masterauth", "secret"))
		must(r.Do("ACL", "SETUSER", "default", "-psync", "-sync"))
	}
}

func pauseAsOperator(_ *testing.T, p *plainFailover) {
	must(p.old.Do("CLIENT", "PAUSE", "30000", "WRITE"))
}

// A plain failover always moves the master. It loses no write if the master can pause its writers, even if the switchover fails.
//
// Rule: G-22, G-39.
func TestPlainFailoverCoordinates(t *testing.T) {
	tier.Gate(t)
	type step = func(*testing.T, *plainFailover)
	for _, tc := range []struct {
		name     string
		steps    []step
		fallback string // the logged reason; "" = the switchover succeeds
		mayLose  bool
	}{
		{name: "healthy"},
		{name: "paused", steps: []step{pauseAsOperator}},
		{name: "no masterauth", steps: []step{withoutMasterauth}, fallback: "the master ended FAILOVER"},
		{name: "paused without masterauth", steps: []step{withoutMasterauth, pauseAsOperator}, fallback: "the master ended FAILOVER"},
		{name: "FAILOVER denied", fallback: "the master replied NOPERM", steps: []step{func(_ *testing.T, p *plainFailover) {
			must(p.old.Do("ACL", "SETUSER", "default", "-failover"))
		}}},
		{name: "alone", fallback: "too few Sentinels have voted", mayLose: true, steps: []step{func(_ *testing.T, p *plainFailover) {
			p.Sentinels[1].Kill()
			p.Sentinels[2].Kill()
		}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
				p := startPlainFailover(t, server)
				for _, prepare := range tc.steps {
					prepare(t, p)
				}
				require.Equal(t, "OK", must(p.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm")).Str)
				master, history := p.awaitMove(t)
				// Redis 6.2 is switched without FAILOVER, so only the votes can be missing.
				if tc.fallback == "" || server.Release.Before(7, 0) && !tc.mayLose {
					fixture.Logged(t, p.Sentinels[0].Process, "switchover completed")
					require.Contains(t, history, `"cause":"coordinated"`)
				} else {
					fixture.Logged(t, p.Sentinels[0].Process, "continues uncoordinated: "+tc.fallback)
					require.Contains(t, history, `"cause":"manual"`)
					require.Contains(t, history, "continuing uncoordinated: "+tc.fallback)
				}
				if _, lost := p.load.lost(t, master); !tc.mayLose {
					require.Zero(t, lost, "acknowledged writes lost")
				}
			})
		})
	}
}

// Rule: G-22, O-60.
func TestFailoverCommandCoordinates(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	p := startPlainFailover(t, fixture.Programs)
	status, out, errs := invoke(t, p.Sentinels[0], "failover", "mm", "--yes", "-o", "json")
	require.Zero(t, status, errs)
	require.Contains(t, out, `"cause": "coordinated"`)
	master, _ := p.awaitMove(t)
	from := p.load.written()
	fixture.Until(t, 20*time.Second, func() error { return enough(p.load.written()-from, 20) })
	_, lost := p.load.lost(t, master)
	require.Zero(t, lost, "acknowledged writes lost")
}
