package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
)

// Rule: SY-3.
func TestBarrierCommands(t *testing.T) {
	for timeout, want := range map[time.Duration]string{0: "100", 20 * time.Millisecond: "20"} {
		b := Barrier{Timeout: timeout}
		b.Follow(recordOf(1, 2, "a", "b"))
		info := []string{"INFO", "replication"}
		require.Equal(t, [][]string{info, {"PUBLISH", "__gosentinel__:sync", ""}, {"WAIT", "2", want}, info}, b.Begin(&Flight{}, 0))
	}
}

func TestPending(t *testing.T) {
	g := newGroup(t)
	require.False(t, g.Pending(false))
	require.True(t, g.Pending(true), "replies are held")
	g.write()
	require.True(t, g.Pending(false))
	g.Begin(&g.flight, g.now)
	require.False(t, g.Pending(true), "a barrier is in flight")
	g.Disconnected(&g.flight)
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
		commands := g.Begin(&g.flight, g.now)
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
				for i, command := range g.Begin(&g.flight, g.now) {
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
		commands := g.Begin(&g.flight, g.now)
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

// A paused master sends no GETACK, so another client's write can take up exactly as much of the stream.
//
// Rule: SY-3.
func TestReadWaitsForAWriteOfTheSizeOfGetAck(t *testing.T) {
	g := newGroup(t)
	g.stall()
	first := g.write()
	g.replicas[0].offset = g.offset
	g.run() // the offset grows by the PUBLISH and by bytes that no replica acknowledges
	g.expect(Pass, first)
	read := g.Await(nil)
	g.run()
	g.expect(AwaitBarrier, read)
}

// Rule: SY-27.
func TestOnlyABusyNearbyGroupWaitsForReplies(t *testing.T) {
	g := newGroup(t)
	leavesEarlyAfter := func(barriers, replies int, took time.Duration) bool {
		for range barriers {
			for range replies {
				g.write()
			}
			commands := g.Begin(&g.flight, g.now)
			g.now += took
			g.execute(commands...)
		}
		return g.LeavesEarly()
	}
	require.True(t, leavesEarlyAfter(1, 1, nearby/5))
	require.False(t, leavesEarlyAfter(50, 50, 3*nearby), "load delays the barriers")
	require.True(t, leavesEarlyAfter(3, 50, 60*nearby))
}
