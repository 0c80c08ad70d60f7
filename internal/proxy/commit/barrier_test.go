package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/syncrep"
)

// Rule: SY-3.
func TestBarrierCommands(t *testing.T) {
	for timeout, want := range map[time.Duration]string{0: "100", 20 * time.Millisecond: "20"} {
		b := Barrier{Timeout: timeout}
		b.Follow(recordOf(1, 2, "a", "b"))
		info := []string{"INFO", "replication"}
		require.Equal(t, [][]string{info, {"PUBLISH", "__gosentinel__:sync", ""}, {"WAIT", "2", want}, info}, b.Begin())
	}
}

func TestPending(t *testing.T) {
	g := newGroup(t)
	require.False(t, g.Pending(false))
	require.True(t, g.Pending(true), "replies are held")
	g.write()
	require.True(t, g.Pending(false))
	g.Begin()
	require.False(t, g.Pending(true), "a barrier is in flight")
	g.Disconnected()
	require.True(t, g.Pending(false), "the lost barrier must be repeated")
	g.run()
	require.False(t, g.Pending(false))
	g.Follow(&syncrep.Record{})
	require.False(t, g.Pending(true), "there is no record")
}

// Rule: SY-3.
func TestBarrierNeverCoversALaterReply(t *testing.T) {
	for repliesBefore := range 4 {
		g := newGroup(t)
		early := g.write()
		commands := g.Begin()
		g.execute(commands[:repliesBefore]...)
		late := g.write()
		g.expect(AwaitBarrier, early, "the barrier has not finished")
		g.execute(commands[repliesBefore:]...)
		g.expect(Pass, early)
		g.expect(AwaitBarrier, late, "it arrived after %d replies of the barrier", repliesBefore)
		require.True(t, g.Pending(false))
		g.run()
		g.expect(Pass, late)
	}
}

// Rule: SY-3.
func TestOnlyMembersConfirm(t *testing.T) {
	a, b, outsider := replica{host: "a"}, replica{host: "b"}, replica{host: "backup"}
	stalled := func(host string, offset int64) replica { return replica{host: host, offset: offset, stalled: true} }
	for name, test := range map[string]struct {
		k        int
		replicas []replica
		want     Verdict
	}{
		"one of two members":             {1, []replica{stalled("a", 0), b}, Pass},
		"one member for k = 2":           {2, []replica{stalled("a", 0), b}, AwaitBarrier},
		"two members for k = 2":          {2, []replica{a, b}, Pass},
		"exactly the offset":             {1, []replica{stalled("a", 1030)}, Pass},
		"one byte less":                  {1, []replica{stalled("a", 1029)}, AwaitBarrier},
		"no replica":                     {1, nil, AwaitBarrier},
		"a non-member":                   {1, []replica{stalled("a", 0), outsider}, AwaitBarrier},
		"the master's own address":       {1, []replica{{host: "m"}}, AwaitBarrier},
		"a member in a full sync":        {1, []replica{{host: "a", syncing: true}}, AwaitBarrier},
		"the first twin is behind":       {1, []replica{stalled("a", 0), a}, AwaitBarrier},
		"the second twin is behind":      {1, []replica{a, stalled("a", 0)}, AwaitBarrier},
		"both twins":                     {1, []replica{a, a}, Pass},
		"twins count as a single member": {2, []replica{a, a}, AwaitBarrier},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			g.Follow(recordOf(2, test.k, "a", "b"))
			g.replicas = test.replicas
			ticket := g.write()
			g.run()
			g.expect(test.want, ticket)
		})
	}
}

// Rule: SY-3.
func TestBothInfoRepliesMustComeFromTheRecordsMaster(t *testing.T) {
	for name, change := range map[string]func(*group){
		"another replication ID": func(g *group) { g.replID = otherReplID },
		"a replica":              func(g *group) { g.role = "slave" },
		"an error":               func(g *group) { g.errors = map[string]string{"INFO": "LOADING the dataset"} },
	} {
		for at, which := range map[int]string{0: "first", 3: "second"} {
			t.Run(name+" in the "+which, func(t *testing.T) {
				g := newGroup(t)
				ticket := g.write()
				for i, command := range g.Begin() {
					g.role, g.replID, g.errors = "master", replID, nil
					if i == at {
						change(g)
					}
					g.execute(command)
				}
				g.expect(AwaitBarrier, ticket)
			})
		}
	}
}

// Rule: SY-3.
func TestLaterBarrierConfirmsAnEarlierOffset(t *testing.T) {
	g := newGroup(t)
	g.stall()
	var tickets []Ticket
	var offsets []int64
	for range 50 {
		tickets = append(tickets, g.write())
		offsets = append(offsets, g.offset)
		g.run()
	}
	require.LessOrEqual(t, len(g.targets), 2*eagerBarriers, "a stall must not use unbounded memory")
	for _, acknowledged := range []int{0, 2, 20, 48} {
		g.replicas[0].offset = offsets[acknowledged]
		g.run()
		g.expect(Pass, tickets[min(acknowledged, 2)])
		g.expect(AwaitBarrier, tickets[acknowledged+1])
	}
	g.replicas[0].stalled = false
	g.run()
	g.expect(Pass, tickets[49])
}

func TestFruitlessBarriersAreSpacedOut(t *testing.T) {
	g := newGroup(t)
	g.stall()
	g.write()
	for range eagerBarriers {
		require.LessOrEqual(t, g.NotBefore(), g.now)
		g.run()
	}
	require.Equal(t, g.now+retryPause, g.NotBefore())
	g.now += retryPause
	g.replicas[0].stalled = false
	g.run()
	require.LessOrEqual(t, g.NotBefore(), g.now)
}

// Rule: SY-3.
func TestFollowDiscardsConfirmations(t *testing.T) {
	for name, test := range map[string]struct {
		next *syncrep.Record
		want Verdict
	}{
		"the same record": {recordOf(1, 1, "a"), Pass},
		"another epoch":   {recordOf(2, 1, "a"), AwaitBarrier},
		"other members":   {recordOf(1, 1, "b"), AwaitBarrier},
		"no record":       {&syncrep.Record{}, AwaitBarrier},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			ticket := g.write()
			g.run()
			g.Follow(test.next)
			g.expect(test.want, ticket)
			require.Equal(t, test.want == Pass, g.Health(g.now).Known)
		})
	}
}

// Rule: SY-3.
func TestFormerMemberConfirmsNothing(t *testing.T) {
	for repliesBefore := range 5 {
		g := newGroup(t)
		g.replicas = append(g.replicas, replica{host: "b", stalled: true})
		ticket := g.write()
		commands := g.Begin()
		g.execute(commands[:repliesBefore]...)
		g.Follow(recordOf(2, 1, "b"))
		g.execute(commands[repliesBefore:]...)
		require.Equal(t, fullCommands, g.run())
		g.expect(AwaitBarrier, ticket, "the record changed after %d replies", repliesBefore)
		g.replicas[1].stalled = false
		g.run()
		g.expect(Pass, ticket)
	}
}

// Rule: SY-3.
func TestProbeIsSentOnlyForReadsFromASettledMaster(t *testing.T) {
	nothing := func(*group) {}
	for name, test := range map[string]struct {
		before, after func(*group) // the first barrier
		want          string
	}{
		"only the barrier's traffic": {nothing, nothing, probeCommands},
		"a write waits":              {nothing, func(g *group) { g.Await(true) }, fullCommands},
		"the connection closed":      {nothing, (*group).Disconnected, fullCommands},
		"another record":             {nothing, func(g *group) { g.Follow(recordOf(2, 1, "a")) }, fullCommands},
		"one byte more":              {func(g *group) { g.duringWait = 1 }, nothing, fullCommands},
		"one byte less":              {func(g *group) { g.duringWait = -1 }, nothing, fullCommands},
		"an unconfirmed write":       {(*group).stall, nothing, fullCommands},
		"WAIT failed":                {func(g *group) { g.errors = map[string]string{"WAIT": "ERR failed"} }, nothing, fullCommands},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			g.write()
			test.before(g)
			g.run()
			test.after(g)
			g.Await(false)
			require.Equal(t, test.want, g.run())
		})
	}
}

// Rule: SY-3.
func TestProbeConfirmsOnlyAcknowledgedData(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*group)
		want   Verdict
		next   string
	}{
		"an idle master":         {func(*group) {}, Pass, probeCommands},
		"an unconfirmed byte":    {func(g *group) { g.offset++ }, AwaitBarrier, fullCommands},
		"a barrier's size":       {func(g *group) { g.offset += publishSize + getAckSize }, AwaitBarrier, fullCommands},
		"another replication ID": {func(g *group) { g.replID = otherReplID }, AwaitBarrier, fullCommands},
		"a demoted master":       {func(g *group) { g.role = "slave" }, AwaitBarrier, fullCommands},
		"an acknowledged write": {func(g *group) {
			g.offset += 30
			g.replicas[0].offset = g.offset
		}, Pass, probeCommands},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			require.Equal(t, fullCommands, g.run())
			test.change(g)
			ticket := g.Await(false)
			require.Equal(t, probeCommands, g.run())
			g.expect(test.want, ticket)
			require.Equal(t, test.next, g.run())
		})
	}
}

func TestFailedProbesBackOff(t *testing.T) {
	g := newGroup(t)
	// fullBarriersBeforeProbe has another client write before each barrier if the master is busy.
	fullBarriersBeforeProbe := func(busy bool) int {
		for n := range 2 * maxProbeGap {
			if busy {
				g.offset += 30
			}
			g.Await(false)
			if g.run() == probeCommands {
				return n
			}
		}
		return -1
	}
	var gaps []int
	for range 9 {
		gaps = append(gaps, fullBarriersBeforeProbe(true))
	}
	require.Equal(t, []int{1, 1, 3, 7, 15, 31, 63, 64, 64}, gaps)
	require.Equal(t, 64, fullBarriersBeforeProbe(false))
	require.Equal(t, 0, fullBarriersBeforeProbe(true), "the last probe passed")
	require.Equal(t, 1, fullBarriersBeforeProbe(true), "a probe that passes resets the back-off")
}
