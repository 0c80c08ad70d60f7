package sentinel

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/problems"
)

// The guarantee of synchronous mode depends on permissions and settings that INFO does not show.
// This file tests them with commands that change nothing. CLIENT KILL must be permitted, because each role change uses it to
// discard delayed commands of other Sentinels. repl-diskless-load must not delete a replica's data before the new data has
// arrived (an early flush). Members are the servers that may confirm writes and be promoted.
//
// Rule: SY-18.

// noClientID is a client ID that no server assigns.
const noClientID = "9223372036854775807"

// testServers tests each server on every new connection and every 10 s, because ACLs and settings can change at any time.
func (c *Core) testServers(m *master) {
	if !m.wantsSync() || m.sdown {
		return
	}
	m.eachServer(func(i *instance) {
		if i.process.fitness.IsDue(c.now.Mono, syncrep.Conn(i.link.cmd.id)) {
			c.testServer(i, false)
		}
	})
}

func (m *master) eachServer(visit func(*instance)) {
	visit(&m.instance)
	for _, r := range m.replicas {
		visit(&r.instance)
	}
}

// testServer sends the tests to i, unless it is a cluster node or may receive only read-only queries. With barrier, it
// also tests the commands with which a proxy confirms writes.
func (c *Core) testServer(i *instance, barrier bool) {
	isUnmanaged := i.isClusterNode() || i.replica != nil && c.mustNotReconfigure(i.replica)
	if !i.reportedOnThisConnection() || i.link.isFull() || isUnmanaged {
		return
	}
	m, f, cn := i.of, &i.process.fitness, &i.link.cmd
	f.Begin(c.now.Mono, syncrep.Conn(cn.id))
	send := func(kind sendKind, command ...string) {
		f.NoteSent()
		c.sendNow(cn, pending{kind: kind, inst: i}, command)
	}
	send(sendKillTest, m.commandName("CLIENT"), "KILL", "ID", noClientID)
	// CONFIG GET reveals masterauth, so ACL users rarely have it, and a denial would raise alerts.
	if m.options.AuthUser == nil {
		send(sendFlushTest, m.commandName("CONFIG"), "GET", "repl-diskless-load")
	}
	if barrier {
		send(sendBarrierTest, "WAIT", "0", "1")
		send(sendBarrierTest, "PUBLISH", syncrep.Channel, "")
	}
}

// fitnessTests maps the commands that testServer sends to their tests.
var fitnessTests = map[sendKind]syncrep.FitnessTest{sendKillTest: syncrep.KillTest, sendFlushTest: syncrep.FlushTest, sendBarrierTest: syncrep.BarrierTest}

// fitnessReply records the reply to one of the commands that testServer has sent; kind says which. It then reschedules
// the master, whose members and status depend on the results, and each SENTINEL SET that waits for them.
func (c *Core) fitnessReply(i *instance, kind sendKind, v resp.Value) {
	i.process.fitness.NoteReply(fitnessTests[kind], v)
	c.touch(&i.of.node)
	for _, s := range c.pendingSets {
		c.touch(s)
	}
}

// unfitServer returns the first server that has failed a test and for which counts returns true, or nil. The
// result explains a refused sync-replicas setting, withheld leases or a risk in the status.
func (c *Core) unfitServer(m *master, counts func(*instance) bool) (unfit *diagnose.UnfitServer) {
	m.eachServer(func(i *instance) {
		f := &i.process.fitness
		if unfit == nil && (f.KillDenied || f.EarlyFlush != "") && counts(i) {
			unfit = &diagnose.UnfitServer{Address: c.replicaName(i.addr), IsKillDenied: f.KillDenied, EarlyFlush: f.EarlyFlush}
		}
	})
	return unfit
}

// mayJoin reports whether i is the master or a replica that the operator wants as a member. A member must be promotable,
// which replica-priority 0 and the candidate setting `never` forbid.
func (c *Core) mayJoin(i *instance) bool {
	return i.replica == nil || i.info.Priority != 0 && c.candidateSetting(i.replica) != names.CandidateNever
}

// serverDenyingBarrier returns the address of the first possible member that denies this Sentinel's login the commands with
// which a proxy confirms writes, or "". They are tested only if an embedded proxy shares that login.
func (c *Core) serverDenyingBarrier(m *master) (address string) {
	m.eachServer(func(i *instance) {
		if address == "" && i.process.fitness.BarrierDenied && c.mayJoin(i) {
			address = c.replicaName(i.addr)
		}
	})
	return address
}

// pendingSet is a SENTINEL SET that turns the mode on and waits for the tests. Once the setting is
// accepted, proxies hold all commands, so a missing permission would be an outage.
type pendingSet struct {
	scheduleEntry
	id            ReqID
	of            *master
	args          []string
	notExecutable []string
	deadline      time.Duration
}

// postponeSet starts the tests and defers a SENTINEL SET that names sync-replicas while the mode is off. It reports
// whether it has deferred the request; pendingSet.act then applies it and replies.
func (c *Core) postponeSet(m *master, in Request) bool {
	namesOption := slices.ContainsFunc(in.Args[3:], func(arg []byte) bool { return equalFold(string(arg), conf.SyncReplicasOption) })
	if !namesOption || m.wantsSync() || m.shard != nil || len(c.pendingSets) >= maxPreparations {
		return false
	}
	s := &pendingSet{id: in.ID, of: m, notExecutable: slices.Clone(in.NotExecutable), deadline: c.now.Mono + preparationTime}
	for _, arg := range in.Args {
		s.args = append(s.args, string(arg))
	}
	m.eachServer(func(i *instance) { c.testServer(i, c.now.Mono < m.sync.sharedLoginUntil) })
	c.pendingSets = append(c.pendingSets, s)
	c.touch(s)
	return true
}

func (s *pendingSet) due(*Core) time.Duration { return s.deadline }

// act applies the deferred request once the servers that are up have replied to all tests, or at the deadline. The
// usual validation then refuses the setting if a test has failed.
func (s *pendingSet) act(c *Core) {
	testing := false
	s.of.eachServer(func(i *instance) {
		testing = testing || i.process.fitness.IsTesting(syncrep.Conn(i.link.cmd.id)) && !i.sdown
	})
	if testing && c.now.Mono < s.deadline {
		return
	}
	c.pendingSets = slices.DeleteFunc(c.pendingSets, func(other *pendingSet) bool { return other == s })
	c.unschedule(s)
	if s.of.isDropped {
		c.replyError(s.id, textNoMaster)
		return
	}
	in := Request{ID: s.id, NotExecutable: s.notExecutable}
	for _, arg := range s.args {
		in.Args = append(in.Args, []byte(arg))
	}
	c.applyOptions(s.of, nil, in)
}

// handleProxyRefusal handles SENTINEL LEASE <holder> <serial> REFUSING <master> <error>, with which a proxy reports that
// the master denies its login or commands. The Sentinel cannot test the login of a standalone proxy itself.
func (c *Core) handleProxyRefusal(in Request) {
	m := c.byName[string(in.Args[5])]
	if m == nil {
		c.replyError(in.ID, textNoMaster)
		return
	}
	m.fleet.NoteRefusal(string(in.Args[2]), problems.Printable(in.Client), problems.Printable(string(in.Args[6])), c.now.Mono)
	c.touch(&m.node)
	c.reply(in.ID, resp.OK)
}
