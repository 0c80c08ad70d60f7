package quorum

import "time"

// Times in a Candidacy and a Schedule are readings of one monotonic clock. These two lie before and
// after every reading, and a timeout can be added to them without overflow.
const (
	DistantPast   time.Duration = -1 << 60
	DistantFuture time.Duration = 1 << 60
)

// redisSentinelFailover is how long a Redis Sentinel may need for an election and its promotion. It
// does not renew its vote requests, so its lock ends earlier than that.
const redisSentinelFailover = 10 * time.Second

// Purpose is what an election would be for.
type Purpose uint8

// The purposes of an election.
const (
	// NoElection means that none is needed.
	NoElection Purpose = iota
	// ReplaceMaster is a failover, or the settlement of a dispute or of a handover.
	ReplaceMaster
	// KeepMaster confirms a working master in a new epoch, or changes its synchronous record.
	KeepMaster
)

// Prospect is what an election could achieve, by this Sentinel's view of the servers.
type Prospect uint8

// The prospects of an election.
const (
	// CanSucceed means that a server can be promoted or kept.
	CanSucceed Prospect = iota
	// NoReplica means that none can, but a peer may see one. Redis Sentinel tries anyway, so this one does too.
	NoReplica
	// AwaitsBestCopy means that a missing server may have better data (D-8).
	AwaitsBestCopy
	// AwaitsMembers means that too few synchronous members respond (SY-5).
	AwaitsMembers
)

// Candidacy is everything that decides when one Sentinel may start an election for one master.
// A time that does not apply is DistantPast.
//
// Invariant: no time is derived from the current time. A schedule therefore changes only when a fact
// does, and computing it again never postpones the start.
type Candidacy struct {
	Purpose Purpose
	// Since is when the election became necessary. Sentinels see that at about the same time, which
	// is what keeps their slots apart.
	Since  time.Duration
	Timing Timing

	// Tilt, DiskStalled and EpochsExhausted each rule out an election: its timeouts could not be
	// trusted, its vote could not be saved, or it would have no new epoch.
	Tilt, DiskStalled, EpochsExhausted bool
	// PolicyUntil is the end of maintenance, of a failover limit, or of a similar setting's delay.
	PolicyUntil time.Duration
	// SuspendedUntil is when votes that a restart may have lost can no longer matter (E-45).
	SuspendedUntil time.Duration
	// DiscoveryUntil is when the peers count as known. Before that, a majority of the known ones may
	// not be a majority (E-18).
	DiscoveryUntil time.Duration

	// LeasedUntil is the end of the last lease. This Sentinel's own vote does not count before it (P-23).
	LeasedUntil time.Duration
	// VotesQueued says that a peer's request is waiting for that time too. It came first.
	VotesQueued bool

	// VotedAt is the time of this Sentinel's last vote.
	VotedAt time.Duration
	// VoteOpen says that its candidate is known, and has not announced a configuration.
	VoteOpen bool
	// LockedUntil is when that candidate stops counting as active (E-11).
	//
	// Invariant: it is DistantPast unless the last vote is unfinished and not for this Sentinel.
	LockedUntil time.Duration
	// VotedForRedisSentinel says that the candidate is not a gosentinel. Invariant: it implies VoteOpen.
	VotedForRedisSentinel bool
	// WithheldAt is when this Sentinel last refused a peer's request that it would have granted without its lock.
	WithheldAt time.Duration

	// Attempts counts this Sentinel's attempts in this outage. Without proxies the first is always made,
	// because peers that look down may only be slow.
	Attempts int
	// LastAttempt is the start of the latest attempt, even one of an earlier outage.
	LastAttempt time.Duration
	// Hurried counts the consecutive attempts for which Hurried was true.
	Hurried int
	// InMinority says that too few Sentinels are up to win.
	InMinority bool
	// HasProxies says that an unfinished vote would stop writes, because it ends this Sentinel's leases.
	HasProxies bool
	// PauseUntil is the end of the backoff after the latest attempt.
	PauseUntil time.Duration
	// PauseAfterFailure says that the attempt failed or timed out, rather than losing to a rival.
	PauseAfterFailure bool

	Prospect Prospect
	// ProspectSince is when Prospect last became, or stopped being, CanSucceed.
	ProspectSince time.Duration
	// BestCopyDeadline is when AwaitsBestCopy is expected to end.
	BestCopyDeadline time.Duration
	// RedisSentinelLead is the time in which a connected Redis Sentinel would request votes, or 0 if
	// there is none. After voting in a futile election, it would wait for two failover timeouts.
	RedisSentinelLead time.Duration

	// Rank counts the peers that go first (E-12). Invariant: Rank <= the number of known peers.
	Rank int
	// Voters counts the known Sentinels, including this one.
	Voters   int
	SlowDisk bool
	// Slot is the time between two ranks.
	Slot time.Duration
	// PeersAudible is since when requests from all the peers that go first can arrive. It is
	// DistantFuture while one of them may be queued behind a reply that waits for the disk.
	PeersAudible time.Duration
	// PeersBusy says that the election needs the vote of a peer that has yet to reply to
	// MaxUnansweredElections others (E-19).
	PeersBusy bool
}

// HoldName identifies a Hold. The names are stable, because explanations use them as codes.
type HoldName string

// The holds. docs/spec/election.md describes each one.
const (
	HoldTilt          HoldName = "tilt"
	HoldDisk          HoldName = "disk"
	HoldEpochs        HoldName = "epochs"
	HoldPolicy        HoldName = "held"
	HoldBestCopy      HoldName = "best_copy"
	HoldMembers       HoldName = "members"
	HoldLock          HoldName = "bind"
	HoldNoReplica     HoldName = "hopeless"
	HoldRedisSentinel HoldName = "redis_sentinel"
	HoldGap           HoldName = "gap"
	HoldMinority      HoldName = "minority"
	HoldSuspended     HoldName = "suspended"
	HoldPause         HoldName = "pause"
	HoldDiscovery     HoldName = "discovery"
	HoldLeases        HoldName = "leases"
	HoldPeerRequest   HoldName = "peer_request"
	HoldPeersBusy     HoldName = "peers_busy"
	HoldWithheld      HoldName = "withheld"
)

// Hold is a reason not to start, or not to win, before a time.
type Hold struct {
	Name HoldName
	// Until may have passed, and is DistantFuture if only an event ends the hold.
	Until time.Duration
}

// Schedule says when an election starts, and why not earlier.
type Schedule struct {
	// Start is DistantFuture if no start is in sight.
	//
	// Invariant: no hold ends after Start, except HoldLeases, which may delay only the own vote.
	Start time.Duration
	Holds []Hold
	// Penalty is the number of slots that this Sentinel waits beyond its rank (E-14).
	Penalty int
}

// hold postpones the start until a time.
func (s *Schedule) hold(name HoldName, applies bool, until time.Duration) {
	if applies && until > DistantPast {
		s.Holds = append(s.Holds, Hold{name, until})
		s.Start = max(s.Start, until)
	}
}

// Schedule returns when the election starts: after the last hold, plus one slot per rank.
//
// Rule: E-10, E-14, E-16, P-28.
func (c *Candidacy) Schedule() Schedule {
	if c.Purpose == NoElection {
		return Schedule{Start: DistantFuture}
	}
	replaces := c.Purpose == ReplaceMaster
	s := Schedule{Start: c.earliest(), Penalty: c.penalty()}
	s.hold(HoldTilt, c.Tilt, DistantFuture)
	s.hold(HoldDisk, c.DiskStalled, DistantFuture)
	s.hold(HoldEpochs, c.EpochsExhausted, DistantFuture)
	s.hold(HoldPolicy, replaces, c.PolicyUntil)
	s.hold(HoldBestCopy, c.Prospect == AwaitsBestCopy, c.BestCopyDeadline)
	s.hold(HoldMembers, c.Prospect == AwaitsMembers, DistantFuture)
	s.hold(HoldLock, true, c.lockEnd())
	// That peer repeats its request, and one repetition may be late. Starting first would end its election,
	// and three Sentinels that need all their votes could do that to each other indefinitely.
	s.hold(HoldWithheld, c.WithheldAt > c.VotedAt, c.WithheldAt+2*c.Timing.Renew())
	if c.Prospect == NoReplica {
		s.hold(HoldNoReplica, c.VoteOpen, c.VotedAt+c.Timing.AttemptPause())
		s.hold(HoldRedisSentinel, c.RedisSentinelLead > 0, c.permitted()+c.RedisSentinelLead)
	}
	s.hold(HoldGap, true, c.LastAttempt+LeastGap(c.Hurried))
	// Half of an even number can grant enough leases, but could never finish a vote and grant them again.
	s.hold(HoldMinority, replaces && c.InMinority && c.HasProxies, DistantFuture)
	s.hold(HoldMinority, replaces && c.InMinority && !c.HasProxies && c.Attempts > 0, c.LastAttempt+c.Timing.AttemptGap())
	s.hold(HoldSuspended, true, c.SuspendedUntil)
	// Keeping the master needs no replica, so a failure to promote one does not delay it.
	s.hold(HoldPause, replaces || !c.PauseAfterFailure, c.PauseUntil)
	s.hold(HoldDiscovery, true, c.DiscoveryUntil)
	s.hold(HoldPeersBusy, c.PeersBusy, DistantFuture)
	s.Holds = append(s.Holds, Hold{HoldLeases, c.LeasedUntil})
	// A request that may be on its way delays the start for no longer than its lock could.
	s.hold(HoldPeerRequest, replaces && c.PeersAudible > s.Start, min(c.PeersAudible, s.Start+c.Timing.Limit()))
	s.Start = min(s.Start+time.Duration(c.Rank+s.Penalty)*c.Slot, DistantFuture)
	if c.Prospect == AwaitsBestCopy {
		s.Start = DistantFuture // the servers must be compared again at the deadline
	}
	return s
}

// permitted is when a failover became necessary and neither a setting nor a peer's request preceded it.
func (c *Candidacy) permitted() time.Duration {
	if c.VotesQueued {
		return max(c.Since, c.PolicyUntil, c.LeasedUntil)
	}
	return max(c.Since, c.PolicyUntil)
}

// earliest is the time from which slots count if nothing else holds the election.
func (c *Candidacy) earliest() time.Duration {
	switch {
	case c.Purpose == KeepMaster:
		return max(c.Since, c.VotedAt)
	case c.Prospect == CanSucceed:
		return max(c.permitted(), c.ProspectSince)
	}
	return c.permitted()
}

func (c *Candidacy) lockEnd() time.Duration {
	if c.Purpose == KeepMaster && c.VotedForRedisSentinel {
		return max(c.LockedUntil, c.VotedAt+redisSentinelFailover)
	}
	return c.LockedUntil
}

func (c *Candidacy) penalty() int {
	if c.Purpose == KeepMaster {
		return 1 // a peer that wants to replace the master goes first
	}
	slots := 0
	if c.Prospect != CanSucceed {
		slots += c.Voters
	}
	if c.SlowDisk {
		slots++
	}
	return slots
}
