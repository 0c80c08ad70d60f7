package sentinel

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/problems"
)

// What keeps a cluster well, where operators have asked for it: masters go back to where
// they belong, nodes are told of addresses that have moved, dead ones are forgotten.

const (
	moveCalm  = time.Minute      // how long all must have been well before a master is moved (CL-52)
	strayFor  = 10 * time.Second // how long something must be wrong to be mended (CL-62, CL-63)
	mendAgain = 30 * time.Second
)

// tending is what has been done for a cluster lately.
type tending struct {
	calmSince time.Duration // never = something is wrong
	epoch     uint64        // of the cluster since then
	moves     cluster.MovePacer
}

// tend does what is due for a cluster that is well, or nearly.
//
// Rule: CL-50 to CL-55, CL-62, CL-63.
func (c *Core) tend(rc *redisCluster) {
	upkeep, options := &rc.tending, &rc.proto.options
	switched := func(m *master) bool { return m.switched.at > upkeep.calmSince }
	switch epoch, calm := c.isCalm(rc); {
	case !calm:
		upkeep.calmSince = never
	// A switch between two polls shows only as a new epoch of the nodes, or in another Sentinel's hello.
	case upkeep.calmSince == never || epoch != upkeep.epoch || slices.ContainsFunc(rc.shards, switched):
		upkeep.calmSince, upkeep.epoch = c.now.Mono, epoch
	}
	// Every Sentinel tracks the faults, for its findings, but only one sends commands.
	act := c.tends(rc)
	c.mend(rc, act)
	restoresRoles := options.ClusterRoles == "restore" && options.ClusterFailover != "watch"
	isSettled := upkeep.calmSince != never && c.now.Mono-upkeep.calmSince >= moveCalm
	if act && restoresRoles && isSettled {
		c.restoreRole(rc)
	}
}

// tends reports whether it is us who look after a cluster: of all Sentinels of ours that answer that with
// the smallest run id. Ranks are for elections, and leave out who takes the master for up.
//
// Rule: CL-53.
func (c *Core) tends(rc *redisCluster) bool {
	for _, m := range rc.shards {
		for _, p := range m.peers {
			if p.link.isGosentinel && !p.mute() && c.attentive(p) && p.runID < c.myID {
				return false
			}
		}
	}
	return len(rc.shards) > 0
}

// isCalm reports whether all nodes are up, have one view of the cluster, and nothing is
// under way in it; and the epoch that they agree on.
//
// Rule: CL-52.
func (c *Core) isCalm(rc *redisCluster) (epoch uint64, calm bool) {
	if rc.view == nil || len(rc.openSlots()) > 0 || rc.view.Covered < cluster.Slots {
		return 0, false
	}
	calm = true
	rc.eachNode(func(i *instance) {
		member := rc.member(i.addr)
		if epoch == 0 {
			epoch = member.state.CurrentEpoch
		}
		isHealthy := i.isUpAndConnected() && member.state.OK && member.state.CurrentEpoch == epoch
		calm = calm && isHealthy && i.of.failover.state == stateNone && !c.inMaintenance(i.of)
	})
	return epoch, calm
}

// restoreRole has the next master that is not where it belongs hand over, by a failover as
// by request: no acknowledged write is lost.
//
// Rule: CL-50, CL-53, CL-54.
func (c *Core) restoreRole(rc *redisCluster) {
	pacer, now := &rc.tending.moves, c.now.Mono
	if !pacer.IsDue(now) {
		return
	}
	moves := c.moves(rc)
	if len(moves) == 0 {
		pacer.Settle()
		return
	}
	m := rc.shards[moves[0].Shard]
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.name == moves[0].To })
	if k < 0 {
		return
	}
	want := failoverRequest{to: m.replicas[k].addr}
	if c.failoverRefusal(m, &want) != nil {
		return // nothing was tried: it may be possible in a second
	}
	if !pacer.TryStart(now, m.name, moves[0]) {
		return
	}
	what := fmt.Sprintf("Moving the master of '%s' from %s to %s to restore its placement", m.name, moves[0].From, moves[0].To)
	c.logCoded(event.LevelNotice, event.Event{Code: event.LogRoleRestore, Master: m.name, Instance: moves[0].To}, what)
	c.openReport(m, outage.CauseFailback) // start would give the cause "manual", although no client has asked
	c.startManual(m, want)
}

// mend tells nodes where others are that have moved. Only nodes of this cluster are told of
// each other. What is wrong is noted even if we are not to act.
//
// Rule: CL-62, CL-63.
func (c *Core) mend(rc *redisCluster, act bool) {
	if rc.view == nil {
		return
	}
	var first *instance // the first healthy node, which receives CLUSTER MEET and spreads the address
	rc.eachNode(func(i *instance) {
		n := rc.nodeAt(i.addr)
		if first == nil && i.isUpAndConnected() && n != nil && !n.Doubted {
			first = i
		}
	})
	rc.eachNode(func(i *instance) {
		member, command := rc.memberToChange(i.addr), c.remedy(rc, i, first)
		if command == nil {
			member.wrongSince = never
			return
		}
		if member.wrongSince == never {
			member.wrongSince = c.now.Mono
		}
		isDue := c.now.Mono-member.wrongSince >= strayFor && c.now.Mono-member.mendedAt >= mendAgain
		// The node must have identified itself on this connection, or a reused IP could merge two clusters.
		isIdentified := member.toldAt > i.link.cmd.triedAt
		if !act || !rc.proto.options.ClusterRepair || !isDue || !isIdentified {
			return
		}
		member.mendedAt = c.now.Mono
		at := i
		if command[1] == "MEET" {
			at = first
		}
		c.logLine(event.LevelNotice, "Cluster '"+rc.name+"': "+strings.Join(command, " ")+" to "+c.replicaName(at.addr))
		command[0] = at.link.word("CLUSTER")
		c.sendNow(&at.link.cmd, pending{is: sendRest, inst: at}, command)
	})
}

// remedy is the command that would mend what is wrong with a node, nil if there is none.
func (c *Core) remedy(rc *redisCluster, i, first *instance) []string {
	n := rc.nodeAt(i.addr)
	if n == nil || !i.isUpAndConnected() {
		return nil
	}
	in := &i.info
	switch of := rc.view.Node(n.Of); {
	case n.Doubted && first != nil && first != i:
		command := []string{"CLUSTER", "MEET", i.addr.IP, itoa(i.addr.Port)}
		if n.BusPort() != i.addr.Port+cluster.BusAbove {
			command = append(command, itoa(n.BusPort()))
		}
		return command
	// It dials an address where its master was.
	case of != nil && in.Role == replication.Replica && !in.LinkUp && !i.reportsToFollow(of.Addr):
		if at := rc.instanceAt(of.Addr); at != nil && !at.sdown {
			return []string{"CLUSTER", "REPLICATE", n.Of}
		}
	}
	return nil
}

// forgetting is a CLUSTER FORGET that nodes have been told. It is a node: it ends by itself.
type forgetting struct {
	place
	of      *redisCluster
	id      ReqID
	node    string
	asked   time.Duration
	awaits  map[*instance]bool
	failed  []string
	because string // what the last of them answered
}

// forgetPatience is how long the reply to the operator waits for all nodes.
const forgetPatience = 2 * time.Second

// forgetNode has all nodes forget one that is gone for good. One that is alive, or that
// somebody out of reach still knows, would come back.
//
// Rule: CL-60.
func (c *Core) forgetNode(id ReqID, rc *redisCluster, node string, force bool) {
	if err := c.checkForgetNode(rc, node, force); err != nil {
		c.refuse(id, err.Error())
		return
	}
	f := &forgetting{of: rc, id: id, node: node, asked: c.now.Mono, awaits: map[*instance]bool{}}
	rc.eachNode(func(i *instance) {
		if n := rc.nodeAt(i.addr); i.isUpAndConnected() && n != nil && n.ID != node {
			f.awaits[i] = true
			c.sendNow(&i.link.cmd, pending{is: sendClusterForget, inst: i}, []string{i.link.word("CLUSTER"), "FORGET", node})
		}
	})
	if len(f.awaits) == 0 {
		c.refuse(id, "ERR No cluster node is reachable")
		return
	}
	rc.forgets = f
	c.touch(f)
}

// checkForgetNode returns the error reply if a node must not be forgotten.
//
// Rule: CL-60.
func (c *Core) checkForgetNode(rc *redisCluster, node string, force bool) error {
	if rc.view == nil || rc.view.Node(node) == nil {
		return errors.New("ERR Unknown node " + cmdargs.Echo(node))
	}
	n := rc.view.Node(node)
	request := cluster.ForgetRequest{Node: n, Force: force, IsBusy: rc.forgets != nil, IsDown: map[string]bool{}}
	if at := rc.instanceAt(n.Addr); at != nil {
		// Another node may have its address by now.
		request.Responds = rc.nodeAt(n.Addr) == n && at.isUpAndConnected()
	}
	for _, other := range rc.view.Nodes {
		if at := rc.instanceAt(other.Addr); at != nil {
			request.IsDown[other.ID] = at.sdown
		}
	}
	rc.eachOpenSlot(func(_ *instance, open cluster.Migration, _ []string) { request.Open = append(request.Open, open) })
	return rc.view.CheckForget(&request)
}

// forgotten takes the answer of one node.
func (c *Core) forgotten(i *instance, v resp.Value) {
	f := i.of.shard.of.forgets
	if f == nil || !f.awaits[i] {
		return
	}
	delete(f.awaits, i)
	if v.Kind == resp.Error && !strings.Contains(v.Str, "Unknown node") {
		f.failed, f.because = append(f.failed, c.replicaName(i.addr)), ": "+problems.Printable(v.Str)
	}
	c.touch(f)
}

func (f *forgetting) due(*Core) time.Duration { return f.asked + forgetPatience }

func (f *forgetting) act(c *Core) {
	if len(f.awaits) > 0 && c.now.Mono < f.due(c) {
		return
	}
	f.of.eachNode(func(i *instance) {
		if f.awaits[i] {
			f.failed = append(f.failed, c.replicaName(i.addr))
		}
	})
	f.of.forgets = nil
	c.drop(f)
	if len(f.failed) > 0 {
		slices.Sort(f.failed)
		c.refuse(f.id, fmt.Sprintf("ERR The node is still listed by %s: %s%s", plural.Count(len(f.failed), "node"), strings.Join(f.failed, " "), f.because))
		return
	}
	f.of.told.Forget(f.node)
	f.of.view = f.of.told.View()
	c.arrange(f.of)
	c.logLine(event.LevelNotice, "Cluster '"+f.of.name+"': node "+f.node+" removed with CLUSTER FORGET")
	c.reply(f.id, resp.OK)
}
