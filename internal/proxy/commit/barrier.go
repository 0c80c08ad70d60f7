package commit

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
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

	record   syncrep.Record
	commands [][]string // of a barrier under record

	sent, confirmed Ticket
	targets         []target // of the barriers that are not confirmed, oldest first
	wanted          bool     // a reply or a command needs another barrier

	notBefore time.Duration
	fruitless int // barriers in a row that confirmed nothing

	committed  int64         // the offset that the members have acknowledged
	advancedAt time.Duration // when that last changed
	threaded   bool          // the master serves a replica from an I/O thread

	window window
	flight flight
	health health
	info   replication.Info
}

// target is the offset that a barrier needs.
type target struct {
	ticket Ticket
	offset int64
	at     time.Duration
	covers int64 // the position in the window that is confirmed with it
}

// flight is the barrier that has been sent. The zero value is none.
type flight struct {
	commands [][]string // that have no reply yet
	replies  int
	covers   int64
	failure  Problem // for the first error
}

// barrierCommands returns the commands of a barrier. WAIT covers only what its own connection has put
// into the replication stream, which is the purpose of the PUBLISH.
func barrierCommands(replicas int, timeout time.Duration) [][]string {
	info := []string{"INFO", "replication"}
	wait := []string{"WAIT", strconv.Itoa(replicas), strconv.FormatInt(timeout.Milliseconds(), 10)}
	return [][]string{info, {"PUBLISH", syncrep.Channel, ""}, wait, info}
}

// Follow sets the record of the current lease, which is not On while there is none. Earlier
// confirmations end with their record: they may have come from a member that has left since.
func (b *Barrier) Follow(record *syncrep.Record) {
	if record.Epoch == b.record.Epoch && record.SameContent(&b.record) {
		return
	}
	b.record, b.commands = *record, barrierCommands(record.Replicas, cmp.Or(b.Timeout, defaultTimeout))
	b.confirmed, b.targets = 0, b.targets[:0]
	b.health.checkedAt = 0
}

// Await returns the ticket for a reply that has just arrived.
func (b *Barrier) Await() Ticket {
	b.wanted = true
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
	b.flight = flight{commands: b.commands, covers: b.window.admitted()}
	b.wanted = false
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
	if f.replies == 1 && served {
		b.targets = append(b.targets, target{b.sent, b.info.MasterOffset, now, f.covers})
	}
	if finished {
		b.finish(now, text, served)
	}
	return finished
}

// finish evaluates the last INFO of a barrier.
func (b *Barrier) finish(now time.Duration, info string, served bool) {
	committed := int64(-1)
	if served {
		committed = b.record.Committed(info)
	}
	if committed != b.committed {
		b.committed, b.advancedAt = committed, now
	}
	b.threaded = usesIOThreads(info)
	b.confirmUpTo(committed)
	if b.fruitless >= eagerBarriers {
		b.notBefore = now + retryPause
	}
	b.assess(now, served)
}

func (b *Barrier) confirmUpTo(offset int64) {
	passed := 0
	for passed < len(b.targets) && b.targets[passed].offset <= offset {
		passed++
	}
	b.fruitless++
	if passed > 0 {
		b.confirmed, b.fruitless = b.targets[passed-1].ticket, 0
		b.window.confirmed = b.targets[passed-1].covers
	}
	b.targets = slices.Delete(b.targets, 0, passed)
	// The oldest targets show a stall, and the newest covers the rest.
	if len(b.targets) > 2*eagerBarriers {
		b.targets = slices.Delete(b.targets, eagerBarriers, len(b.targets)-1)
	}
}

func usesIOThreads(info string) bool {
	const field = ",io-thread="
	return strings.Count(info, field) > strings.Count(info, field+"0")
}

// MayOversleep reports whether the master needs input to finish the barrier in flight. With
// io-threads, Redis 8.8 can leave a WAIT blocked until its 100 ms timer if nothing else wakes it.
func (b *Barrier) MayOversleep() bool { return b.threaded && len(b.flight.commands) > 0 }

// Disconnected ends the barrier in flight, because its connection has closed.
func (b *Barrier) Disconnected() {
	b.wanted = b.wanted || len(b.flight.commands) > 0
	b.flight = flight{}
	b.health.checkedAt = 0
}

// LoginRefused records the error with which the master rejected the proxy's own login.
func (b *Barrier) LoginRefused(now time.Duration, text string) {
	b.health.note(now, denied("the login", text))
	b.notBefore = now + defaultTimeout
}
