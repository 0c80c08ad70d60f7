package syncrep

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/replication"
)

// A replica that has rejected a replicated command confirms no writes until it has taken a full sync.
// Usually its own configuration is the cause, and only an operator can correct that. But the master
// can also send a command that every replica rejects, which stops the group. The Sentinels then
// force those full syncs. Each one is called a repair.
//
// Rule: SY-29.

const (
	// firstRepairPause is the time between the first two repairs of a replica. It doubles each time,
	// because every repair forks the master, and the cause may persist.
	firstRepairPause = 10 * time.Second
	// maxRepairPause is how long a group can stay stopped after the cause has been removed.
	maxRepairPause = 5 * time.Minute
	// repairMemory is how long a repair counts. It must exceed maxRepairPause, or the pause would reset itself.
	repairMemory = 2 * maxRepairPause
)

// IsStoppedByRejections reports whether a member has rejected commands, and too few other replicas can replace it.
func (r *Record) IsStoppedByRejections(servers []Server) bool {
	isRejectingMember := func(s Server) bool { return s.Rejecting && r.MemberAt(s.Addr) > 0 }
	return r.hasRepairSource(servers) && r.lacksCleanReplicas(servers) && slices.ContainsFunc(servers, isRejectingMember)
}

// NextRepair returns the index of the replica that should take a full sync from the master servers[0], or -1.
func (r *Record) NextRepair(servers []Server) int {
	if !r.hasRepairSource(servers) {
		return -1
	}
	master := servers[0].Info
	// The other replicas keep their copies until this one has a complete copy again.
	if slices.ContainsFunc(servers[1:], func(s Server) bool { return s.mayBeReplacingData(master) }) {
		return -1
	}
	// A misconfigured replica exits when it cannot load the snapshot, and the next one would too.
	isLostMember := func(s Server) bool {
		return s.Incomplete && r.MemberAt(s.Addr) > 0 && (s.Info == nil || !s.Info.LinkUp)
	}
	if slices.ContainsFunc(servers[1:], isLostMember) {
		return -1
	}
	isUrgent := r.lacksCleanReplicas(servers)
	next := -1
	for k := 1; k < len(servers); k++ {
		s := &servers[k]
		// A replica that flushes early would have no data if the master failed during the transfer.
		if !s.Rejecting || !s.canBeMember(master) || s.FlushesEarly {
			continue
		}
		// A replica that has rejected commands alone is misconfigured, which a full sync does not correct.
		if !s.StoppedGroup {
			continue
		}
		// A group that serves again gets its spare replicas back, once they have left it.
		if !isUrgent && r.HasProcess(s.Info.RunID) {
			continue
		}
		if next < 0 || repairsBefore(s, &servers[next]) {
			next = k
		}
	}
	return next
}

// hasRepairSource reports whether servers[0] has every acknowledged write. The record's master
// has them for as long as it is the same process in the same role. Its replication ID may differ from
// the record's, because a promoted server without a backlog takes a new one. Only replicas that already
// have its current ID are repaired.
func (r *Record) hasRepairSource(servers []Server) bool {
	master := &servers[0]
	return r.Intact(master) && !master.Discarded
}

func (r *Record) lacksCleanReplicas(servers []Server) bool {
	clean := 0
	for _, s := range servers[1:] {
		if !s.Rejecting && s.canBeMember(servers[0].Info) {
			clean++
		}
	}
	return clean < r.Replicas
}

func (s *Server) canBeMember(master *replication.Info) bool {
	return s.follows(master) && s.Info.Priority != 0 && !s.Excluded && s.Version.CanFollow(master.Version)
}

// mayBeReplacingData reports whether a replica may be between the start of a full sync and the end
// of the rewrite that follows it.
func (s *Server) mayBeReplacingData(master *replication.Info) bool {
	if s.Info == nil {
		// Another Sentinel may reach it, and may have started its repair.
		return s.Rejecting && slices.ContainsFunc(master.Replicas, Member{Addr: s.Addr}.is)
	}
	if s.Excluded || s.Info.Priority == 0 {
		return false // the group does not rely on its copy
	}
	// A repair first gives the replica a replication ID of its own.
	awaitsSnapshot := s.Rejecting && s.Info.ReplID != master.ReplID
	return awaitsSnapshot || s.Info.Syncing || s.Info.Loading || s.StaleFile
}

// repairsBefore is an order that all Sentinels share. The replica with more rejections is more likely to be misconfigured.
// Failed module commands do not count, because a stream of them would change the order with each poll.
func repairsBefore(a, b *Server) bool {
	rejections := func(s *Server) int64 { return max(0, s.Info.RejectedCommands-s.ModuleFailures) }
	return cmp.Or(cmp.Compare(rejections(a), rejections(b)), cmp.Compare(a.Info.RunID, b.Info.RunID)) < 0
}

// LeadsRepair reports whether the sender of n is the Sentinel that starts the repair which n names.
// peers are the recent notices of the others, and need is the number of Sentinels for an election.
//
// A Sentinel names one replica at a time, so two replicas cannot both have a majority. A single
// Sentinel with an outdated view cannot disturb a group that is serving either.
func (n *Notice) LeadsRepair(peers []Notice, need int) bool {
	if n.Repair == "" {
		return false
	}
	agreeing := 1
	for _, peer := range peers {
		if peer.Repair != n.Repair || !peer.Confirms(&n.Record) {
			continue
		}
		if peer.RunID < n.RunID {
			return false
		}
		agreeing++
	}
	return agreeing >= need
}

// RepairBackoff spaces the repairs of one replica process. The zero value permits one immediately.
type RepairBackoff struct {
	startedAt, pause time.Duration
}

// Permits reports whether the pause after the latest repair has ended.
func (b *RepairBackoff) Permits(now time.Duration) bool { return now >= b.startedAt+b.pause }

// Start notes a repair, and returns the pause that follows it.
func (b *RepairBackoff) Start(now time.Duration) time.Duration {
	if now >= b.startedAt+repairMemory {
		b.pause = 0
	}
	b.startedAt, b.pause = now, min(max(2*b.pause, firstRepairPause), maxRepairPause)
	return b.pause
}

// repairDelay is how long a Sentinel must have led a repair before it starts it. A peer with a lower
// run ID needs one INFO period to select the same replica, and one more second to report that in a notice.
const repairDelay = 3 * time.Second

// RepairPlan is a Sentinel's part in the next repair. The zero value has selected no replica.
//
// Rule: SY-29.
type RepairPlan struct {
	RunID   string        // the selected replica
	startAt time.Duration // when this Sentinel starts the repair; 0 = it does not lead it
}

// Select selects a replica. Selecting another one restarts the delay.
func (p *RepairPlan) Select(runID string) {
	if p.RunID != runID {
		*p = RepairPlan{RunID: runID}
	}
}

// Advance records whether this Sentinel leads the repair, and reports whether it has done so for repairDelay.
func (p *RepairPlan) Advance(leads bool, now time.Duration) (isDue bool) {
	if !leads {
		p.startAt = 0
		return false
	}
	if p.startAt == 0 {
		p.startAt = now + repairDelay
	}
	return now >= p.startAt
}
