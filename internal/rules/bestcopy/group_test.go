package bestcopy

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// The rows of the replicas in a testGroup.
const (
	r1 = iota + 1
	r2
	r3
)

const (
	testWait        = 3 * time.Minute
	testEmptyWait   = 5 * time.Minute
	testMaxLinkDown = 50 * time.Second
	aofHeader       = 89
	neverLinked     = -time.Second
)

// testGroup builds a Group from events, and keeps its memory as a Sentinel would.
type testGroup struct {
	Group
	request Request
}

// newGroup returns a master and three linked replicas. Each has 100 keys, at offset 1000 of the
// replication ID "a". If nothing else tells replicas apart, the lower row ranks first.
func newGroup() *testGroup {
	g := &testGroup{}
	g.Now = time.Hour
	g.Policy = Policy{Wait: testWait, EmptyWait: testEmptyWait, AdoptHandover: true}
	g.Limits = replication.Limits{MaxSinceOK: 5 * time.Second, MaxInfoAge: 5 * time.Second, MaxLinkDown: testMaxLinkDown}
	g.History = &History{Keys: 100}
	for k, name := range []string{"m", "r1", "r2", "r3"} {
		in := started("a")
		in.RunID, in.Priority, in.Keys, in.MasterOffset = name, 100, 100, 1000
		s := Server{Name: name, Info: in, Follows: None, Persistent: true}
		if k != Master {
			in.Role, in.LinkUp, in.Offset = replication.Replica, true, 1000
			s.Follows, s.Record = Master, &replication.Record{}
		}
		g.Servers = append(g.Servers, s)
	}
	g.History.Observe(g.info(Master), Promotion)
	g.poll()
	return g
}

func (g *testGroup) info(k int) *replication.Info { return g.Servers[k].Info }

// poll updates everything that a Sentinel derives from INFO.
func (g *testGroup) poll() {
	for k := range g.Servers {
		s := &g.Servers[k]
		in, c := s.Info, &s.Candidate
		in.Empty = in.Keys == 0
		c.Priority, c.LinkDown, c.Offset, c.RunID, c.Empty = in.Priority, in.LinkDown, in.Offset, in.RunID, in.Empty
		c.Disconnected = s.Presence > Unreported
		if k != Master && s.Presence == Present {
			s.Record.Observe(replication.Observation{Info: in, At: g.Now, Follows: s.Follows == Master, Interrupted: g.Now})
		}
	}
	serves := g.Servers[Master].Presence == Present && g.info(Master).Role == replication.Master
	if serves && g.History.Pending == 0 {
		g.Progress = Progress{Offset: g.info(Master).MasterOffset, At: g.Now}
		g.Last, g.LastServed, g.LinkDeadline = replication.ProcessOf(g.info(Master)), g.Now, g.Now-testMaxLinkDown
	}
}

// after lets time pass.
func (g *testGroup) after(d time.Duration) {
	g.poll()
	g.Now += d
	for _, s := range g.Servers {
		if hasHadLink(s.Info) && !s.Info.LinkUp {
			s.Info.LinkDown += d
		}
	}
	if g.Down {
		g.Limits.MaxLinkDown += d
	}
	g.poll()
}

// holds changes the data of running servers.
func (g *testGroup) holds(offset, keys int64, servers ...int) {
	for _, k := range servers {
		in := g.info(k)
		in.MasterOffset, in.Keys = offset, keys
		if k != Master {
			in.Offset = offset
		}
	}
	g.poll()
}

// usesAOF gives every server an append-only file of 5000 bytes.
func (g *testGroup) usesAOF() {
	for _, s := range g.Servers {
		s.Info.AOFSize = 5000
	}
	g.poll()
}

// only removes every replica after the given row.
func (g *testGroup) only(last int) { g.Servers = g.Servers[:last+1] }

// stops ends the process of each server.
func (g *testGroup) stops(servers ...int) {
	g.poll()
	for _, k := range servers {
		g.Servers[k].Presence, g.Servers[k].Since = Stopped, g.Now
		g.dropLinksTo(k)
	}
}

func (g *testGroup) dropLinksTo(k int) {
	for _, s := range g.Servers {
		if s.Follows == k {
			s.Info.LinkUp = false
		}
	}
}

// masterFails stops the master and marks it SDOWN.
func (g *testGroup) masterFails() {
	g.stops(Master)
	g.markDown()
}

func (g *testGroup) markDown() { g.Down, g.DownSince = true, g.Now }

// file is what a server loads when it starts. The zero value is no file.
type file struct{ offset, keys, aofSize int64 }

var noFile file

func snapshot(offset, keys int64) file { return file{offset: offset, keys: keys} }
func aof(size, keys int64) file        { return file{aofSize: size, keys: keys} }

// start replaces the process of server k.
func (g *testGroup) start(k int, f file) *replication.Info {
	g.poll()
	g.dropLinksTo(k)
	s := &g.Servers[k]
	in := started(fmt.Sprint(s.Info.RunID, "id"))
	in.RunID, in.Priority, in.Unwritten = s.Info.RunID+"x", s.Info.Priority, true
	in.MasterOffset, in.Keys, in.AOFSize = f.offset, f.keys, f.aofSize
	in.LoadedNoKeys, in.ReportsLoad = f == noFile, true
	in.AppendOnly, in.AOFBaseSize = f.aofSize > 0, min(f.aofSize, aofHeader)
	s.Info, s.Presence, s.Since, s.Restarted, s.Follows = in, Present, g.Now, true, None
	return in
}

// startsAsReplica restarts server k as a replica of source, without a link yet.
func (g *testGroup) startsAsReplica(k, source int, f file) {
	in := g.start(k, f)
	in.Role, in.LinkDown, in.Offset = replication.Replica, neverLinked, 1
	if f.offset > 0 {
		in.ReplID, in.Offset = "a", f.offset
	}
	g.Servers[k].Follows = source
	g.poll()
}

// startsAsMaster restarts server k with the master role.
func (g *testGroup) startsAsMaster(k int, f file) {
	in := g.start(k, f)
	if f.offset > 0 {
		in.ReplID2, in.SecondOffset = "a", f.offset+1
	}
	if k == Master {
		g.History.Observe(in, Restart)
		g.First, g.RestartSeen, g.Down = replication.ProcessOf(in), g.Now, false
	}
	g.poll()
}

// acceptsWrites lets a restarted master execute commands.
func (g *testGroup) acceptsWrites(bytes, newKeys int64) {
	in := g.info(Master)
	in.Unwritten = false
	in.MasterOffset += bytes
	in.Keys += newKeys
}

// promoted runs SLAVEOF NO ONE on a replica.
func (g *testGroup) promoted(k int) {
	in := g.info(k)
	in.ReplID2, in.SecondOffset = in.ReplID, in.MasterOffset+1
	in.Role, in.ReplID, in.LinkUp, in.LinkDown, in.Offset = replication.Master, in.RunID+"promoted", false, 0, 0
	g.Servers[k].Follows = None
}

// follows runs SLAVEOF on a running server, which has no link yet.
func (g *testGroup) follows(k, source int) {
	in := g.info(k)
	if in.Role == replication.Master {
		in.LinkDown = neverLinked
		g.dropLinksTo(k)
	}
	in.Role, in.LinkUp, in.Offset = replication.Replica, false, in.MasterOffset
	g.Servers[k].Follows = source
}

// syncs completes a full sync of server k from a master that reports source.
func (g *testGroup) syncs(k int, source *replication.Info) {
	in := g.info(k)
	in.ReplID, in.ReplID2, in.SecondOffset = source.ReplID, replication.NoReplID, -1
	in.MasterOffset, in.Offset, in.Keys = source.MasterOffset, source.MasterOffset, source.Keys
	in.LinkUp, in.LinkDown = true, 0
	g.poll()
}

// otherMaster is the INFO of another group's master.
func otherMaster() *replication.Info {
	in := started("other")
	in.MasterOffset, in.Keys = 90000, 9000
	return in
}

// joinsOtherGroup makes server k a linked replica of otherMaster.
func (g *testGroup) joinsOtherGroup(k int) {
	g.follows(k, Outside)
	g.syncs(k, otherMaster())
}

// sentinelRestarts forgets everything but the saved history.
func (g *testGroup) sentinelRestarts() {
	g.Memory = Memory{History: g.History}
	for k := range g.Servers {
		s := &g.Servers[k]
		if k != Master {
			*s.Record = replication.NewRecord(g.Now)
		}
		if s.Presence != Present {
			s.Info = &replication.Info{}
		}
	}
}

func (g *testGroup) decide(t *testing.T) Decision {
	t.Helper()
	g.poll()
	d := Decide(&g.Group, g.request)
	requireWellFormed(t, &g.Group, g.request, d)
	return d
}

// summary describes a decision in the words that the tables use.
func (g *testGroup) summary(d Decision) string {
	name := "outside"
	if d.Server >= 0 {
		name = g.Servers[d.Server].Name
	}
	basis := [...]string{Current: "current", BestAvailable: "best", Handover: "handover", Resumed: "resumed", Upstream: "upstream"}[d.Basis]
	switch {
	case d.Action == Keep:
		return "keep"
	case d.Action == Promote:
		return "promote " + basis + " " + name
	case d.Action == Adopt:
		return "adopt " + basis + " " + name
	case d.Deadline == Forever:
		return "wait"
	}
	return fmt.Sprintf("wait %v for %s", d.Deadline-g.Now, name)
}

// decisionCase gives the expected summary after some events. "wait 3m0s for r1" means that r1 is
// promoted after that time, and "wait" has no deadline.
type decisionCase struct {
	name, want string
	events     func(g *testGroup)
}

func runDecisions(t *testing.T, cases []decisionCase) {
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup()
			tc.events(g)
			require.Equal(t, tc.want, g.summary(g.decide(t)))
		})
	}
}
