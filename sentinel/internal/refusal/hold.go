package refusal

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/status"
)

// This file has the reasons to postpone an automatic failover of a master that is down.

// Maintenance means that an operator has suspended automatic failovers.
//
// Rule: G-81, B-443.
type Maintenance struct {
	Left        time.Duration
	IsEffective bool
	Outside     int // voters that have not acknowledged it
	Voters      int
}

func (r Maintenance) String() string {
	text := fmt.Sprintf("in maintenance for another %d s", r.Left/time.Second)
	if !r.IsEffective {
		text += fmt.Sprintf(" (not effective: %d of %d Sentinels have not acknowledged it and can fail over)", r.Outside, r.Voters)
	}
	return text
}

// FailoverLimit means that the master has had as many failovers as failover-limit allows.
//
// Rule: G-83.
type FailoverLimit struct {
	Master string
	Most   int
	Within time.Duration
}

func (r FailoverLimit) String() string {
	return fmt.Sprintf("failover-limit reached (%s within %d s); run `SENTINEL ACK %s` to resume",
		plural.Count(r.Most, "failover"), r.Within/time.Second, syntax.RedisWord(r.Master))
}

// Streaming means that the replicas still receive data from the master.
//
// Rule: G-47.
type Streaming struct {
	Replicas int
	Left     time.Duration
}

func (r Streaming) String() string {
	return fmt.Sprintf("the master is still streaming to %s (waiting up to %d s more)", plural.Count(r.Replicas, "replica"), r.Left/time.Second)
}

// Retrying means that a network outage may have ended, so the master gets another connection attempt.
//
// Rule: E-49.
type Retrying struct{ Left time.Duration }

func (r Retrying) String() string {
	return "a replica or Sentinel has reconnected, so this Sentinel retries the master (waiting up to " + status.Lasting(r.Left) + " more)"
}

// ShardWithoutReplica means that a cluster has no candidate to elect.
type ShardWithoutReplica struct{}

func (ShardWithoutReplica) String() string { return "no replica of this shard is up" }
