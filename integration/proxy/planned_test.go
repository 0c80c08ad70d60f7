package proxy

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A master is switched manually, first as Redis Sentinel does it, then coordinated. Whatever clients
// do meanwhile, none sees an error or a closed connection, and nothing is executed twice. An open
// transaction moves to the new master unless it watches keys. COORDINATED loses no acknowledged write.
//
// Rule: P-43, P-44, P-50, P-53, P-55, G-10.
func TestPlannedSwitchWithoutAnError(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: fixture.LongDownAfter, FailoverTimeout: 30 * time.Second})
	g := gather(t, open(t, bed, c.Sentinels, "--hold", longest))
	counters := map[string]*member{}
	for _, key := range []string{"count:1", "count:2"} {
		counters[key] = g.add("INCR "+key, false, counts(key))
	}
	setter := g.add("SET", false, sets("set:"))
	counters["{twin}:a"] = g.add("MULTI", false, transacts)
	counters["watched"] = g.add("WATCH", false, watches("watched"))
	counters["hurried"] = g.add("pipeline", false, hurries)
	chosen := g.add("SELECT 3", false, counts("chosen"), "SELECT", "3")
	counters["count:3"] = g.add("HELLO 3", false, counts("count:3"), "HELLO", "3")
	g.add("MGET", false, compares)
	g.add("large values", false, carries)
	g.add("BLPOP of nothing", false, expires)
	g.add("BLPOP", true, pops("jobs"))
	g.add("RPUSH", false, pushes("jobs"))
	gaps := 0
	g.add("SUBSCRIBE", true, func(m *member) error {
		last, exact := m.last, m.exact
		m.exact = false
		err := listens(m)
		if err == nil && exact && m.last != last+1 {
			// The client may miss messages once, while its subscription moves to the new master
			// (P-44).
			if gaps++; gaps > 1 || m.last <= last {
				err = fmt.Errorf("%d follows %d", m.last, last)
			}
		}
		return err
	}, "SUBSCRIBE", "news")
	g.add("PUBLISH", false, publishes)

	g.goesOn(20)
	move(t, c)
	g.goesOn(5)
	g.exact.Store(true)
	g.goesOn(20)
	kept := setter.turns.Load()
	move(t, c, "COORDINATED", "TIMEOUT", "20000")
	g.goesOn(20)
	g.end()

	require.LessOrEqual(t, counters["watched"].aborted, 2, "one for each change of the master")
	master, err := c.Master()
	require.NoError(t, err)
	at, err := master.Dial()
	require.NoError(t, err)
	defer at.Close()
	for key, m := range counters {
		require.Equal(t, strconv.FormatInt(m.last, 10), text(t, at, "GET", key), key)
	}
	require.Empty(t, missing(t, at, "set:", kept, setter.last))
	require.Empty(t, text(t, at, "GET", "chosen"), "it belongs to another database")
	text(t, at, "SELECT", "3")
	require.Equal(t, strconv.FormatInt(chosen.last, 10), text(t, at, "GET", "chosen"))
}

// move has a Sentinel order a failover, and waits until all have settled.
func move(t *testing.T, c *testbed.Cluster, words ...string) {
	t.Helper()
	old, err := c.Master()
	require.NoError(t, err)
	_, err = c.Sentinels[0].Do(append([]string{"SENTINEL", "FAILOVER", c.Name}, words...)...)
	require.NoError(t, err)
	_, err = c.Agree(old, patience)
	require.NoError(t, err)
	require.NoError(t, c.Settle(patience))
}

// missing are the numbers behind from, up to to, that no key with the prefix has.
func missing(t *testing.T, at *testbed.Client, prefix string, from, to int64) (none []int64) {
	t.Helper()
	for n := from + 1; n <= to; n++ {
		v, err := at.Do("EXISTS", prefix+strconv.FormatInt(n, 10))
		require.NoError(t, err)
		if v.Int == 0 {
			none = append(none, n)
		}
	}
	return none
}
