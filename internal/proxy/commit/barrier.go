package commit

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/syncrep"
	"gosentinel/replication"
)

const (
	defaultTimeout = 100 * time.Millisecond
	// retryPause separates barriers that keep failing.
	retryPause = 10 * time.Millisecond
	// eagerBarriers may fail in a row before the next ones are spaced out.
	eagerBarriers = 4
	// maxProbeGap bounds how many barriers skip the probe after probes have failed.
	maxProbeGap = 64
	// ownTraffic is what a full barrier adds to the replication stream: its PUBLISH, and the
	// REPLCONF GETACK that a WAIT causes when it blocks.
	ownTraffic = int64(len("*3\r\n$7\r\nPUBLISH\r\n$19\r\n" + syncrep.Channel + "\r\n$0\r\n\r\n" + "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n"))
)

// Ticket is the number of the barrier that a reply waits for. Barriers are numbered from 1.
type Ticket uint64

// Barrier is the group commit for one master process and one replication ID. A barrier reads the
// master's offset after the replies that it covers have arrived, and passes when k member replicas
// have acknowledged that offset. The zero value is ready for Follow.
//
// Rule: SY-3.
type Barrier struct {
	// Timeout is that of WAIT, and so how often a stalled barrier is repeated. 0 means 100 ms.
	Timeout time.Duration

	record syncrep.Record
	full   [][]string // the commands of a full barrier under record

	sent, confirmed Ticket
	targets         []target // of the barriers that are not confirmed, oldest first
	wanted          bool     // a reply or a command needs another barrier
	wrote           bool     // a write has taken a ticket since the latest barrier began
	// settled is an offset up to which the stream has no unconfirmed data, or 0. It is set only
	// while the master appears to be idle, so that a probe is likely to pass.
	settled int64
	// A failed probe costs a round trip, so on a busy master the next is not tried before probeFrom.
	probeFrom, probeGap Ticket

	notBefore time.Duration
	fruitless int // barriers in a row that confirmed nothing

	flight flight
	health health
	info   replication.Info
}

// target is the offset that a barrier needs.
type target struct {
	ticket Ticket
	offset int64
	at     time.Duration
}

// flight is the barrier that has been sent. The zero value is none.
type flight struct {
	commands [][]string // that have no reply yet
	replies  int
	probe    bool
	offset   int64   // the master's, in the first reply; -1 if that was not the record's master
	failure  Problem // for the first error
}

// probe is the barrier for reads from an idle master. It adds nothing to the replication stream.
var probe = [][]string{{"INFO", "replication"}}

// fullBarrier returns the commands of a full barrier. WAIT covers only what its own connection has put
// into the replication stream, which is the purpose of the PUBLISH.
func fullBarrier(replicas int, timeout time.Duration) [][]string {
	wait := []string{"WAIT", strconv.Itoa(replicas), strconv.FormatInt(timeout.Milliseconds(), 10)}
	return [][]string{probe[0], {"PUBLISH", syncrep.Channel, ""}, wait, probe[0]}
}

// Follow sets the record of the current lease, which is not On while there is none. Earlier
// confirmations end with their record: they may have come from a member that has left since.
func (b *Barrier) Follow(record *syncrep.Record) {
	if record.Epoch == b.record.Epoch && record.SameContent(&b.record) {
		return
	}
	b.record, b.full = *record, fullBarrier(record.Replicas, cmp.Or(b.Timeout, defaultTimeout))
	b.confirmed, b.settled, b.targets = 0, 0, b.targets[:0]
	b.health.checkedAt = 0
}

// Await returns the ticket for a reply that has just arrived.
func (b *Barrier) Await(write bool) Ticket {
	b.wanted = true
	b.wrote = b.wrote || write
	return b.sent + 1
}

// Pending reports whether another barrier is needed and none is in flight. held says that replies
// are still waiting for one.
func (b *Barrier) Pending(held bool) bool {
	return b.record.On() && len(b.flight.commands) == 0 && (b.wanted || held)
}

// NotBefore returns the earliest time for Begin.
func (b *Barrier) NotBefore() time.Duration { return b.notBefore }

// Begin starts a barrier that is Pending. The caller sends the commands in one write on the proxy's
// own connection, and passes each reply to Reply.
func (b *Barrier) Begin() (commands [][]string) {
	b.sent++
	b.flight = flight{commands: b.full}
	if b.settled > 0 && !b.wrote && b.sent >= b.probeFrom {
		b.flight = flight{commands: probe, probe: true}
	}
	b.wanted, b.wrote = false, false
	return b.flight.commands
}

// Reply takes the next reply of the barrier in flight, and reports whether it was the last one.
// text is the reply to INFO or the message of an error. The result of WAIT is not used, because it
// counts replicas that are not members.
func (b *Barrier) Reply(now time.Duration, text string, failed bool) (finished bool) {
	f := &b.flight
	command := f.commands[0][0]
	f.commands = f.commands[1:]
	f.replies++
	finished = len(f.commands) == 0
	if failed && f.failure == (Problem{}) {
		f.failure = classify(command, text)
	}
	if command != "INFO" {
		return false
	}
	b.info.Read(text)
	served := !failed && b.record.On() && b.record.Serves(&b.info)
	if f.replies == 1 {
		b.addTarget(now, served)
	}
	if finished {
		b.finish(now, text, served)
	}
	return finished
}

func (b *Barrier) addTarget(now time.Duration, served bool) {
	b.flight.offset = -1
	if served {
		b.flight.offset = b.info.MasterOffset
		b.targets = append(b.targets, target{b.sent, b.info.MasterOffset, now})
	}
}

// finish evaluates the last INFO of a barrier.
func (b *Barrier) finish(now time.Duration, info string, served bool) {
	committed := int64(-1)
	if served {
		committed = b.record.Committed(info)
	}
	if served && b.flight.probe {
		committed = max(committed, b.settled)
	}
	b.confirmUpTo(committed)
	b.settled = 0
	if served && b.isSettled(committed) {
		b.settled = b.info.MasterOffset
	}
	if b.flight.probe {
		b.paceProbes()
	}
	if b.fruitless >= eagerBarriers {
		b.notBefore = now + retryPause
	}
	b.assess(now, served)
}

func (b *Barrier) paceProbes() {
	if b.settled > 0 {
		b.probeGap = 0
		return
	}
	b.probeGap = min(2*b.probeGap+1, maxProbeGap)
	b.probeFrom = b.sent + b.probeGap + 1
}

func (b *Barrier) confirmUpTo(offset int64) {
	passed := 0
	for passed < len(b.targets) && b.targets[passed].offset <= offset {
		passed++
	}
	b.fruitless++
	if passed > 0 {
		b.confirmed, b.fruitless = b.targets[passed-1].ticket, 0
	}
	b.targets = slices.Delete(b.targets, 0, passed)
	// The oldest targets show a stall, and the newest covers the rest.
	if len(b.targets) > 2*eagerBarriers {
		b.targets = slices.Delete(b.targets, eagerBarriers, len(b.targets)-1)
	}
}

// isSettled reports whether the master has no unconfirmed data at the end of a barrier. A replica's
// acknowledgement excludes the GETACK that requested it, so without the second case each barrier
// would make the next one necessary.
func (b *Barrier) isSettled(committed int64) bool {
	f, end := &b.flight, b.info.MasterOffset
	if f.failure != (Problem{}) || f.offset < 0 {
		return false
	}
	onlyOwnTraffic := !f.probe && committed >= f.offset && end == f.offset+ownTraffic
	return committed >= end || onlyOwnTraffic
}

// Disconnected ends the barrier in flight, because its connection has closed.
func (b *Barrier) Disconnected() {
	b.wanted = b.wanted || len(b.flight.commands) > 0
	b.flight, b.settled = flight{}, 0
	b.health.checkedAt = 0
}

// LoginRefused records the error with which the master rejected the proxy's own login.
func (b *Barrier) LoginRefused(now time.Duration, text string) {
	b.health.note(now, denied("the login", text))
	b.notBefore = now + defaultTimeout
}
