package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

// Rule: D-17.
func TestLostWritesAreShownByEverySentinel(t *testing.T) {
	tier.Slow(t)
	isolate := func(g *routineGroup, master *Instance, fromSentinels bool) {
		var others []string
		for _, i := range g.replicas() {
			others = append(others, i.host.ip)
		}
		for _, n := range g.w.nodes {
			if fromSentinels && n.host != master.host {
				others = append(others, n.host.ip)
			}
		}
		partition(g.w, []string{master.host.ip}, others)
	}
	for name, tc := range map[string]struct {
		fault  func(*routineGroup)
		isLoss bool
	}{
		"crash": {func(g *routineGroup) { g.crashMaster(discovery) }, false},
		"silent link": {func(g *routineGroup) {
			isolate(g, g.master(), false)
			g.w.Run(8 * time.Second)
			g.crashMaster(discovery)
		}, true},
		"isolated master": {func(g *routineGroup) {
			master := g.master()
			master.store = &storage{} // so that its INFO counts the changes
			isolate(g, master, true)
			for id := range uint64(500) {
				master.Write(1<<60 + id)
				master.offset += 50 // a simulated write has one byte, and a real one at least as many as these
				g.w.Run(20 * time.Millisecond)
			}
		}, true},
	} {
		g := newRoutineGroup(1, nil)
		g.w.Run(discovery)
		tc.fault(g)
		g.w.HealAll()
		g.w.Run(discovery)
		expect := func() {
			for _, n := range g.w.nodes {
				require.Equal(t, tc.isLoss, strings.Contains(findingCodes(t, n), "lost-writes"), name)
			}
		}
		expect()
		for _, n := range g.w.nodes {
			n.Crash()
		}
		for _, n := range g.w.nodes {
			n.Start()
		}
		g.w.Run(time.Second)
		expect()
		// A Sentinel that has missed the acknowledgement learns it, and does not spread the finding again.
		g.w.nodes[2].Crash()
		g.w.nodes[0].Command(nil, "SENTINEL", "ACK", "m1")
		g.w.Run(15 * time.Minute)
		g.w.nodes[2].Start()
		g.w.Run(discovery)
		tc.isLoss = false
		expect()
	}
}
