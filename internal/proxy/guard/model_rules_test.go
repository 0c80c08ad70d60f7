package guard_test

import (
	"fmt"
	"strings"
)

const (
	majority = voters/2 + 1      // so many votes promote (S-4)
	enough   = voters - voters/2 // so many leases let write (P-22)
)

// model is the argument of docs/spec/proxy.md, section 4, as a machine: three Sentinels of
// ours, a proxy, and of the masters only by the votes of which epoch they were promoted.
// Whoever may take a step takes it at any time, or never. So what only makes somebody wait
// is left out: ranks, locks and pauses of elections; the way of a request for a vote, of the
// answer to it, and of a request for a lease, which counts from then on for the proxy; a
// configuration that is not on disk yet, of which nobody hears.
//
// Time is a clock of few ticks, and all clocks run alike. Leases of one tick have all orders
// of events in them that could lose a write: only at one moment, when its reply is passed
// on, must leases not be over yet.
//
// Rule: P-141.
type model struct {
	epochs  uint8 // above the first, at most 2
	crashes uint8 // in all, at most 3
	lease   uint8 // its length in ticks, at most 3
	without defect
}

// defect is a rule that does not hold.
type defect uint8

const (
	nothing defect = iota
	grantedAfterVote
	votesDoNotWait
	ownVoteDoesNotWait
	countedFromAnswer
	repliesUnchecked
	oneLeaseTooFew
	anyConfiguration
	givenBackAndCounted
	releaseEndsNewer
	formerLifeForgotten
	votesForgotten
	votesToldUnwritten
	sentWithoutLease
	olderLeasesCount
)

// event is a kind of step.
type event uint8

const (
	stands event = iota
	saves
	votes
	promotes
	announces
	confirms
	hears
	crashes
	grants
	counts
	givesBack
	hasBack
	ticks
	sends
	executesLate
	passesOn
	passesOnLate
)

var texts = [...]string{
	stands:       "{who} stands for election in epoch {epoch}",
	saves:        "{who} has its votes on disk",
	votes:        "{who} votes for {whom} in epoch {epoch}",
	promotes:     "{who} has the votes of epoch {epoch} and promotes a replica",
	announces:    "{who} announces the new master, with epoch {epoch}",
	confirms:     "{who} has the votes of epoch {epoch} and confirms the master that there is",
	hears:        "{who} hears of the configuration of epoch {epoch}",
	crashes:      "{who} crashes, and starts again with what is on its disk",
	grants:       "{who} is asked for a lease, and grants it on the master of epoch {epoch}",
	counts:       "the proxy has the answer of {who}",
	givesBack:    "the proxy gives the lease of {who} back",
	hasBack:      "{who} has its lease back",
	ticks:        "a tick passes",
	sends:        "the proxy sends a write to the master of epoch {epoch}",
	executesLate: "the master of epoch {epoch} executes the write, though it has a successor",
	passesOn:     "the master of epoch {epoch} executes the write, and the proxy passes the reply on",
	passesOnLate: "the proxy passes the reply on: a write is acknowledged that is lost",
}

// step is one of the model.
type step struct {
	event     event
	who, whom uint8 // Sentinels
	epoch     uint8
}

func (s step) String() string {
	return strings.NewReplacer("{who}", fmt.Sprint("s", s.who), "{whom}", fmt.Sprint("s", s.whom), "{epoch}", fmt.Sprint(s.epoch+1)).Replace(texts[s.event])
}

// taker is given each step that may be taken, and the world after it.
type taker func(s step, after world)

// next gives the steps out of a state.
func (m *model) next(from state, take func(step, state)) {
	w := from.unpack()
	do := func(s step, after world) {
		if after.crashes == m.crashes { // what is written is lost no more, so that it does not matter when it is
			for i := range after.voters {
				after.voters[i].saved = after.voters[i].voted()
			}
		}
		take(s, after.pack())
	}
	for i := range w.voters {
		m.vote(w, i, do)
		m.lead(w, i, do)
		m.grant(w, i, do)
		m.release(w, i, do)
	}
	m.pass(w, do)
	m.tick(w, do)
}

// vote has the steps of a Sentinel that votes.
func (m *model) vote(w world, i int, do taker) {
	v, self := w.voters[i], uint8(i+1)
	after := w
	n := &after.voters[i]
	last := max(v.voted(), v.config)
	for e := last + 1; e <= m.epochs; e++ { // E-15, in whatever epoch
		*n = v
		n.votes[e-1], n.leads = self, true
		do(step{event: stands, who: self, epoch: e}, after)
	}
	for c, candidate := range w.voters {
		if e := candidate.voted(); candidate.leads && e > last && (v.held == 0 || m.without == votesDoNotWait) { // E-20, P-23
			*n = v
			n.votes[e-1], n.leads = uint8(c+1), false
			do(step{votes, self, uint8(c + 1), e}, after)
		}
	}
	if *n = v; v.saved < v.voted() {
		n.saved = v.voted()
		do(step{event: saves, who: self}, after)
	}
	if w.crashes < m.crashes {
		*n = m.restarted(v)
		after.crashes++
		do(step{event: crashes, who: self}, after)
	}
}

// restarted is what a crash leaves of a Sentinel. It has forgotten its leases, and waits for
// as long as one may last (P-25); if there is none, nothing depends on that. A RELEASE on its
// way ends that here, and does not in truth, so that more can happen here.
func (m *model) restarted(v voter) voter {
	if m.without == votesForgotten {
		v.saved = 0
	}
	for e := v.saved; e < above; e++ {
		v.votes[e] = 0
	}
	v.leads = false
	if v.held > 0 {
		v.held = m.lease
	}
	if m.without == formerLifeForgotten {
		v.held = 0
	}
	return v
}

// lead has the steps of a Sentinel that has been elected, and of those who hear of it.
func (m *model) lead(w world, i int, do taker) {
	v, self := w.voters[i], uint8(i+1)
	for e := v.config + 1; e <= m.epochs; e++ {
		if after := w; w.announced[e-1] {
			after.voters[i].config, after.voters[i].leads = e, v.leads && v.voted() > e
			do(step{event: hears, who: self, epoch: e}, after)
		}
	}
	e := v.voted()
	if !v.leads || v.saved < e || v.held > 0 && m.without != ownVoteDoesNotWait || m.votesFor(&w, self, e) < majority { // E-31, P-23
		return
	}
	after := w
	after.voters[i].config, after.voters[i].leads, after.announced[e-1] = e, false, true
	if w.promoted[e-1] {
		do(step{event: announces, who: self, epoch: e}, after)
		return
	}
	do(step{event: confirms, who: self, epoch: e}, after) // P-28
	after = w
	after.promoted[e-1] = true
	do(step{event: promotes, who: self, epoch: e}, after)
}

// votesFor counts the votes of which a candidate may know: those on disk (E-40).
func (m *model) votesFor(w *world, candidate, epoch uint8) (n int) {
	for _, v := range w.voters {
		if v.votes[epoch-1] == candidate && (v.saved >= epoch || m.without == votesToldUnwritten) {
			n++
		}
	}
	return n
}

// grant has the steps by which the proxy comes to a lease.
func (m *model) grant(w world, i int, do taker) {
	v := w.voters[i]
	after := w
	n := &after.voters[i]
	if v.voted() <= v.config || m.without == grantedAfterVote { // P-21
		n.held, n.answer, n.left = m.lease, v.config+1, m.lease
		if m.without != releaseEndsNewer {
			n.back = false // it ends what was asked for before (P-20)
		}
		do(step{event: grants, who: uint8(i + 1), epoch: v.config}, after)
	}
	if v.answer == 0 {
		return
	}
	after = w
	if e := v.answer - 1; e > w.route {
		m.follow(&after, e)
	}
	if v.answer > w.route {
		n.counts = v.left
		if m.without == countedFromAnswer {
			n.counts = m.lease
		}
	}
	n.answer, n.left = 0, 0
	do(step{event: counts, who: uint8(i + 1)}, after)
}

// follow takes the proxy to a newer configuration. Leases on an older one count no more, and
// the reply on a connection that was made for it is not waited for (P-12, P-35).
func (m *model) follow(w *world, epoch uint8) {
	w.route = epoch
	for i := range w.voters {
		if m.without != olderLeasesCount {
			w.voters[i].counts = 0
		}
	}
	if m.without != anyConfiguration {
		w.write, w.wroteTo = noWrite, 0
	}
}

// release has the steps by which a lease is given back, at any time (P-26).
func (m *model) release(w world, i int, do taker) {
	v := w.voters[i]
	after := w
	n := &after.voters[i]
	switch {
	case v.back:
		n.back, n.held = false, 0
		do(step{event: hasBack, who: uint8(i + 1)}, after)
	case v.held > 0:
		n.back, n.answer, n.left = true, 0, 0
		if m.without != givenBackAndCounted {
			n.counts = 0
		}
		do(step{event: givesBack, who: uint8(i + 1)}, after)
	}
}

// pass has the steps of a write.
func (m *model) pass(w world, do taker) {
	leases := 0
	for _, v := range w.voters {
		leases += int(min(v.counts, 1))
	}
	leased := leases >= enough || m.without == oneLeaseTooFew && leases >= enough-1
	succeeded := false
	for e := w.wroteTo; e < above; e++ {
		succeeded = succeeded || w.promoted[e]
	}
	after := w
	switch {
	case w.write == noWrite && (leased || m.without == sentWithoutLease): // P-36
		after.write, after.wroteTo = sent, w.route
		do(step{event: sends, epoch: w.route}, after)
	case w.write == sent && succeeded:
		after.write = executedLate
		do(step{event: executesLate, epoch: w.wroteTo}, after)
	case w.write == sent && leased:
		after.write, after.wroteTo = noWrite, 0
		do(step{event: passesOn, epoch: w.wroteTo}, after)
	case w.write == executedLate && (leased || m.without == repliesUnchecked): // P-35
		do(step{event: passesOnLate, epoch: w.wroteTo}, after)
	}
}

// tick lets time pass. A lease ends for the proxy when its length has passed since it was
// asked for, and for the Sentinel when that has passed since it was granted (P-22, P-23).
func (m *model) tick(w world, do taker) {
	after := w
	for i := range after.voters {
		v := &after.voters[i]
		v.held, v.left, v.counts = max(v.held, 1)-1, max(v.left, 1)-1, max(v.counts, 1)-1
		if v.left == 0 && m.without != countedFromAnswer {
			v.answer = 0
		}
		v.back = v.back && v.held > 0
	}
	if after != w {
		do(step{event: ticks}, after)
	}
}
