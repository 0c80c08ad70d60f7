package diagnose

import (
	"fmt"
	"strconv"
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/wire/syntax"
)

// ShardRef has what the advice needs to address a shard.
type ShardRef struct {
	Cluster string
	// Master is the node that is the master now, and NodeID is its ID or "".
	Master       Subject
	NodeID       string
	IsSupervised bool
}

// addReplicaCommand names the shard's master, because redis-cli otherwise chooses the one with the fewest replicas.
func (s *ShardRef) addReplicaCommand() string {
	if s.IsSupervised {
		return advice.Gosentinel("apply", s.Cluster)
	}
	words := []string{"redis-cli", "--cluster", "add-node", "NEW_HOST:PORT", s.Master.Address(), "--cluster-slave"}
	if s.NodeID != "" {
		words = append(words, "--cluster-master-id", s.NodeID)
	}
	return advice.Command(words...)
}

// Shard has the facts for the findings about one shard of a Redis Cluster.
//
// Rule: CL-82.
type Shard struct {
	ShardRef
	Subject Subject

	// DownFor is how long the master has been ODOWN, or 0 if it is not or a failover is in progress.
	DownFor, NodeTimeout time.Duration
	// Wait says why there is no failover. It is needed only if IsStuck.
	Wait string

	IsRefusing   bool // the master replies CLUSTERDOWN
	Interruption *Interruption

	Host                              string // or zone, of the master
	Replicas                          int
	HasReplicaUp, HasReplicaElsewhere bool
}

// Interruption is a slot migration whose other end a failover has replaced.
type Interruption struct {
	Slot int
	// IsSourceReplaced means that the target has reported it. Otherwise the slot must be reopened on Target,
	// the new master of the target's shard, for the node SourceID.
	IsSourceReplaced bool
	Target           Subject
	SourceID         string
}

// IsStuck reports whether the shard has lacked a master for longer than an election or a takeover needs.
func (s *Shard) IsStuck() bool { return s.DownFor > 3*s.NodeTimeout+15*time.Second }

// Find adds the findings that hold.
func (s *Shard) Find(l *List) {
	if s.IsStuck() {
		l.Add(CodeClusterStuck, s.Subject, "no master for %d s: %s", s.DownFor/time.Second, s.Wait).
			Advise("To force a takeover, run `SENTINEL FAILOVER %s`", syntax.RedisWord(s.Subject.Master))
	}
	switch i := s.Interruption; {
	case s.IsRefusing && i != nil:
		l.Add(CodeClusterDown, s.Subject, "master %s rejects queries with CLUSTERDOWN, because %s", s.Master.Address(), i.cause()).Advise("%s", i.repair(s.Cluster))
	case s.IsRefusing:
		l.Add(CodeClusterDown, s.Subject, "master %s rejects queries with CLUSTERDOWN", s.Master.Address()).
			Advise("Restore the missing masters or slots, and check the cluster bus")
	case i != nil:
		l.Add(CodeSlotsLost, s.Subject, "%s", i.cause()).Advise("%s", i.repair(s.Cluster))
	}
	if s.Replicas == 0 {
		l.Add(CodeNoReplica, s.Subject, "the shard has no replica, so its slots are unavailable if the master fails").Advise("Add one with %s", s.addReplicaCommand())
	}
	if s.HasReplicaUp && !s.HasReplicaElsewhere {
		l.Add(CodeNoReplica, s.Subject, "the master and all its replicas are on %s", s.Host).Advise("Add a replica on another host with %s", s.addReplicaCommand())
	}
}

func (i *Interruption) cause() string {
	end := "target"
	if i.IsSourceReplaced {
		end = "source"
	}
	return fmt.Sprintf("the migration of slot %d was interrupted by a failover of its %s", i.Slot, end)
}

func (i *Interruption) repair(clusterName string) string {
	finish := finishMigrationCommand(clusterName)
	if i.IsSourceReplaced {
		return "Run " + finish
	}
	return "Run " + nodeCommand(i.Target, "CLUSTER", "SETSLOT", strconv.Itoa(i.Slot), "IMPORTING", i.SourceID) + " and then " + finish
}
