package membership

import (
	"slices"
	"time"
)

// A Redis Cluster node restarts in the role that its nodes.conf has, and replicas copy whatever server has
// their master's address. This file decides when a node may start without erasing a better copy.

// Standing is what one Sentinel knows about a stopped node's shard.
type Standing string

// The standings in a reply to SENTINEL REGISTER.
const (
	// Unmonitored means that the Sentinel does not know the shard. It is the meaning of an error reply.
	Unmonitored Standing = "unmonitored"
	// Replaced means that another node is the master, and is running.
	Replaced Standing = "replaced"
	// Secondary means that another node was the master, and is not known to be running.
	Secondary Standing = "secondary"
	// Overtaken means that this node was the master, and a replica may have kept running and can take over.
	Overtaken Standing = "overtaken"
	// Named means that this node was the master, and no replica is going to take over.
	Named Standing = "named"
)

// maxTakeoverWait covers an election by the cluster with the default cluster-node-timeout of 15 s. After it,
// a failover is unlikely to come. The Sentinels still replace a master that returns with less data.
const maxTakeoverWait = 30 * time.Second

// StartingNode is a cluster node whose server has not been started yet.
type StartingNode struct {
	// HasTable says that its nodes.conf is usable. HasData is false only if a data file is known to be lost or shortened.
	HasTable, HasData bool
	// IsForming says that the cluster has never served.
	IsForming bool
	// IsRecreated says that no host has the shard's table, and that the operator has accepted the loss of its data.
	IsRecreated bool
	// HasOlderEpoch says that its table's epoch is below the one that its host has recorded at the shard's recreation.
	HasOlderEpoch bool
	// Known has the node IDs in its table. It is nil if the node has neither slots nor a master.
	Known   []string
	Waited  time.Duration
	Reports []Report
}

// NodeStep is what a supervisor does next with a node that it has not started.
type NodeStep uint8

// The results of StartingNode.Next.
const (
	StartNode NodeStep = iota
	// StartEmpty means that its files must be set aside. A node without a table would claim the slots of its keys.
	StartEmpty
	AwaitSentinels
	AwaitTakeover
	// AwaitOtherMaster means that it has lost files, and a replica might copy that loss.
	AwaitOtherMaster
	// AwaitNewerFiles means that its files predate the shard's recreation, and that the new master does not run.
	AwaitNewerFiles
)

// count is the number of Sentinels that give one of the standings.
func (n StartingNode) count(standings ...Standing) int {
	var ids []string // one Sentinel can have several addresses
	for _, r := range n.Reports {
		if slices.Contains(standings, r.Standing) && (r.SentinelID == "" || !slices.Contains(ids, r.SentinelID)) {
			ids = append(ids, r.SentinelID)
		}
	}
	return len(ids)
}

func (n StartingNode) majority() int {
	if groupSize(n.Reports) == 0 {
		return len(n.Reports)/2 + 1 // no Sentinel has said how many there are
	}
	return Majority(n.Reports)
}

// IsReplaced reports whether another node is the running master, so that this one starts as its replica.
func (n StartingNode) IsReplaced() bool { return n.count(Replaced) >= n.majority() }

// predatesShard reports whether the node's table lacks its shard's master, as on a disk that returns after the
// shard was recreated. A Sentinel that has just started names no master, and must not prevent that result.
//
// Rule: M-105.
func (n StartingNode) predatesShard() bool {
	lead := 0
	for _, r := range n.Reports {
		if slices.Contains(n.Known, r.MasterID) {
			lead--
		} else if r.MasterID != "" {
			lead++
		}
	}
	return n.Known != nil && lead > 0
}

// Next decides whether the node may start.
//
// Rule: M-102.
func (n StartingNode) Next() NodeStep {
	isReplaced := n.IsReplaced()
	switch {
	case (isReplaced || n.IsRecreated) && !n.HasTable, isReplaced && n.predatesShard():
		return StartEmpty
	case n.predatesShard():
		return AwaitNewerFiles
	case isReplaced:
		return StartNode
	case n.HasOlderEpoch && n.Known != nil:
		return AwaitNewerFiles // after a restart of all hosts, no Sentinel knows the master
	case n.count(Unmonitored, Replaced, Secondary, Overtaken, Named) < n.majority():
		return AwaitSentinels
	case n.IsForming && n.count(Overtaken) == 0:
		return StartNode
	case !n.HasTable || !n.HasData:
		return AwaitOtherMaster
	case n.count(Overtaken) > 0 && n.Waited < maxTakeoverWait:
		return AwaitTakeover
	}
	return StartNode
}
