package clientpause

import (
	"fmt"
	"time"

	"gosentinel/quorum"
)

const (
	// publishTimeout is when a PUBLISH is overdue. With the grace time after the probe, it leaves more than half of a
	// failover's preparation time for a new connection.
	publishTimeout = 150 * time.Millisecond
	// unprobedTimeout replaces it without a Pub/Sub connection, where the new command connection is the probe.
	unprobedTimeout = 2 * time.Second
	// helloSuspension is how long a paused server gets no hello. Not every server reports a pause, so the
	// next hello is the only test for its end, and each failed test costs a connection.
	helloSuspension = 10 * time.Second
)

// Conn identifies a connection. 0 is none.
type Conn uint64

// Publish describes the PUBLISH that a server must reply to next, and the link to that server.
type Publish struct {
	Tag    uint64
	SentAt time.Duration

	HasPubSub  bool // the link has a Pub/Sub connection, which may be closed
	PubSub     Conn
	IsPubSubUp bool
	DownAfter  time.Duration
	RTT        time.Duration
}

// check follows one overdue PUBLISH. The zero value is none.
type check struct {
	publish     uint64        // the tag of the PUBLISH for which a probe was sent
	probedOn    Conn          // the connection on which its reply is outstanding
	respondedAt time.Duration // when the server replied to the probe; 0 = it has not
	postponedAt time.Duration // when a probe last had to wait for the disk
}

// Watch is the state of one link. The zero value is ready to use.
type Watch struct {
	check
	hellosResumeAt time.Duration
	pausedSince    time.Duration // when PUBLISH was first blocked since its last reply; 0 = not blocked
}

// Due returns when p needs its next step, which is the probe or the replacement of the command connection, or
// quorum.DistantFuture.
func (w *Watch) Due(p Publish) time.Duration {
	waitingSince := max(p.SentAt, w.postponedAt)
	if !p.HasPubSub {
		return waitingSince + min(unprobedTimeout, p.DownAfter/4) + p.RTT
	}
	if !p.IsPubSubUp {
		return quorum.DistantFuture
	}
	// The whole check takes at most a third of down-after, so a pause causes no SDOWN.
	timeout := min(publishTimeout, p.DownAfter/4)
	if !w.HasProbed(p) {
		return waitingSince + timeout + p.RTT
	}
	if w.respondedAt == 0 {
		return quorum.DistantFuture
	}
	// A server that has stalled replies on both connections, in either order.
	grace := timeout / 3
	return w.respondedAt + grace
}

// HasProbed reports whether a probe for p has had a reply, or can still get one.
func (w *Watch) HasProbed(p Publish) bool {
	isLost := w.respondedAt == 0 && w.probedOn != p.PubSub
	return p.HasPubSub && w.publish == p.Tag && !isLost
}

// Postpone restarts the timeout, because the PUBLISH may not have left this Sentinel yet.
func (w *Watch) Postpone(now time.Duration) { w.check = check{postponedAt: now} }

// RecordProbe records that a probe for p has been sent.
func (w *Watch) RecordProbe(p Publish) { w.check = check{publish: p.Tag, probedOn: p.PubSub} }

// ProbedOn returns the connection on which the reply to a probe is outstanding, or 0.
func (w *Watch) ProbedOn() Conn { return w.probedOn }

// RecordProbeReply records the reply to the probe.
func (w *Watch) RecordProbeReply(now time.Duration) { w.probedOn, w.respondedAt = 0, now }

// RecordBlocked records that a PUBLISH was found blocked, and suspends hellos.
func (w *Watch) RecordBlocked(now time.Duration) {
	if !w.IsCurrent(now) {
		w.pausedSince = now
	}
	w.hellosResumeAt = now + helloSuspension
}

// RecordPublishReply ends the pause.
func (w *Watch) RecordPublishReply() { w.pausedSince = 0 }

// HellosResumeAt returns the time before which the server must get no hello.
func (w *Watch) HellosResumeAt() time.Duration { return w.hellosResumeAt }

// IsCurrent reports whether a PUBLISH was found blocked so recently that the pause may still last. Only hellos
// reveal a pause, and they are suspended after each detection, so the evidence counts for twice that suspension.
func (w *Watch) IsCurrent(now time.Duration) bool {
	return w.pausedSince != 0 && now < w.hellosResumeAt+helloSuspension
}

// HasLasted reports whether the pause is current, and its first and last detection are at least d apart.
func (w *Watch) HasLasted(now, d time.Duration) bool {
	lastBlockedAt := w.hellosResumeAt - helloSuspension
	return w.IsCurrent(now) && lastBlockedAt-w.pausedSince >= d
}

// LogLine returns the notice for a blocked PUBLISH. Without a Pub/Sub connection, no probe has shown that the
// server responds.
func LogLine(server string, hasPubSub bool) string {
	symptom := "responds but blocks PUBLISH"
	if !hasPubSub {
		symptom = "has not replied to PUBLISH"
	}
	return fmt.Sprintf("%s %s, as during CLIENT PAUSE WRITE: reconnecting, and suspending hellos to it for %d s",
		server, symptom, helloSuspension/time.Second)
}
