package integration

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// startUnaware starts Sentinels whose files name only the given master.
func startUnaware(t *testing.T, bed *testbed.Bed, name string, master *testbed.Redis, kinds []testbed.Kind, lines ...string) *testbed.Cluster {
	c := &testbed.Cluster{Name: name}
	lines = append([]string{fmt.Sprintf("sentinel monitor %s %s %d 2", name, master.Host, master.Port)}, lines...)
	for i, kind := range kinds {
		c.Sentinels = append(c.Sentinels, must(bed.Sentinel(fmt.Sprint(name, i), testbed.SentinelOptions{Kind: kind, Lines: lines})))
	}
	return c
}

func linkedReplica(t *testing.T, bed *testbed.Bed, name string, o testbed.RedisOptions) *testbed.Redis {
	r := must(bed.Redis(name, o))
	fixture.Until(t, 30*time.Second, func() error { return r.Follows(o.Master.Addr()) })
	return r
}

// failedOver returns a promoted server and the former master, which is now its replica.
func failedOver(t *testing.T, bed *testbed.Bed, o testbed.RedisOptions) (master, former *testbed.Redis) {
	former = must(bed.Redis("former", o))
	must(former.Do("SET", "key", "value"))
	o.Master = former
	master = linkedReplica(t, bed, "promoted", o)
	must(master.Do("REPLICAOF", "NO", "ONE"))
	must(former.Do("REPLICAOF", master.Host, portOf(master)))
	fixture.Until(t, 30*time.Second, func() error { return former.Follows(master.Addr()) })
	return master, former
}

func awaitAllName(t *testing.T, c *testbed.Cluster, master *testbed.Redis) {
	t.Helper()
	for _, s := range c.Sentinels {
		fixture.Until(t, 40*time.Second, func() error { return s.Names(c.Name, master.Addr()) })
	}
}

// The Sentinels start with a file from before a failover, which lists the promoted server. B-311 alone would take longer than this test waits.
//
// Rule: E-81, D-12.
func TestRestoredFileLeadsToThePromotedMaster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const o, x = testbed.Ours, testbed.Original
	for name, tc := range map[string]struct {
		kinds []testbed.Kind
		redis testbed.RedisOptions
		lines []string
	}{
		"password":    {[]testbed.Kind{o, o, o}, testbed.RedisOptions{Pass: "secret"}, []string{"sentinel auth-pass mm secret"}},
		"host names":  {[]testbed.Kind{o, o, o}, testbed.RedisOptions{Host: "localhost", Bind: "127.0.0.1"}, []string{"sentinel resolve-hostnames yes", "sentinel announce-hostnames yes"}},
		"mixed":       {kinds: []testbed.Kind{o, o, x}},
		"synchronous": {kinds: []testbed.Kind{o, o, o}, lines: []string{"#gosentinel strict-durability yes", "#gosentinel sync-replicas mm 1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixture.NeedsOriginal(t)
			bed := fixture.Bed(t)
			master, former := failedOver(t, bed, tc.redis)
			c := startUnaware(t, bed, "mm", former, tc.kinds, append(tc.lines, "sentinel down-after-milliseconds mm 60000", "#gosentinel adopt-source mm "+master.Addr())...)
			began, first := time.Now(), c.Sentinels[0]
			fixture.Until(t, 40*time.Second, func() error {
				isHealthy := exec.Command(bed.Programs.Ours, "status", "--sentinel", first.Addr()).Run() == nil
				err := first.Names("mm", master.Addr())
				require.False(t, isHealthy && err != nil, "status exits with 0 while a replica is named")
				return err
			})
			awaitAllName(t, c, master)
			fixture.Measured(t, "following the master", time.Since(began), 0, 10*time.Second)
			for _, s := range c.Sentinels {
				require.Equal(t, must(first.State("mm"))["config-epoch"], must(s.State("mm"))["config-epoch"])
			}
			require.NoError(t, master.IsMaster())
			require.NoError(t, former.Follows(master.Addr()))
			require.Equal(t, "value", must(master.Do("GET", "key")).Str)
		})
	}
}

// The Sentinels start for the first time while their master replicates from a foreign server that was once
// promoted. They never name that server. Only Redis Sentinel promotes the master's own replica, which ends a migration.
//
// Rule: E-81, D-12.
func TestForeignSourceIsNotFollowed(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const o, x = testbed.Ours, testbed.Original
	for _, kinds := range [][]testbed.Kind{{o, o, o}, {x, x, x}} {
		for _, story := range []string{"migration", "reused address"} {
			t.Run(fmt.Sprint(story, kinds), func(t *testing.T) {
				t.Parallel()
				fixture.NeedsOriginal(t)
				foreignSource(t, kinds, story == "migration")
			})
		}
	}
}

func foreignSource(t *testing.T, kinds []testbed.Kind, isMigration bool) {
	bed := fixture.Bed(t)
	foreign, _ := failedOver(t, bed, testbed.RedisOptions{})
	seed := linkedReplica(t, bed, "seed", testbed.RedisOptions{Master: foreign})
	want, event := seed, "-failover-abort-no-good-slave"
	if kinds[0] == testbed.Ours {
		event = "+odown" // no election follows
	}
	if isMigration {
		own := linkedReplica(t, bed, "own", testbed.RedisOptions{Master: seed})
		if kinds[0] == testbed.Original {
			want, event = own, "+switch-master"
		}
	} else {
		startUnaware(t, bed, "other", foreign, kinds)
	}
	c := startUnaware(t, bed, "mm", seed, kinds, "sentinel down-after-milliseconds mm 3000")
	var events testbed.Events
	t.Cleanup(events.Close)
	began := time.Now()
	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "DEBUG", "info-period", "2000"))
		require.NoError(t, events.Follow(s))
	}
	if kinds[0] == testbed.Original {
		fixture.OneCandidate(t, c, c.Sentinels[0])
	}
	fixture.Until(t, time.Minute, func() error {
		require.Error(t, c.Sentinels[0].Names("mm", foreign.Addr()), "the foreign server is named as the master")
		if len(events.Named(began, "", event)) == 0 {
			return fmt.Errorf("no %s", event)
		}
		return nil
	})
	awaitAllName(t, c, want)
	require.NoError(t, foreign.IsMaster())
	if kinds[0] == testbed.Ours {
		require.Contains(t, typeCommand(t, 1, "", "status --sentinel %s", c.Sentinels[0].Addr()), "If this is a migration")
	}
	if want == seed {
		require.NoError(t, seed.Follows(foreign.Addr()))
	}
}
