package commit

import (
	"time"

	"gosentinel/internal/rules/syncrep"
)

// Admission is the decision about a command that has not been sent.
type Admission uint8

// The results of Admit.
const (
	Send       Admission = iota
	NeedsLease           // the proxy has no lease under a record
	NeedsCheck           // the state of the replicas is unknown until the next barrier
	Postpone             // replicas are missing or stalled; it waits for up to the hold time
	Refuse               // it gets the Problem as its error, and is not executed
)

// Admit decides whether a command may be sent. One that could not be confirmed is not executed, so
// that its client knows the outcome.
//
// Rule: SY-3.
func (b *Barrier) Admit(now time.Duration, leased bool) Admission {
	h := &b.health
	switch {
	case !leased || !b.record.On():
		return NeedsLease
	case h.known(now) && h.problem.Text == "":
		return Send
	}
	b.wanted = true
	switch {
	case !h.known(now):
		return NeedsCheck
	case h.problem.Permanent:
		return Refuse
	}
	return Postpone
}

// Verdict is the decision about a reply that has arrived.
type Verdict uint8

// The results of Release.
const (
	Pass Verdict = iota
	AwaitLease
	AwaitBarrier
)

// Release decides whether the client may see a reply. leased must come from a clock reading that
// is later than the barrier's last reply: no leader can then have read the offsets before the
// replicas acknowledged them. p may be nil.
//
// Rule: SY-3.
func (b *Barrier) Release(t Ticket, p *Probe, leased bool) Verdict {
	switch {
	case !leased:
		return AwaitLease
	case b.Covers(p):
		return Pass
	case t > b.confirmed:
		return AwaitBarrier
	}
	return Pass
}

// Lineage identifies a master that has kept its role. A demotion or a restart changes the
// replication ID, so connections, transactions and unconfirmed replies stay valid across elections
// that keep the Lineage. The zero value is unknown.
//
// Rule: P-55.
type Lineage struct{ Addr, ReplID string }

// Next returns the Lineage of the master at addr. The record of a new epoch can arrive after
// its address, and nothing is released until then.
func (l Lineage) Next(addr string, record *syncrep.Record) Lineage {
	switch {
	case record.On():
		return Lineage{addr, record.ReplID}
	case addr == l.Addr:
		return l
	}
	return Lineage{}
}
