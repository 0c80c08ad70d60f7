package differential

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/stretchr/testify/assert"

	"gosentinel/internal/testkit/testbed"
)

func second(n int) time.Time {
	return time.Date(2026, time.January, 5, 12, 0, n, 0, time.Local)
}

func between(from, to int) spans {
	return spans{{second(from), second(to)}}
}

func behindHAProxy(got, peer damage) (c comparison) {
	c.gosentinel.routes[viaHAProxy] = got
	c.peer.routes[viaHAProxy] = peer
	c.gosentinel.hasClients[viaHAProxy] = true
	return c
}

func TestSymptoms(t *testing.T) {
	outage := func(got, peer, waits spans) comparison {
		c := behindHAProxy(damage{pauses: got}, damage{pauses: peer})
		c.gosentinel.waits = waits
		return c
	}
	longer := []string{"outage of HAProxy clients"}
	for name, c := range map[string]struct {
		run  comparison
		want []string
	}{
		"at the margins":           {behindHAProxy(damage{lost: 130, returned: 20, pauses: between(0, 9)}, damage{lost: 100, returned: 10, pauses: between(0, 4)}), nil},
		"better":                   {behindHAProxy(damage{}, damage{lost: 900, returned: 90, pauses: between(0, 40)}), nil},
		"lost":                     {behindHAProxy(damage{lost: 131}, damage{lost: 100}), []string{"lost writes of HAProxy clients"}},
		"returned, but fewer lost": {behindHAProxy(damage{returned: 11}, damage{lost: 900}), []string{"returned keys of HAProxy clients"}},
		"outage":                   {outage(between(0, 10), between(0, 4), nil), longer},
		"documented wait":          {outage(between(0, 24), between(0, 4), between(3, 23)), nil},
		"outage beyond the wait":   {outage(between(0, 30), between(0, 4), between(3, 23)), longer},
		"wait at another time":     {outage(between(30, 40), nil, between(3, 23)), longer},
		"the peer waited too":      {outage(between(0, 30), between(0, 23), between(3, 23)), longer},
		"a needless failover":      {comparison{gosentinel: outcome{needlessFailovers: 1}}, []string{"failover of a serving master"}},
		"the peer has one too":     {comparison{gosentinel: outcome{needlessFailovers: 1}, peer: outcome{needlessFailovers: 1}}, nil},
		"only the peer converged":  {comparison{peer: outcome{converged: true}}, []string{"no convergence"}},
	} {
		assert.Equal(t, c.want, c.run.symptoms(), name)
	}
}

func TestKnownLimitHasABound(t *testing.T) {
	run := comparison{limit: knownLimits[83]}
	run.gosentinel.routes[viaSentinel].pauses = between(0, 10)
	assert.Empty(t, run.symptoms())
	run.gosentinel.routes[viaSentinel].pauses = between(0, 11)
	run.gosentinel.routes[viaHAProxy].pauses = between(0, 6)
	assert.Len(t, run.symptoms(), 2)
}

func TestOnlyPartitionedWritesAreAStatedCost(t *testing.T) {
	run := behindHAProxy(damage{lost: 100}, damage{})
	run.mayLosePartitionedWrites = true
	assert.Empty(t, run.symptoms())
	run.gosentinel.outsidePartitions[viaHAProxy].lost = lostMargin + 1
	assert.Equal(t, []string{"lost writes of HAProxy clients"}, run.symptoms())
}

func TestRepeats(t *testing.T) {
	kinds := map[byte]comparison{
		'.': {},
		'L': behindHAProxy(damage{lost: 100}, damage{}),
		'R': behindHAProxy(damage{returned: 100}, damage{}),
	}
	for results, fails := range map[string]bool{".": false, "L..": false, "LL..": false, "LLL..": false, "LRLR": false, "LLLL": true, "L.LLL": true, "RLLLL": true} {
		var runs series
		for runs.runsNeeded() > 0 {
			for range runs.runsNeeded() {
				runs = append(runs, kinds[results[len(runs)]])
			}
		}
		assert.Len(t, runs, len(results), results)
		assert.Equal(t, fails, runs.fails(), results)
	}
}

func TestSummaryCountsFirstRunsAndListsSingleOccurrences(t *testing.T) {
	worse := behindHAProxy(damage{lost: 100}, damage{lost: 1})
	worse.logs = "seed7-run1"
	equal := behindHAProxy(damage{lost: 20}, damage{lost: 20})
	text := summary([]int{7, 8}, []series{{worse, equal, equal}, {equal}})
	assert.Contains(t, text, " 120 / 21 ")
	assert.Contains(t, text, "occasional: seed 7, run 1 of 3: lost writes of HAProxy clients seed7-run1")
	assert.NotContains(t, text, "seed 8")
}

func TestBestCopyWaits(t *testing.T) {
	line := func(at int, text string) string {
		return fmt.Sprintf("12:X %s # %s\n", second(at).Format(logTime), text)
	}
	const postponed = "Failover of 'mm' is postponed: master a may have a better copy than b, which is promoted in 19 s"
	began := line(3, postponed)
	for name, c := range map[string]struct {
		log      string
		absences spans
		seconds  float64
	}{
		"not logged":          {line(3, "+odown master mm"), between(0, 60), 0},
		"until the election":  {began + line(10, "+try-failover master mm"), between(0, 60), 7},
		"beyond the limit":    {began + line(50, "+try-failover master mm"), between(0, 60), 20},
		"logged again":        {began + line(20, postponed), between(0, 60), 20},
		"the server returned": {began, between(0, 8), 5},
		"no server is absent": {began, nil, 0},
	} {
		waits := bestCopyWaits([]string{c.log, c.log}, 20*time.Second, c.absences)
		assert.Equal(t, c.seconds, waits.total().Seconds(), name)
	}
}

func TestHAProxyDelayIsBounded(t *testing.T) {
	stranded := damage{pauses: between(0, 30)}
	run := behindHAProxy(stranded, damage{})
	run.gosentinel.routes[viaSentinel] = stranded
	run.gosentinel.rerouting = haproxyDelays([]string{"12:X " + second(1).Format(logTime) + " # +promoted-slave slave b"})
	assert.Equal(t, 3*time.Second, run.excused(viaHAProxy))
	assert.Zero(t, run.excused(viaSentinel))
	assert.Len(t, run.symptoms(), 2)
}

func TestDamage(t *testing.T) {
	writes := []testbed.Attempt{{End: second(2)}, {End: second(2).Add(100 * time.Millisecond)}}
	exists := map[string]bool{"kept": true, "returned": true}
	var d damage
	d.add([]string{"kept", "lost"}, []string{"gone", "returned"}, exists, pausesOf(writes, span{second(0), second(10)}))
	d.add([]string{"lost too"}, nil, exists, between(0, 3))
	assert.Equal(t, 2, d.lost)
	assert.Equal(t, 1, d.returned)
	assert.Equal(t, 9900*time.Millisecond, d.pauses.total())
}

// Rule: D-17.
func TestMisreportedLoss(t *testing.T) {
	o := outcome{isWitnessed: true}
	o.routes[viaSentinel].add(slices.Repeat([]string{"lost"}, 4*writesPerSecond), nil, nil, nil)
	require.Equal(t, "unreported loss", o.misreport())
	o.lostWrites = "the promotion has lost writes"
	require.Empty(t, o.misreport())
	o.routes[viaSentinel] = damage{}
	require.Equal(t, "claim of a loss", o.misreport())
}
