package sentinel

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
)

// What is sent to nodes of a cluster that is watched. A replica is told to have itself
// elected, or to take over; slots, epochs and who follows whom are the cluster's.
//
// Rule: CL-21, CL-35.

// handoverTry is how long a master that hands over may take: the server gives up after
// five seconds.
const handoverTry = 5500 * time.Millisecond

// shardAttempt is the part of a failover that only a shard of a cluster has.
type shardAttempt struct {
	tookOver     bool // a node was told to take over without a vote of its cluster (CL-35)
	switchesNode bool // the master of a shard is up, and hands over itself (CL-40)
}

// orderNode tells the chosen node to take over, and reports whether it has: by now the
// cluster may help itself.
//
// Rule: CL-30, CL-35, CL-40.
func (c *Core) orderNode(m *master, r *replica) bool {
	f := &m.failover
	m.shard.of.sweep.decider = nil // an order needs the current state
	var d cluster.Decision
	cmd := []string{m.rename("CLUSTER"), "FAILOVER"}
	switch {
	case f.kind.isManual() && (!m.sdown || f.want.lossless):
		// The migration may have begun since the poll by which the request was accepted.
		why := c.refuseDuringMigration(m)
		if why != nil {
			c.abortUnelected(m, event.LogShardFailoverAborted, "Failover of '"+m.name+"' aborted: "+why.String())
			return false
		}
		d.Because = "manual switchover"
		f.switchesNode = true
	// The operator has decided, so no hold applies. FORCE needs the votes of a majority of the masters.
	case f.kind.isManual():
		d.Act = cluster.TakeOver
		if c.outlook(m.shard.of).Majority() {
			d.Act = cluster.Force
		}
		d.Because = "manual failover"
		if held := c.decide(m); held.Act == cluster.Wait {
			d.Because += ", overriding: " + held.Because
		}
	default:
		if d = c.decide(m); d.Act == cluster.Wait {
			c.logCoded(event.LevelNotice, event.Event{Code: event.LogShardFailoverAborted, Master: m.name}, "Failover of '"+m.name+"' aborted: "+d.Because)
			c.event(event.FailoverAbortNotElected, &m.instance, "")
			c.endAttempt(m)
			m.election.pauseBriefly(c.now.Mono)
			return false
		}
	}
	if d.Act != cluster.Wait {
		cmd = append(cmd, d.Act.String())
	}
	c.mustLead(&r.instance)
	c.logLine(event.LevelWarning, "Shard '"+m.name+"': "+strings.TrimSpace("CLUSTER FAILOVER "+d.Act.String())+" to "+r.name+": "+d.Because)
	c.sendNow(&r.link.cmd, pending{is: sendClusterOrder, inst: &r.instance}, cmd)
	if m.openReport != nil {
		m.openReport.ClusterFailoverSent(c.now.Mono, r.name, cmd[2:]...)
	}
	f.notePromotionSent()
	f.tookOver = d.Act == cluster.TakeOver
	if f.tookOver {
		m.shard.told, m.shard.toldAt = r.addr, c.now.Mono
	}
	return true
}

// withdrawOrder ends the connection on which a node has not answered an order, so that this cannot reach it later.
//
// Rule: CL-35.
func (c *Core) withdrawOrder(r *replica) {
	if slices.ContainsFunc(r.link.cmd.pending.all(), func(p pending) bool { return p.is == sendClusterOrder }) {
		c.renewLink(r.link)
	}
}

// awaitsNode reports whether the master of a shard has been asked to hand over: meanwhile it
// holds back what is published there, and all that follows on the same connection.
func (f *failover) awaitsNode() bool { return f.switchesNode && f.state == stateWaitPromotion }

// refuseHandover is why a master that is up cannot hand over to r now, or nil. Redis 7.0 counts
// the votes of a node's last election for the next one, if that comes within four node-timeouts;
// and masters vote for nobody whom they take for a master still. In both cases writes would stand
// still for five seconds, or be lost.
//
// Rule: CL-40. docs/spec/redis/cluster-facts.md, 3.1 and 3.2.
func (c *Core) refuseHandover(m *master, r *replica) refusal.Reason {
	if r == nil {
		return nil
	}
	why := c.refuseDuringMigration(m)
	if why != nil {
		return refusal.Quoted("ERR " + why.String())
	}
	rc := m.shard.of
	member, timeout := rc.member(r.addr), c.outlook(rc).Timeout()
	left := max(member.electedAt+4*timeout, member.masterAt+timeout/2) + time.Second - c.now.Mono
	if left <= 0 {
		return nil
	}
	return refusal.RecentlyDemoted{Replica: r.name, Wait: left}
}

// nodeChanged takes that a node has another role than before.
func (c *Core) nodeChanged(i *instance, role replication.Role) {
	// A master that is seen for the first time has been one for who knows how long.
	if member := i.of.shard.of.memberToChange(i.addr); role == replication.Master && (i.kind == kindReplica || member.masterAt != never) {
		member.electedAt = c.now.Mono
	}
	c.askAnew(i) // who owns its slots now?
	c.touchOthers(i.of)
}

// confirmOwners has nodes rise that have taken over under an epoch which is no newer than that of their
// dead master: others would go on taking that for the owner, for ever. Redis 7.0 elects so by old votes.
//
// Rule: CL-35. docs/spec/redis/cluster-facts.md, 3.1.
func (c *Core) confirmOwners(rc *redisCluster) {
	if rc.proto.options.ClusterFailover == "watch" {
		return
	}
	for _, m := range rc.shards {
		if !m.sdown || m.failover.state == stateNone && c.rank(m) > 0 {
			continue
		}
		for _, r := range m.replicas {
			if !m.hasUnprovenOwner(r) || c.now.Mono-rc.member(r.addr).raisedAt < time.Second {
				continue
			}
			rc.memberToChange(r.addr).raisedAt = c.now.Mono
			c.confirmOwner(m, r, rc.nodeAt(r.addr).Epoch)
			// It serves: another one in its place would lose what it has taken.
			if f := &m.failover; m.hasOrdered(r) && f.promoted == r && c.now.Mono-m.shard.toldAt < raisePatience {
				f.restartPromotionWait(c.now.Mono)
				c.touch(&m.node)
			}
		}
	}
}

// hasUnprovenOwner reports whether r, which answers, has taken the place of m under an epoch that does not prove it.
//
// Rule: CL-35.
func (m *master) hasUnprovenOwner(r *replica) bool {
	if !m.sdown || r.role != replication.Master || !r.isUpAndConnected() {
		return false
	}
	rc := m.shard.of
	n := rc.nodeAt(r.addr)
	if n == nil || !n.Owns() {
		return false
	}
	if rc.view.Owns(n.ID) && m.isPassedBy(n) {
		return false // its claim is proven
	}
	// A node that was not m's replica when m failed is a former master with old data, and must not win the slots.
	return m.hasOrdered(r) || r.wasOurs
}

// hasOrdered reports whether we have told r to take over in this outage of m.
func (m *master) hasOrdered(r *replica) bool {
	return r.addr.Same(m.shard.told) && m.shard.toldAt > m.sdownSince
}

// confirmOwner has r rise. It does so only if it knows of somebody above it, so that another node may have to
// rise first: a replica, which claims nothing by that, or a master with slots of its own. They take turns, since r
// may not hear some of them.
func (c *Core) confirmOwner(m *master, r *replica, epoch uint64) {
	rc, at := m.shard.of, &r.instance
	if rc.member(r.addr).state.CurrentEpoch <= epoch {
		rc.eachNode(func(i *instance) {
			n := rc.nodeAt(i.addr)
			if n == nil || !i.isUpAndConnected() || i == &r.instance {
				return
			}
			if i.role != replication.Replica && !rc.view.Owns(n.ID) {
				return // a higher epoch could give it the slots of another node
			}
			last, other := rc.member(i.addr).raisedAt, rc.member(at.addr).raisedAt
			if last < other || last == other && i.role == replication.Replica {
				at = i
			}
		})
		rc.memberToChange(at.addr).raisedAt = c.now.Mono
	}
	c.askAnew(&r.instance) // what it knows of then
	c.logLine(event.LevelWarning, "Shard '"+m.name+"': CLUSTER BUMPEPOCH to "+c.replicaName(at.addr)+": "+r.name+" took over with an outdated epoch")
	c.sendNow(&at.link.cmd, pending{is: sendClusterRaise, inst: at}, []string{at.link.word("CLUSTER"), "BUMPEPOCH"})
}

// orderPause is how long an attempt waits after one that failed: masters vote once in two
// node-timeouts for the replicas of one of them, so that earlier none could be elected.
func (c *Core) orderPause(rc *redisCluster) time.Duration {
	return 2*c.outlook(rc).Timeout() + time.Second
}

// A node that takes over rises by one above what it has heard. An old master whose epoch
// was raised unheard would come back with as much, and take its slots back, with old data.
// So when all is taken over that can be, each node rises once more, those that were masters
// before first.
//
// Rule: CL-37.
type raising struct {
	taken []replication.Addr // those that have taken over by our order, and have not risen
	todo  []replication.Addr
	epoch uint64        // that the last one rose to
	since time.Duration // when it was told to
}

// waits reports whether something is left to do.
func (bumps *raising) waits() bool { return len(bumps.taken) > 0 }

// raisePatience is how long a node may take to hear of the epoch of another.
const raisePatience = 5 * time.Second

// tookOver notes that a replica of m has taken over by our order.
func (c *Core) tookOver(m *master, r *replica) {
	if m.shard == nil || !m.failover.tookOver {
		return
	}
	bumps := &m.shard.of.raising
	bumps.taken = append(bumps.taken, r.addr)
	bumps.todo = nil
	c.touch(m.shard.of)
}

// raiseEpochs sends CLUSTER BUMPEPOCH to the next node, when that is due. It waits while any shard can still be failed
// over, because a new epoch would restart the cluster's elections.
func (c *Core) raiseEpochs(rc *redisCluster) {
	bumps := &rc.raising
	awaitsFailover := func(m *master) bool { return m.failover.state != stateNone || m.odown && c.someEligible(m) }
	if !bumps.waits() || slices.ContainsFunc(rc.shards, awaitsFailover) {
		return
	}
	if bumps.todo == nil {
		bumps.todo, bumps.epoch, bumps.since = rc.toRaise(c), 0, c.now.Mono
		// The first one has to know of the take-overs, or it only draws level with them.
		for _, a := range bumps.taken {
			if n := rc.nodeAt(a); n != nil {
				bumps.epoch = max(bumps.epoch, n.Epoch)
			}
		}
	}
	if len(bumps.todo) == 0 {
		*bumps = raising{}
		return
	}
	i := rc.instanceAt(bumps.todo[0])
	if i == nil || !i.isUpAndConnected() {
		bumps.todo = bumps.todo[1:]
		return
	}
	// Behind another it only rises above him if it knows of him.
	if rc.member(i.addr).state.CurrentEpoch < bumps.epoch && c.now.Mono-bumps.since < raisePatience {
		c.askAnew(i)
		return
	}
	bumps.todo, bumps.since = bumps.todo[1:], c.now.Mono
	c.sendNow(&i.link.cmd, pending{is: sendClusterRaise, inst: i}, []string{i.link.word("CLUSTER"), "BUMPEPOCH"})
}

// toRaise lists the nodes whose epochs are to be raised, in order. The promoted nodes come last, to end up highest.
func (rc *redisCluster) toRaise(c *Core) (todo []replication.Addr) {
	for _, m := range rc.shards {
		a := m.current()
		// A master that was reset is still listed as an owner elsewhere. A new epoch would take the slots from the real one.
		if rc.ownsAt(a) && c.sight(m.currentInstance()) == cluster.Up && !slices.ContainsFunc(rc.raising.taken, a.Same) {
			todo = append(todo, a)
		}
	}
	// Without another master, one replica serves the purpose: it raises the current epoch and claims nothing.
	rc.eachNode(func(i *instance) {
		if len(todo) == 0 && i.kind == kindReplica && i.isUpAndConnected() && i.role == replication.Replica {
			todo = append(todo, i.addr)
		}
	})
	return append(todo, rc.raising.taken...)
}

// instanceAt finds a node by its address; nil if it is of no shard.
func (rc *redisCluster) instanceAt(a replication.Addr) (found *instance) {
	rc.eachNode(func(i *instance) {
		if i.addr.Same(a) {
			found = i
		}
	})
	return found
}

// raisedEpoch takes the answer, `BUMPED 12` or `STILL 12`.
func (c *Core) raisedEpoch(rc *redisCluster, v resp.Value) {
	word, number, _ := strings.Cut(v.Str, " ")
	epoch, err := strconv.ParseUint(number, 10, 64)
	if err != nil || word != "BUMPED" && word != "STILL" {
		c.logLine(event.LevelWarning, "Cluster '"+rc.name+"': CLUSTER BUMPEPOCH was refused: "+problems.Printable(v.Str))
		return
	}
	rc.raising.epoch = max(rc.raising.epoch, epoch)
}
