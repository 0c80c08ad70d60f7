package commit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/syncrep"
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
		state     func(*group)
		lasts     time.Duration // between the first barrier and the second
		age, hold time.Duration // age is that of the second barrier
		want      Admission
	}{
		"a healthy group":            {healthy, 0, maxHealthAge - 1, hold, Send},
		"an outdated result":         {healthy, 0, maxHealthAge, hold, NeedsCheck},
		"a demoted master":           {func(g *group) { g.role = "slave" }, 0, 0, hold, NeedsCheck},
		"a short shortage":           {missing, shortageGrace - 1, 0, hold, Postpone},
		"a lasting shortage":         {missing, shortageGrace, 0, hold, Refuse},
		"a shortage beyond the hold": {missing, time.Second, 0, time.Second, Refuse},
		"an outdated shortage":       {missing, shortageGrace, maxHealthAge, hold, NeedsCheck},
		"a slow replica":             {stalled, StalledAfter - 1, 0, hold, Send},
		"a stalled replica":          {stalled, StalledAfter, 0, hold, Postpone},
		"a stall without hold time":  {stalled, StalledAfter, 0, 0, Refuse},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			test.state(g)
			g.run()
			g.now += test.lasts
			g.run()
			require.Equal(t, NeedsLease, g.Admit(g.now+test.age, false, test.hold))
			require.Equal(t, test.want, g.Admit(g.now+test.age, true, test.hold))
			require.Equal(t, test.want != Send, g.Pending(false), "only a barrier can change the decision")
		})
	}
}

// Rule: SY-3.
func TestAdmitNeedsARecordAndABarrierOnTheConnection(t *testing.T) {
	var b Barrier
	require.Equal(t, NeedsLease, b.Admit(time.Hour, true, hold))
	g := newGroup(t)
	require.Equal(t, NeedsCheck, g.Admit(g.now, true, hold))
	g.run()
	require.Equal(t, Send, g.Admit(g.now, true, hold))
	g.Disconnected()
	require.Equal(t, NeedsCheck, g.Admit(g.now, true, hold))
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
		require.Equal(t, test.want, g.Release(test.ticket, test.leased), "%+v", test)
	}
}

// Rule: SY-3.
func TestShortageIsReportedUntilItEnds(t *testing.T) {
	g := newGroup(t)
	g.Follow(recordOf(2, 2, "a", "b"))
	g.run()
	missing := Problem{Text: "NOREPLICAS gosentinel: synchronous mode needs 2 member replicas, and the master has 1"}
	require.Equal(t, Health{Problem: missing, Known: true}, g.Health(g.now))
	g.now += StalledAfter
	g.replicas = append(g.replicas, replica{host: "b", stalled: true})
	g.run()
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
			require.Equal(t, test.want, g.Admit(g.now, true, hold))
			require.Regexp(t, test.problem, g.Health(g.now).Problem.Text)
			require.Equal(t, test.want == Refuse, g.Health(g.now).Lasting)
			g.errors = nil
			g.run()
			require.Equal(t, Send, g.Admit(g.now, true, hold))
		})
	}
}

func TestRefusedLogin(t *testing.T) {
	g := newGroup(t)
	g.LoginRefused(g.now, "WRONGPASS invalid password")
	require.Equal(t, Refuse, g.Admit(g.now, true, hold))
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
