package bestcopy

import (
	"time"

	"gosentinel/replication"
)

// youngProcess is the uptime below which a server that is seen for the first time counts as restarted.
const youngProcess = time.Minute

// Lifetime is what a Sentinel has observed of one server process: whether it has restarted, and whether its data can
// be trusted again. A restarted server may have lost data, so it stays unchecked until it is in sync or has been
// compared with the others. The zero value means that no process has been seen at the address.
//
// Rule: D-2.
type Lifetime struct {
	RunID        string
	Version      replication.Version
	StartedAt    time.Duration // by its uptime, so up to a second early
	SeenAt       time.Duration // its first INFO reply
	ServingSince time.Duration // since when it has served its data
	// Unchecked says that it started recently, and that its data has not been confirmed since.
	Unchecked  bool
	WasReplica bool // it has been a replica, so a master role comes from a promotion

	replID    string // in its previous INFO
	sawOutage bool   // it has responded while the master was ODOWN
}

// Sighting is an INFO reply of a server, with the state of its group at that time.
type Sighting struct {
	At      time.Duration
	Info    *replication.Info
	Text    string // from which Info was parsed
	History *History

	IsMaster    bool // the configuration names this server as the master, whatever role it reports
	HasSwitched bool // this Sentinel has seen the group change its master
	IsOutage    bool // the master is ODOWN, and not because of its data
}

// isAnnounced reports whether the server is the master that a Sentinel has announced after a failover.
func (s *Sighting) isAnnounced() bool { return s.IsMaster && s.HasSwitched }

// Next returns the lifetime of the process in s, which follows that of l at the same address.
func (l *Lifetime) Next(s *Sighting) Lifetime {
	startedAt := s.At - s.Info.Uptime
	return Lifetime{
		RunID: s.Info.RunID, Version: s.Info.Version, StartedAt: startedAt, SeenAt: s.At, ServingSince: startedAt,
		Unchecked: l.RunID != "" || s.mayHaveRestarted(),
	}
}

// mayHaveRestarted reports whether a process that this Sentinel sees for the first time must be treated as restarted.
// There is no earlier run ID in memory, so it uses the saved one or indirect signs.
func (s *Sighting) mayHaveRestarted() bool {
	in, saved := s.Info, s.History.RunID
	switch {
	case s.IsMaster && saved != "":
		return in.RunID != saved
	case in.Role == replication.Replica && in.LinkDown < 0:
		return true // it has had no link since it started
	case !s.IsMaster && in.Role == replication.Master && in.Empty:
		return true // it may have waited for any time since it started without its data
	case s.isAnnounced() && in.LooksPromoted():
		return false // a peer has just announced it
	}
	return in.Uptime > 0 && in.Uptime <= youngProcess
}

// Observe takes each INFO reply of the process, including the first.
func (l *Lifetime) Observe(s *Sighting) {
	in := s.Info
	if in.Loading {
		l.ServingSince = s.At
	}
	l.sawOutage = l.sawOutage || s.IsOutage
	// Only a promotion turns a process's replication ID into its second one. That shows a time as a
	// replica which was too short for this Sentinel to see.
	promoted := l.replID != "" && in.ReplID2 == l.replID
	if l.Unchecked && s.isAnnounced() && in.PromotedFromSnapshot(s.Text) {
		promoted = true
	}
	l.WasReplica = l.WasReplica || in.Role == replication.Replica || promoted
	l.replID = in.ReplID
	inSync := !s.IsMaster && in.Role == replication.Replica && in.LinkUp && s.History.Recent(in.ReplID)
	if inSync && s.History.Pending == 0 {
		l.Unchecked = false
	}
}

// StartedUnchecked reports whether the role and data in its latest INFO may come from its start options and files
// alone. A process that was a replica and is a master now has been promoted.
func (l *Lifetime) StartedUnchecked(in *replication.Info) bool {
	promoted := l.WasReplica && in.Role == replication.Master
	return l.Unchecked && !promoted
}

// Origin returns how the process came to be the master of the group with the history h.
func (l *Lifetime) Origin(in *replication.Info, h *History) Origin {
	switch {
	case l.StartedUnchecked(in):
		return Restart
	case !l.WasReplica && in.RunID == h.RunID:
		return SameProcess
	}
	return Promotion
}

// WaitedFor reports whether a replica, whose latest INFO is in, was already waiting for the master before that
// restarted. In a restore, an operator starts the master first.
//
// Rule: D-9.
func (l *Lifetime) WaitedFor(master *Lifetime, in *replication.Info) bool {
	// A detached replica shows an outage that a peer has seen.
	if !l.sawOutage && !in.Detached() {
		return false
	}
	const uptimeResolution = time.Second
	return l.StartedAt+uptimeResolution <= master.StartedAt
}

// Observe remembers the most recent offset of the master's data, which the server that reported it forgets if it
// restarts. acceptedID is the replication ID of that data, and isMaster says that in is the working master's INFO.
func (p *Progress) Observe(in *replication.Info, acceptedID string, isMaster bool, now time.Duration) {
	reported, known := ProgressOf(in, now)
	if !known || in.ReplID != acceptedID {
		return
	}
	// Only the master's own offset can be lower than an earlier one, after an accepted restart.
	if isMaster || reported.Offset >= p.Offset {
		*p = reported
	}
}
