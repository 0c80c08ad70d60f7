package diagnose

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/lostwrites"
	"gosentinel/replication"
)

// This file describes a promotion or a restart that may have lost more than the usual replication lag.
//
// Rule: D-8, D-17.

// LinkAgeMargin covers the error in the age of a replication link, which servers report in seconds.
const LinkAgeMargin = 2 * time.Second

// Survivor is a replica whose master is missing.
type Survivor struct {
	// IsOutdated says that it has never synced, or that its link has been down too long for an automatic promotion.
	IsOutdated bool
	IsLinkDown bool
	// Missed is for how long it is known to have received nothing while its master still replied.
	Missed      time.Duration
	IsInCluster bool
	HelloPeriod time.Duration
}

// IsAtRisk reports whether a promotion of the replica would lose more than the usual lag.
func (r Survivor) IsAtRisk() bool { return r.IsOutdated || r.lostLinkEarly() || r.wasStarved() }

func (r Survivor) lostLinkEarly() bool { return r.IsLinkDown && r.Missed > LinkAgeMargin }

// wasStarved relies on hellos, which even an idle master passes on outside a cluster.
func (r Survivor) wasStarved() bool { return !r.IsInCluster && r.Missed > r.HelloPeriod+LinkAgeMargin }

// Risk says what a promotion of the replica would lose, or returns "".
func (r Survivor) Risk() string {
	switch {
	case r.IsOutdated:
		return "the master was missing, and this server was not known to have its data"
	case r.lostLinkEarly():
		return fmt.Sprintf("its replication link had failed about %d s before the master", r.Missed/time.Second)
	case r.wasStarved():
		return fmt.Sprintf("it had received nothing for about %d s before the master failed", r.Missed/time.Second)
	}
	return ""
}

// WriteLoss is a change of the master process that may have lost writes.
type WriteLoss struct {
	Former, Successor replication.Addr
	ShowsHostNames    bool
	IsRestart         bool // otherwise it is a promotion
	// HasJournal says that the former master's supervisor keeps a journal of its writes by default.
	HasJournal bool
	Evidence   string
}

// Record returns the record that the Sentinels save and share. at is its Unix time in milliseconds.
func (l WriteLoss) Record(at int64) lostwrites.Record {
	event := "promotion"
	if l.IsRestart {
		event = "restart"
	}
	successor := replication.Join(l.Successor.Shown(l.ShowsHostNames), l.Successor.Port)
	r := lostwrites.Record{At: at, Text: fmt.Sprintf("the %s of %s may have lost writes: %s", event, successor, l.Evidence)}
	switch formerHost := l.Former.Shown(l.ShowsHostNames); {
	case l.Former.Same(l.Successor):
	case l.HasJournal:
		r.Text += ". The journal on " + formerHost + " has the former master's writes, unless it is turned off"
	default:
		r.CopyFrom = replication.Join(formerHost, l.Former.Port)
	}
	return r
}

func (s *Snapshot) findLostWrites(found *List) {
	record := s.LostWrites
	if !record.IsShown(s.WallMS) {
		return
	}
	// The advice ends when that server has started, because its full sync follows within seconds.
	stillHasWrites := slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Address() == record.CopyFrom && !r.HasReported })
	server, firstStep := s.Master.Address(), ""
	if stillHasWrites {
		server, firstStep = record.CopyFrom, "Copy the data files of the former master "+record.CopyFrom+" before it starts, because a full sync replaces them. "
	}
	found.Add(CodeLostWrites, s.Master.Subject, "%s", record.Text).
		About(server).Advise("%sWhen you have checked the data, run %s", firstStep, advice.Gosentinel("ack", s.Master.Name))
}
