package sentinel

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/problems"
)

// This file has the upkeep that an operator enables or requests: moving masters back to their preferred nodes,
// repairing outdated addresses, and removing dead nodes. The view is the topology merged from the CLUSTER NODES replies.

// runUpkeep tracks how long the cluster has been stable, repairs addresses, and restores roles after a stable minute.
// A new epoch or a change of master restarts that minute. Restoring a role moves a master back to its preferred node.
//
// Rule: CL-50 to CL-55, CL-62, CL-63.
func (c *Core) runUpkeep(rc *redisCluster) {
	options := &rc.template.options
	switched := func(m *master) bool { return m.switched.at > rc.stability.Since }
	if epoch, calm := c.isClusterStable(rc); calm {
		rc.stability.Confirm(epoch, slices.ContainsFunc(rc.shards, switched), c.now.Mono)
	} else {
		rc.stability.Interrupt()
	}
	// Every Sentinel tracks the faults, for its findings, but only one sends commands.
	act := c.isUpkeepLeader(rc)
	c.repairAddresses(rc, act)
	restoresRoles := options.ClusterRoles == "restore" && options.ClusterFailover != "watch"
	if act && restoresRoles && rc.stability.AllowsMove(c.now.Mono) {
		c.restoreRole(rc)
	}
}

// isUpkeepLeader reports whether this Sentinel does the cluster's upkeep: it has the smallest run ID of the responsive
// gosentinel processes. Election ranks cannot decide that, because they omit Sentinels that see the master up.
//
// Rule: CL-53.
func (c *Core) isUpkeepLeader(rc *redisCluster) bool {
	for _, m := range rc.shards {
		for _, p := range m.peers {
			if p.link.isGosentinel && !p.isDisplaced() && c.isResponsivePeer(p) && p.runID < c.myID {
				return false
			}
		}
	}
	return len(rc.shards) > 0
}

// isClusterStable reports whether the cluster is stable, and if so, its current epoch. All slots must be assigned and not
// in migration, all nodes must be up and report cluster_state:ok with one epoch, and no shard may be in a failover or
// maintenance. Restoring roles is optional, so it waits for a minute of this rather than disturb a recovery.
//
// Rule: CL-52.
func (c *Core) isClusterStable(rc *redisCluster) (epoch uint64, calm bool) {
	if rc.View == nil || len(rc.openSlots()) > 0 || rc.View.Covered < cluster.Slots {
		return 0, false
	}
	calm = true
	rc.eachNode(func(i *instance) {
		member := rc.Members.At(i.addr)
		if epoch == 0 {
			epoch = member.State.CurrentEpoch
		}
		isHealthy := i.isUpAndConnected() && member.State.OK && member.State.CurrentEpoch == epoch
		calm = calm && isHealthy && i.of.failover.state == stateNone && !c.inMaintenance(i.of)
	})
	return epoch, calm
}

// restoreRole starts a switchover for the first master that is not on its preferred node. It uses the path of a manual
// failover, which loses no acknowledged write.
//
// Rule: CL-50, CL-53, CL-54.
func (c *Core) restoreRole(rc *redisCluster) {
	pacer, now := &rc.moves, c.now.Mono
	if !pacer.IsDue(now) { // moves are at least 30 s apart
		return
	}
	moves := c.placementMoves(rc)
	if len(moves) == 0 {
		pacer.Settle() // the last move has not failed, so its backoff is cleared
		return
	}
	m := rc.shards[moves[0].Shard]
	k := slices.IndexFunc(m.replicas, func(r *replica) bool { return r.name == moves[0].To })
	if k < 0 {
		return
	}
	want := failoverRequest{to: m.replicas[k].addr}
	if c.failoverRefusal(m, &want) != nil {
		return // this does not count as an attempt, because the refusal may end in a second
	}
	if !pacer.TryStart(now, m.name, moves[0]) { // a move that is needed again has failed, and is retried after a backoff
		return
	}
	what := fmt.Sprintf("Moving the master of '%s' from %s to %s to restore its placement", m.name, moves[0].From, moves[0].To)
	c.logCoded(event.LevelNotice, event.Event{Code: event.LogRoleRestore, Master: m.name, Instance: moves[0].To}, what)
	c.ensureReport(m, outage.CauseFailback) // startManual would record the cause "manual", although no client requested this
	c.startManual(m, want)
}

// repairAddresses records which nodes are affected by an outdated address. If act is set and cluster-repair is on, it also sends
// the command that repairs a fault that has lasted 10 s. Shorter ones are normal while the cluster bus spreads a change.
//
// Rule: CL-62, CL-63.
func (c *Core) repairAddresses(rc *redisCluster, act bool) {
	if rc.View == nil {
		return
	}
	var first *instance // the first healthy node, which receives CLUSTER MEET and spreads the address
	rc.eachNode(func(i *instance) {
		n := rc.NodeAt(i.addr)
		if first == nil && i.isUpAndConnected() && n != nil && !n.Doubted {
			first = i
		}
	})
	rc.eachNode(func(i *instance) {
		at, command := rc.repairCommand(i, first)
		member := rc.Members.Writable(i.addr)
		member.RecordMisaddressed(command != nil, c.now.Mono)
		mayRepair := command != nil && act && rc.template.options.ClusterRepair
		// TryRepair also requires that the node has identified itself on this connection, or a reused IP could merge two clusters.
		if !mayRepair || !member.TryRepair(c.now.Mono, i.link.cmd.dialedAt) {
			return
		}
		c.logLine(event.LevelNotice, "Cluster '"+rc.name+"': "+strings.Join(command, " ")+" to "+c.replicaName(at.addr))
		command[0] = at.link.commandName("CLUSTER")
		c.sendNow(&at.link.cmd, pending{kind: sendFollowUp, inst: at}, command)
	})
}

// repairCommand returns the command that repairs an outdated address concerning i, and the node that must receive it.
// It returns nil for both if there is nothing to repair. first is a healthy node, or nil.
func (rc *redisCluster) repairCommand(i, first *instance) (to *instance, command []string) {
	n := rc.NodeAt(i.addr)
	if n == nil || !i.isUpAndConnected() {
		return nil, nil
	}
	in := &i.info
	switch of := rc.View.Node(n.Of); {
	// It replies here but other nodes suspect it, so they probably have its former address.
	case n.Doubted && first != nil && first != i:
		return first, n.MeetCommand(i.addr)
	// It still dials its master's former address. Naming the same master again makes it use the new one.
	case of != nil && in.Role == replication.Replica && !in.LinkUp && !i.reportsToFollow(of.Addr):
		if at := rc.instanceAt(of.Addr); at != nil && !at.sdown {
			return i, []string{"CLUSTER", "REPLICATE", n.Of}
		}
	}
	return nil, nil
}

// forgetOperation is an operator's request to forget a node, while the nodes' replies to CLUSTER FORGET are collected.
// It has its own deadline, so that the operator gets a reply even if a node sends none.
type forgetOperation struct {
	scheduleEntry
	of     *redisCluster
	id     ReqID
	node   string             // the ID to forget
	sentAt time.Duration      // when the commands were sent
	awaits map[*instance]bool // the nodes that have not replied
	result cluster.ForgetResult
}

// forgetTimeout is how long the reply to the operator waits for all nodes.
const forgetTimeout = 2 * time.Second

// forgetNode sends CLUSTER FORGET to all other reachable nodes concurrently, because any node that still lists the
// removed one would reintroduce it. The client gets its reply when theirs have arrived.
//
// Rule: CL-60.
func (c *Core) forgetNode(id ReqID, rc *redisCluster, node string, force bool) {
	if err := c.checkForgetNode(rc, node, force); err != nil {
		c.replyError(id, err.Error())
		return
	}
	f := &forgetOperation{of: rc, id: id, node: node, sentAt: c.now.Mono, awaits: map[*instance]bool{}}
	rc.eachNode(func(i *instance) {
		if n := rc.NodeAt(i.addr); i.isUpAndConnected() && n != nil && n.ID != node {
			f.awaits[i] = true
			c.sendNow(&i.link.cmd, pending{kind: sendClusterForget, inst: i}, []string{i.link.commandName("CLUSTER"), "FORGET", node})
		}
	})
	if len(f.awaits) == 0 {
		c.replyError(id, "ERR No cluster node is reachable")
		return
	}
	rc.pendingForget = f
	c.touch(f)
}

// checkForgetNode returns the error reply if a node must not be forgotten: it would rejoin, it still has slots or replicas,
// or the only record of a slot migration names it. force skips only the checks on nodes that this Sentinel cannot reach.
//
// Rule: CL-60.
func (c *Core) checkForgetNode(rc *redisCluster, node string, force bool) error {
	if rc.View == nil || rc.View.Node(node) == nil {
		return errors.New("ERR Unknown node " + cmdargs.Echo(node))
	}
	n := rc.View.Node(node)
	request := cluster.ForgetRequest{Node: n, Force: force, IsBusy: rc.pendingForget != nil, IsDown: map[string]bool{}}
	if at := rc.instanceAt(n.Addr); at != nil {
		// Another node may have its address by now.
		request.Responds = rc.NodeAt(n.Addr) == n && at.isUpAndConnected()
	}
	for _, other := range rc.View.Nodes {
		if at := rc.instanceAt(other.Addr); at != nil {
			request.IsDown[other.ID] = at.sdown
		}
	}
	rc.eachOpenSlot(func(_ *instance, open cluster.Migration, _ []string) { request.Open = append(request.Open, open) })
	return rc.View.CheckForget(&request)
}

// handleForgetReply records one node's reply to CLUSTER FORGET. The touch runs act, which replies to the operator once
// no node is awaited.
func (c *Core) handleForgetReply(i *instance, v resp.Value) {
	f := i.of.shard.of.pendingForget
	if f == nil || !f.awaits[i] {
		return
	}
	delete(f.awaits, i)
	if cluster.RefusesForget(v) {
		f.result.Refused(c.replicaName(i.addr), problems.Printable(v.Str))
	}
	c.touch(f)
}

func (f *forgetOperation) due(*Core) time.Duration { return f.sentAt + forgetTimeout }

// act replies to the client once all nodes have replied or the time is up. The node leaves this Sentinel's view only if
// all of them have forgotten it.
func (f *forgetOperation) act(c *Core) {
	if len(f.awaits) > 0 && c.now.Mono < f.due(c) {
		return
	}
	f.of.eachNode(func(i *instance) {
		if f.awaits[i] {
			f.result.TimedOut(c.replicaName(i.addr))
		}
	})
	f.of.pendingForget = nil
	c.unschedule(f)
	if err := f.result.Err(); err != nil {
		c.replyError(f.id, err.Error())
		return
	}
	f.of.Reports.Forget(f.node)
	f.of.View = f.of.Reports.View()
	c.reconcileShards(f.of)
	c.logLine(event.LevelNotice, "Cluster '"+f.of.name+"': node "+f.node+" removed with CLUSTER FORGET")
	c.reply(f.id, resp.OK)
}
