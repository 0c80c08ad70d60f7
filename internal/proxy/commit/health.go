package commit

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/syncrep"
)

const (
	// maxHealthAge is for how long a barrier's result shows the state of the replicas.
	maxHealthAge = 500 * time.Millisecond
	// PollPeriod keeps that result fresh in a quiet group, even if one reply is late.
	PollPeriod = maxHealthAge / 2
	// StalledAfter without an acknowledgement, no more commands are sent.
	StalledAfter = time.Second
)

// Problem says why commands cannot be confirmed. The zero value means that they can.
type Problem struct {
	// Text is the error for clients, with its prefix.
	Text string
	// Permanent says that waiting does not solve it.
	Permanent bool
}

// IsDenial reports whether the proxy's user lacks a permission, so that no reply will be confirmed.
func (p Problem) IsDenial() bool { return syncrep.IsDenial(p.Text) }

// health is the result of the latest barrier.
type health struct {
	problem   Problem
	since     time.Duration // when there was last no problem
	askedAt   time.Duration // when the latest barrier or poll was sent
	checkedAt time.Duration // 0 = no barrier has reached the record's master on this connection
	online    int           // member replicas that the master streams to
}

func (h *health) known(now time.Duration) bool {
	return h.checkedAt != 0 && now < h.checkedAt+maxHealthAge
}

func (h *health) note(now time.Duration, problem Problem) {
	if h.problem.Text == "" {
		h.since = now
	}
	h.problem, h.checkedAt = problem, now
}

// Health is what a caller shows or compares after a barrier.
type Health struct {
	Problem Problem
	// Known says that a recent barrier has reached the record's master or found a problem.
	Known bool
	// Lasting says that the problem is more than a replica that is reconnecting.
	Lasting bool
}

// Health returns the state of the group at a time.
func (b *Barrier) Health(now time.Duration) Health {
	h := &b.health
	lasting := h.problem.Permanent || h.problem.Text != "" && now >= h.since+StalledAfter
	return Health{h.problem, h.known(now), lasting}
}

// Poll keeps the health known while no command needs a barrier. If it returns true, the caller sends
// InfoCommand, which adds nothing to the replication stream, and passes the reply to Polled.
//
// Rule: SY-27.
func (b *Barrier) Poll(now time.Duration) bool {
	h := &b.health
	// Repeating a denied barrier would only fill ACL LOG.
	if now < h.askedAt+PollPeriod || h.problem.Permanent {
		return false
	}
	h.askedAt = now
	// Only a whole barrier shows that commands can be confirmed again.
	b.wanted = b.wanted || !h.isGood()
	return h.isGood()
}

func (h *health) isGood() bool { return h.checkedAt != 0 && h.problem.Text == "" }

// Polled takes the reply to a poll.
func (b *Barrier) Polled(now time.Duration, text string, failed bool) {
	served := b.observe(now, text, failed)
	if served {
		b.confirmTargets()
	}
	if b.health.isGood() {
		b.assess(now, served, Problem{})
	}
}

// assess records why commands cannot be confirmed. problem is the first error of a barrier.
func (b *Barrier) assess(now time.Duration, served bool, problem Problem) {
	b.health.online = b.record.Online(&b.info)
	if !problem.Permanent {
		problem = b.shortage(now, served)
	}
	b.health.note(now, problem)
	// Commands wait for another master, as they do while there is none.
	if !served && problem.Text == "" {
		b.health.checkedAt, b.notBefore = 0, now+retryPause
	}
}

func (b *Barrier) shortage(now time.Duration, served bool) Problem {
	online := b.health.online
	stalled := len(b.targets) > 0 && now >= max(b.targets[0].at, b.advancedAt)+StalledAfter
	switch {
	case !served:
	case online < b.record.Replicas:
		return Problem{Text: fmt.Sprintf("NOREPLICAS gosentinel: synchronous mode needs %s, and the master has %d", b.needed(), online)}
	case stalled:
		return Problem{Text: "NOREPLICAS gosentinel: replication has stalled, and synchronous mode needs " + b.needed() + " to confirm each command"}
	}
	return Problem{}
}

func (b *Barrier) needed() string { return plural.Count(b.record.Replicas, "member replica") }

// classify describes the error that a command of a barrier got.
func classify(command, text string) Problem {
	switch {
	case syncrep.IsDenial(text):
		return denied(command, text)
	case strings.HasPrefix(text, "BUSY"):
		return Problem{Text: text, Permanent: true}
	}
	return Problem{Text: text}
}

func denied(what, text string) Problem {
	return Problem{Permanent: true, Text: "NOPERM gosentinel: synchronous mode cannot confirm commands, because the master refused " +
		what + " with " + strings.TrimSuffix(text, ".") + ". The proxy's master-user needs +info +publish +wait &" + syncrep.Channel}
}
