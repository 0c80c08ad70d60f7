package liveness

import (
	"cmp"
	"time"

	"gosentinel/quorum"
)

// Pings are the ping clocks of one link. Call Restart before use.
type Pings struct {
	IsPending      bool          // a PING has had no valid reply yet
	PendingSince   time.Duration // when the oldest such PING was sent
	LastSent       time.Duration // quorum.DistantPast makes a PING due immediately
	LastOK         time.Duration // the last valid reply, or Restart
	LastReply      time.Duration // the last reply of any kind, or Restart
	LastValidReply time.Duration // like LastOK, but Restart leaves it; 0 = no valid reply yet
	Offset         time.Duration // how much earlier than its period the next PING is sent

	pendingStall time.Duration // the total stall time at PendingSince
	okStall      time.Duration // the total stall time at LastOK
}

// Restart resets the clocks to those of a new link. A PING is due immediately and already counts as pending, so an
// instance that never connects becomes SDOWN after down-after.
//
// Rule: behaviour.md 3.1.
func (p *Pings) Restart(now, stalled time.Duration) {
	p.BeginSilence(now, stalled)
	p.LastOK, p.okStall, p.LastReply = now, stalled, now
	p.LastSent = quorum.DistantPast
}

// BeginSilence counts the silence from now, as if the oldest pending PING had just been sent.
func (p *Pings) BeginSilence(now, stalled time.Duration) {
	p.IsPending, p.PendingSince, p.pendingStall = true, now, stalled
}

// RecordSent records a PING.
func (p *Pings) RecordSent(now, stalled time.Duration) {
	// The first PING of a connection is not periodic, so it leaves the offset for the next one.
	if p.LastSent != quorum.DistantPast {
		p.Offset = 0
	}
	p.LastSent = now
	// Silence counts from the oldest pending PING, so that repeating it does not postpone SDOWN (W-2).
	if !p.IsPending {
		p.BeginSilence(now, stalled)
	}
}

// RecordValidReply ends the silence.
func (p *Pings) RecordValidReply(now, stalled time.Duration) {
	p.IsPending = false
	p.LastOK, p.okStall, p.LastValidReply = now, stalled, now
}

// NeverReplied reports whether there has been no valid reply. LastOK is then the time at which monitoring began, and
// must not be presented as that of a reply.
func (p *Pings) NeverReplied() bool { return p.LastValidReply == 0 }

// Link has the other facts on which a silence depends.
type Link struct {
	IsClosed      bool // it has no command connection
	HasLocalError bool // a local error prevented the last connection attempt
	IsDown        bool // one of its users is SDOWN
}

// SilentSince returns when the instance became unresponsive, or quorum.DistantFuture if it has not. That is the time of
// the oldest pending PING or, if there is none and the link is closed, of the last valid reply. Stalls are deducted,
// and the clock restarts at resetAt, the end of the last stall that caused TILT.
//
// Rule: B-310, R-18.
func (p *Pings) SilentSince(l Link, stalled, resetAt time.Duration) time.Duration {
	isResponsive := !p.IsPending && !l.IsClosed
	isLocalFault := l.HasLocalError && !l.IsDown // a local error neither starts nor ends SDOWN
	if isResponsive || isLocalFault {
		return quorum.DistantFuture
	}
	since, stall := p.LastOK, p.okStall
	if p.IsPending {
		since, stall = p.PendingSince, p.pendingStall
	}
	since += stalled - stall
	if l.IsDown {
		return since // a local stall must not end SDOWN
	}
	return max(since, resetAt)
}

// Symptoms are the facts from which a status report calls an instance unresponsive.
type Symptoms struct {
	HasFailedDial bool          // a connection attempt suggests that it is not running or not reachable
	SilentSince   time.Duration // see Pings.SilentSince
	ErrorReplyAt  time.Duration // the latest error reply that kept it from counting as up; 0 = none
	RTT           time.Duration
	PingPeriod    time.Duration
}

// UnresponsiveFor returns the time since the last reply, or 0 unless a connection attempt has failed or a PING is
// overdue.
//
// Rule: O-31a.
func (p *Pings) UnresponsiveFor(now time.Duration, s Symptoms) time.Duration {
	// A new connection with TLS needs up to four round trips for its first reply.
	allowed := time.Second + 4*s.RTT
	if p.NeverReplied() {
		allowed = 3 * time.Second // the round-trip time is unknown
	}
	// An error reply leaves the PING pending, and the next PING follows a period later.
	pendingSince := max(s.SilentSince, s.ErrorReplyAt+s.PingPeriod)
	isOverdue := p.IsPending && pendingSince < now-allowed
	if !s.HasFailedDial && !isOverdue {
		return 0
	}
	return max(time.Millisecond, now-max(cmp.Or(p.LastValidReply, p.LastOK), s.ErrorReplyAt))
}
