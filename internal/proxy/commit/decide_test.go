package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/syncrep"
)

// Rule: SY-3.
func TestAdmit(t *testing.T) {
	healthy := func(*group) {}
	missing := func(g *group) { g.replicas = []replica{{host: "backup"}} }
	stalled := func(g *group) {
		g.stall()
		g.write()
	}
	for name, test := range map[string]struct {
		state func(*group)
		lasts time.Duration // between the first barrier and the second
		age   time.Duration // of the second barrier
		want  Admission
	}{
		"a healthy group":      {healthy, 0, maxHealthAge - 1, Send},
		"an outdated result":   {healthy, 0, maxHealthAge, NeedsCheck},
		"a demoted master":     {func(g *group) { g.role = "slave" }, 0, 0, NeedsCheck},
		"a lasting shortage":   {missing, time.Hour, 0, Postpone},
		"an outdated shortage": {missing, time.Hour, maxHealthAge, NeedsCheck},
		"a slow replica":       {stalled, StalledAfter - 1, 0, Send},
		"a stalled replica":    {stalled, StalledAfter, 0, Postpone},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			test.state(g)
			g.run()
			g.now += test.lasts
			g.run()
			require.Equal(t, NeedsLease, g.Admit(g.now+test.age, false))
			require.Equal(t, test.want, g.Admit(g.now+test.age, true))
			require.Equal(t, test.want != Send, g.Pending(false), "only a barrier can change the decision")
		})
	}
}

// Rule: SY-3.
func TestAdmitNeedsARecordAndABarrierOnTheConnection(t *testing.T) {
	var b Barrier
	require.Equal(t, NeedsLease, b.Admit(time.Hour, true))
	g := newGroup(t)
	require.Equal(t, NeedsCheck, g.Admit(g.now, true))
	g.run()
	require.Equal(t, Send, g.Admit(g.now, true))
	g.Disconnected(&g.flight)
	require.Equal(t, NeedsCheck, g.Admit(g.now, true))
}

// Rule: SY-3.
func TestRelease(t *testing.T) {
	g := newGroup(t)
	confirmed := g.write()
	g.run()
	unconfirmed := g.write()
	for _, test := range []struct {
		ticket Ticket
		leased bool
		want   Verdict
	}{
		{confirmed, true, Pass},
		{confirmed, false, AwaitLease},
		{unconfirmed, true, AwaitBarrier},
		{unconfirmed, false, AwaitLease},
	} {
		require.Equal(t, test.want, g.Release(test.ticket, nil, test.leased), "%+v", test)
	}
}

// Rule: SY-3.
func TestShortageIsReportedUntilItEnds(t *testing.T) {
	g := newGroup(t)
	g.Follow(recordOf(2, 2, "a", "b"))
	g.run()
	missing := Problem{Text: "NOREPLICAS gosentinel: synchronous mode needs 2 member replicas, and the master has 1"}
	require.Equal(t, Health{Problem: missing, Known: true}, g.Health(g.now))
	g.replicas = append(g.replicas, replica{host: "b", stalled: true})
	for range 3 {
		g.now += StalledAfter
		g.run()
	}
	require.Contains(t, g.Health(g.now).Problem.Text, "NOREPLICAS gosentinel: replication has stalled")
	require.True(t, g.Health(g.now).Lasting)
	g.replicas[1].stalled = false
	g.run()
	require.Equal(t, Health{Known: true}, g.Health(g.now))
}

// Rule: SY-3.
func TestBarrierErrors(t *testing.T) {
	for _, test := range []struct {
		command, reply string
		want           Admission
		problem        string // a pattern
	}{
		{"INFO", "NOPERM no permissions", Refuse, "^NOPERM .* refused INFO with NOPERM no permissions"},
		{"PUBLISH", "NOPERM no channel.", Refuse, `^NOPERM .* refused PUBLISH with NOPERM no channel\. The .* \+info \+publish \+wait &__gosentinel__:sync$`},
		{"WAIT", "ERR unknown command 'WAIT'", Refuse, "^NOPERM .* refused WAIT with"},
		{"INFO", "NOAUTH Authentication required.", Refuse, "^NOPERM .* refused INFO with NOAUTH"},
		{"INFO", "BUSY running a script", Refuse, "^BUSY running a script$"},
		{"INFO", "LOADING the dataset", NeedsCheck, "^$"},
		{"WAIT", "UNBLOCKED by a client", Send, "^$"},
	} {
		t.Run(test.command+" "+test.reply, func(t *testing.T) {
			g := newGroup(t)
			g.errors = map[string]string{test.command: test.reply}
			g.run()
			require.Equal(t, test.want, g.Admit(g.now, true))
			require.Regexp(t, test.problem, g.Health(g.now).Problem.Text)
			require.Equal(t, test.want == Refuse, g.Health(g.now).Lasting)
			g.errors = nil
			g.run()
			require.Equal(t, Send, g.Admit(g.now, true))
		})
	}
}

func TestRefusedLogin(t *testing.T) {
	g := newGroup(t)
	g.LoginRefused(g.now, "WRONGPASS invalid password")
	require.Equal(t, Refuse, g.Admit(g.now, true))
	require.Regexp(t, "^NOPERM .* refused the login with WRONGPASS", g.Health(g.now).Problem.Text)
	require.Greater(t, g.NotBefore(), g.now)
}

// Rule: P-55.
func TestLineage(t *testing.T) {
	known, promoted, none := Lineage{"m:1", replID}, recordOf(2, 1, "a"), &syncrep.Record{}
	promoted.ReplID = otherReplID
	for name, test := range map[string]struct {
		from   Lineage
		addr   string
		record *syncrep.Record
		want   Lineage
	}{
		"the first record":              {Lineage{}, "m:1", recordOf(1, 1, "a"), known},
		"no record yet":                 {Lineage{}, "m:1", none, Lineage{}},
		"other members":                 {known, "m:1", recordOf(2, 1, "b"), known},
		"the next record is late":       {known, "m:1", none, known},
		"another replication ID":        {known, "m:1", promoted, Lineage{"m:1", otherReplID}},
		"another master":                {known, "a:1", promoted, Lineage{"a:1", otherReplID}},
		"another master without record": {known, "a:1", none, Lineage{}},
	} {
		require.Equal(t, test.want, test.from.Next(test.addr, test.record), name)
	}
}

// Rule: SY-23.
func TestAReplicaThatAdvancesHasNotStalled(t *testing.T) {
	g := newGroup(t)
	g.stall()
	ticket := g.write()
	for range 5 {
		g.now += StalledAfter
		g.replicas[0].offset++
		g.run()
		g.expect(AwaitBarrier, ticket)
		require.Equal(t, Send, g.Admit(g.now, true))
	}
}

// Rule: SY-23.
func TestWritersTakeTurnsInTheWindow(t *testing.T) {
	g := newGroup(t)
	var bulk, gone, other, small Share
	require.True(t, g.Pace(&bulk, 100*WindowBytes), "one write of any size passes")
	require.False(t, g.Pace(&gone, WindowBytes))
	require.False(t, g.Pace(&other, WindowBytes))
	require.False(t, g.Pace(&bulk, WindowBytes))
	require.True(t, g.Pace(&small, freeBytes), "small writes do not queue")
	g.run()
	g.run()
	require.False(t, g.Pace(&bulk, WindowBytes), "it has queued last")
	require.True(t, g.Pace(&other, WindowBytes), "a client that has gone holds nothing")
	require.True(t, g.Pace(&small, freeBytes))

	g.stall()
	g.write()
	g.run()
	require.False(t, g.Pace(&bulk, WindowBytes), "the barrier has not passed")
	g.replicas[0].stalled = false
	g.run()
	require.True(t, g.Pace(&bulk, WindowBytes))
}

func TestUsesIOThreads(t *testing.T) {
	require.False(t, usesIOThreads("slave0:lag=0\r\n"))
	require.False(t, usesIOThreads("slave0:lag=0,io-thread=0\r\n"))
	require.True(t, usesIOThreads("slave0:lag=0,io-thread=0\r\nslave1:lag=0,io-thread=1\r\n"))
}
