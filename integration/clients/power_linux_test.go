package clients

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
)

// cutEachHost cuts the power of the master's host, of a replica's, and of the remaining one.
func (tb *table) cutEachHost() {
	remaining := []int{0, 1, 2}
	for round := 1; len(remaining) > 0; round++ {
		if cluster, isCluster := tb.group.(sharded); isCluster {
			cluster.spreadMasters() // losing two masters takes longer than the proxy holds a request
		}
		master := tb.group.settle()
		k := max(0, slices.IndexFunc(remaining, func(host int) bool { return (host == master) == (round == 1) }))
		tb.startMissing()
		tb.cutHost(fmt.Sprint(powerCut, "-", round), remaining[k], master)
		remaining = slices.Delete(remaining, k, k+1)
	}
}

// cutHost judges the applications while the host is still off.
func (tb *table) cutHost(name string, host, master int) {
	t, g := tb.t, tb.group.(poweredGroup)
	for _, c := range tb.cells {
		c.subject.beginEvent(t)
	}
	tb.eachLibrary(func(_ *cell, a *application) { a.beginIdling(t) })
	time.Sleep(popLead)
	t.Logf("%s of host %d begins at %s, and the master is on host %d", name, host, time.Now().Format(time.StampMilli), master)
	g.cutPower(host)
	if host == master {
		awaitOtherMaster(t, tb.group, master)
	}
	for _, c := range tb.cells {
		c.subject.endEvent(t)
	}
	e := powerCut
	if host != master && !tb.isSharded {
		e = replicaPowerCut
	}
	allows := func(p path) allowed {
		may := e.allows(p, 0)
		may.lost = tb.isSharded // a cluster replicates asynchronously
		return may
	}
	// The idle connections stay idle until all others work again.
	tb.await(tb.cells, e, allows)
	tb.eachLibrary(func(_ *cell, a *application) { a.endIdling(t) })
	tb.await(tb.cells, e, allows)
	tb.eachLibrary(func(c *cell, a *application) { t.Logf("%s paused %s: %s", name, c.name, a.pauses()) })
	for _, c := range tb.cells {
		tb.judge(name, e, c)
	}
	g.restorePower()
	tb.awaitReturn(powerReturns)
	if !tb.isSharded {
		tb.requireWritesKept()
	}
}

func (tb *table) eachLibrary(f func(*cell, *application)) {
	for _, c := range tb.cells {
		if a, isLibrary := c.subject.(*application); isLibrary {
			f(c, a)
		}
	}
}

// requireWritesKept checks each of the writer's writes, because in a library's counter a repeated write can hide a lost one.
func (tb *table) requireWritesKept() {
	tb.group.settle()
	c, err := tb.group.endpoint(initProxy, "checker").dial()
	require.NoError(tb.t, err)
	defer c.Close()
	missing, err := tb.writer.Lost(c)
	require.NoError(tb.t, err)
	require.Empty(tb.t, missing, "acknowledged writes are lost")
}
