package commit

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/rules/syncrep"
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

	flights     int  // barriers in flight
	newestEnded bool // the barrier with the number sent is not among them

	notBefore time.Duration
	fruitless int // barriers in a row that confirmed nothing

	committed  int64         // the highest offset that k members are known to have under record, or -1
	advancedAt time.Duration // when that last changed
	threaded   bool          // the master serves a replica from an I/O thread

	queries queries
	window  window
	timing  timing
	health  health
	info    replication.Info
}

// target is the offset that a barrier needs.
type target struct {
	ticket Ticket
	offset int64
	at     time.Duration
	covers int64 // the position in the window that is confirmed with it
}

// Flight is the barrier on one of the proxy's connections. WAIT blocks that, so each overlapping
// barrier needs its own. The zero value is none.
type Flight struct {
	commands [][]string // that have no reply yet
	replies  int
	ticket   Ticket
	beganAt  time.Duration
	covers   int64
	failure  Problem // for the first error
}

// Active reports whether replies are outstanding.
func (f *Flight) Active() bool { return len(f.commands) > 0 }

// barrierCommands returns the commands of a barrier. WAIT covers only what its own connection has put
// into the replication stream, which is the purpose of the PUBLISH.
func barrierCommands(replicas int, timeout time.Duration) [][]string {
	wait := []string{"WAIT", strconv.Itoa(replicas), strconv.FormatInt(timeout.Milliseconds(), 10)}
	return [][]string{InfoCommand, {"PUBLISH", syncrep.Channel, ""}, wait, InfoCommand}
}

// Follow sets the record of the current lease, which is not On while there is none. Earlier
// confirmations end with their record: they may have come from a member that has left since.
func (b *Barrier) Follow(record *syncrep.Record) {
	if record.Epoch == b.record.Epoch && record.SameContent(&b.record) {
		return
	}
	b.record, b.commands = *record, barrierCommands(record.Replicas, cmp.Or(b.Timeout, defaultTimeout))
	b.confirmed, b.targets = 0, b.targets[:0]
	b.committed, b.queries = -1, newQueries(max(len(record.Members)-1, 0))
	b.health.checkedAt = 0
}

// Request makes a barrier Pending.
func (b *Barrier) Request() { b.wanted = true }

// Await returns the ticket for a reply that has just arrived. If a probe follows its command, the
// ticket is only a fallback.
func (b *Barrier) Await(p *Probe) Ticket {
	b.wanted = b.wanted || p == nil
	b.timing.replies++
	return b.sent + 1
}

// Pending reports whether another barrier is needed. held says that replies are still waiting for one.
//
// Rule: SY-27.
func (b *Barrier) Pending(held bool) bool {
	isFailing := b.fruitless >= eagerBarriers || !b.health.isGood()
	switch {
	case !b.record.On():
		return false
	case b.flights == 0:
		return b.wanted || held
	case isFailing, b.flights >= MaxFlights:
		return false
	}
	return b.wanted || (held && b.newestEnded)
}

// NotBefore returns the earliest time for Begin.
func (b *Barrier) NotBefore() time.Duration {
	if b.flights == 0 {
		return b.notBefore
	}
	return max(b.notBefore, b.timing.nextOverlap())
}

// Begin starts a barrier that is Pending. The caller sends the commands in one write on the
// connection of f, and passes each reply to Reply.
func (b *Barrier) Begin(f *Flight, now time.Duration) (commands [][]string) {
	b.sent++
	b.flights++
	*f = Flight{commands: b.commands, ticket: b.sent, beganAt: now, covers: b.window.admitted()}
	b.wanted, b.newestEnded = false, false
	b.health.askedAt = now
	b.timing.begin(now)
	return f.commands
}

// Reply takes the next reply of a barrier, and reports whether it was the last one.
// text is the reply to INFO or the message of an error. The result of WAIT is not used, because it
// counts replicas that are not members.
func (b *Barrier) Reply(f *Flight, now time.Duration, text string, failed bool) (finished bool) {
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
	served := b.observe(now, text, failed)
	if f.replies == 1 && served {
		b.targets = append(b.targets, target{f.ticket, b.info.MasterOffset, now, f.covers})
	}
	if finished {
		b.finish(f, now, text, served)
	}
	return finished
}

// observe takes the acknowledgements from an INFO of any connection, and reports whether it is from the record's master.
func (b *Barrier) observe(now time.Duration, text string, failed bool) (served bool) {
	b.info.Read(text)
	if failed || !b.record.On() || !b.record.Serves(&b.info) {
		return false
	}
	b.commit(now, b.record.Committed(text))
	return true
}

// commit notes that k member replicas have an offset, and reports whether that is new.
func (b *Barrier) commit(now time.Duration, offset int64) (advanced bool) {
	if offset <= b.committed {
		return false
	}
	b.committed, b.advancedAt = offset, now
	return true
}

func (b *Barrier) land(f *Flight) {
	b.flights--
	b.newestEnded = b.newestEnded || f.ticket == b.sent
}

// finish evaluates the last INFO of a barrier.
func (b *Barrier) finish(f *Flight, now time.Duration, info string, served bool) {
	b.land(f)
	b.timing.finish(now - f.beganAt)
	b.threaded = usesIOThreads(info)
	if f.ticket > b.confirmed {
		b.fruitless++
	}
	if served {
		b.confirmTargets()
	}
	if b.fruitless >= eagerBarriers {
		b.notBefore = now + retryPause
	}
	b.assess(now, served, f.failure)
}

// confirmTargets does not rely on their order, because overlapping barriers can overtake each other.
func (b *Barrier) confirmTargets() {
	for _, t := range b.targets {
		if t.offset <= b.committed && t.ticket > b.confirmed {
			b.confirmed, b.fruitless = t.ticket, 0
			b.window.confirmed = t.covers
		}
	}
	b.targets = slices.DeleteFunc(b.targets, func(t target) bool { return t.ticket <= b.confirmed })
	// The oldest targets show a stall, and the newest covers the rest.
	if len(b.targets) > MaxFlights {
		b.targets = slices.Delete(b.targets, eagerBarriers, len(b.targets)-1)
	}
}

func usesIOThreads(info string) bool {
	const field = ",io-thread="
	return strings.Count(info, field) > strings.Count(info, field+"0")
}

// MayOversleep reports whether the master needs input to finish the barrier in flight. With
// io-threads, Redis 8.8 can leave a WAIT blocked until its 100 ms timer if nothing else wakes it.
func (b *Barrier) MayOversleep() bool { return b.threaded && b.flights > 0 }

// Abandon ends the barrier on a connection that has closed.
func (b *Barrier) Abandon(f *Flight) {
	if f.Active() {
		b.wanted = true
		b.land(f)
	}
	*f = Flight{}
}

// Disconnected is Abandon for the first connection, which shows the master's health.
func (b *Barrier) Disconnected(f *Flight) {
	b.Abandon(f)
	b.health.checkedAt = 0
}

// LoginRefused records the error with which the master rejected the proxy's own login.
func (b *Barrier) LoginRefused(now time.Duration, text string) {
	b.health.note(now, denied("the login", text))
	b.notBefore = now + defaultTimeout
}
