package guard_test

import (
	"fmt"
	"strings"
)

const (
	majority     = voters/2 + 1      // votes needed for a promotion (S-4)
	leasesNeeded = voters - voters/2 // leases needed for a write (P-22)
)

// model is the safety argument of docs/spec/proxy.md, section 4, as a state machine. It has three
// gosentinels and a proxy, and identifies a master only by the epoch of its promotion. Any enabled
// step may happen at any time, or never. The model therefore omits whatever only causes a delay:
// ranks, locks and pauses of elections; the transit of vote requests, their replies and lease
// requests; and a configuration that is neither saved nor announced yet.
//
// Time has only a few ticks, and all clocks run at the same rate. Leases of one tick cover every order
// of events that could lose a write, because leases must be valid at only one moment: when the reply
// is forwarded.
//
// Rule: P-141.
type model struct {
	epochs  uint8 // above the first, at most 2
	crashes uint8 // in total, at most 3
	lease   uint8 // its length in ticks, at most 3
	without defect
}

// defect is a rule that the model breaks on purpose.
type defect uint8

const (
	noDefect defect = iota
	grantedAfterVote
	votesDoNotWait
	ownVoteDoesNotWait
	countedFromReply
	repliesUnchecked
	oneLeaseTooFew
	anyConfiguration
	releasedAndCounted
	releaseEndsNewer
	leasesForgotten
	votesForgotten
	unsavedVotesReported
	sentWithoutLease
	olderLeasesCount
)

// event is a kind of step.
type event uint8

const (
	startsElection event = iota
	saves
	votes
	promotes
	announces
	confirms
	learnsConfig
	crashes
	grants
	counts
	releases
	receivesRelease
	ticks
	sends
	executesLate
	forwardsReply
	forwardsLateReply
)

var texts = [...]string{
	startsElection:    "{actor} starts an election in epoch {epoch}",
	saves:             "{actor} saves its votes",
	votes:             "{actor} votes for {candidate} in epoch {epoch}",
	promotes:          "{actor} has the votes of epoch {epoch} and promotes a replica",
	announces:         "{actor} announces the new master, with epoch {epoch}",
	confirms:          "{actor} has the votes of epoch {epoch} and confirms the current master",
	learnsConfig:      "{actor} receives the configuration of epoch {epoch}",
	crashes:           "{actor} crashes, and restarts from its saved state",
	grants:            "{actor} grants a lease for the master of epoch {epoch}",
	counts:            "the proxy receives the reply of {actor}",
	releases:          "the proxy releases the lease of {actor}",
	receivesRelease:   "{actor} receives the release",
	ticks:             "a tick passes",
	sends:             "the proxy sends a write to the master of epoch {epoch}",
	executesLate:      "the master of epoch {epoch} executes the write, although it has been replaced",
	forwardsReply:     "the master of epoch {epoch} executes the write, and the proxy forwards the reply",
	forwardsLateReply: "the proxy forwards the reply: an acknowledged write is lost",
}

// step is one transition of the model.
type step struct {
	event            event
	actor, candidate uint8 // Sentinels
	epoch            uint8
}

func (s step) String() string {
	return strings.NewReplacer("{actor}", fmt.Sprint("s", s.actor), "{candidate}", fmt.Sprint("s", s.candidate), "{epoch}", fmt.Sprint(s.epoch+1)).Replace(texts[s.event])
}

// visitor receives each enabled step and the resulting state.
type visitor func(s step, after world)

// next enumerates the steps from a state.
func (m *model) next(from state, take func(step, state)) {
	w := from.unpack()
	do := func(s step, after world) {
		if after.crashes == m.crashes { // without further crashes, it does not matter when a vote is saved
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
	m.forward(w, do)
	m.tick(w, do)
}

// vote enumerates a Sentinel's steps as a voter.
func (m *model) vote(w world, i int, do visitor) {
	v, self := w.voters[i], uint8(i+1)
	after := w
	n := &after.voters[i]
	last := max(v.voted(), v.config)
	for e := last + 1; e <= m.epochs; e++ { // a candidate may choose any later epoch (E-15)
		*n = v
		n.votes[e-1], n.leads = self, true
		do(step{event: startsElection, actor: self, epoch: e}, after)
	}
	for c, candidate := range w.voters {
		if e := candidate.voted(); candidate.leads && e > last && (v.held == 0 || m.without == votesDoNotWait) { // one vote per epoch (E-20), after its leases have ended (P-23)
			*n = v
			n.votes[e-1], n.leads = uint8(c+1), false
			do(step{votes, self, uint8(c + 1), e}, after)
		}
	}
	if *n = v; v.saved < v.voted() {
		n.saved = v.voted()
		do(step{event: saves, actor: self}, after)
	}
	if w.crashes < m.crashes {
		*n = m.restarted(v)
		after.crashes++
		do(step{event: crashes, actor: self}, after)
	}
}

// restarted returns a Sentinel's state after a crash. It has forgotten its leases, so it waits for the
// longest possible one (P-25); without a lease, that wait is irrelevant. Unlike in reality, a RELEASE
// in flight ends the wait, so the model allows more behavior.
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
	if m.without == leasesForgotten {
		v.held = 0
	}
	return v
}

// lead enumerates the steps of an elected Sentinel, and of one that receives its configuration.
func (m *model) lead(w world, i int, do visitor) {
	v, self := w.voters[i], uint8(i+1)
	for e := v.config + 1; e <= m.epochs; e++ {
		if after := w; w.announced[e-1] {
			after.voters[i].config, after.voters[i].leads = e, v.leads && v.voted() > e
			do(step{event: learnsConfig, actor: self, epoch: e}, after)
		}
	}
	e := v.voted()
	// A candidate's own vote counts once it is saved (E-31) and its leases have ended (P-23).
	ownVoteWaits := v.saved < e || v.held > 0 && m.without != ownVoteDoesNotWait
	if !v.leads || ownVoteWaits || m.votesFor(&w, self, e) < majority {
		return
	}
	after := w
	after.voters[i].config, after.voters[i].leads, after.announced[e-1] = e, false, true
	if w.promoted[e-1] {
		do(step{event: announces, actor: self, epoch: e}, after)
		return
	}
	do(step{event: confirms, actor: self, epoch: e}, after) // a leader may confirm the current master instead (P-28)
	after = w
	after.promoted[e-1] = true
	do(step{event: promotes, actor: self, epoch: e}, after)
}

// votesFor counts the votes that a candidate can know about. A voter reports only saved votes (E-40).
func (m *model) votesFor(w *world, candidate, epoch uint8) (n int) {
	for _, v := range w.voters {
		if v.votes[epoch-1] == candidate && (v.saved >= epoch || m.without == unsavedVotesReported) {
			n++
		}
	}
	return n
}

// grant enumerates the steps by which the proxy obtains a lease.
func (m *model) grant(w world, i int, do visitor) {
	v := w.voters[i]
	after := w
	n := &after.voters[i]
	if v.voted() <= v.config || m.without == grantedAfterVote { // no lease during an unfinished vote (P-21)
		n.held, n.answer, n.left = m.lease, v.config+1, m.lease
		if m.without != releaseEndsNewer {
			n.back = false // a RELEASE ends only earlier requests (P-20)
		}
		do(step{event: grants, actor: uint8(i + 1), epoch: v.config}, after)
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
		if m.without == countedFromReply {
			n.counts = m.lease
		}
	}
	n.answer, n.left = 0, 0
	do(step{event: counts, actor: uint8(i + 1)}, after)
}

// follow moves the proxy to a newer configuration. Leases for an older one no longer count, and
// replies on its connections are discarded (P-12, P-35).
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

// release enumerates the steps that release a lease, which may happen at any time (P-26).
func (m *model) release(w world, i int, do visitor) {
	v := w.voters[i]
	after := w
	n := &after.voters[i]
	switch {
	case v.back:
		n.back, n.held = false, 0
		do(step{event: receivesRelease, actor: uint8(i + 1)}, after)
	case v.held > 0:
		n.back, n.answer, n.left = true, 0, 0
		if m.without != releasedAndCounted {
			n.counts = 0
		}
		do(step{event: releases, actor: uint8(i + 1)}, after)
	}
}

// forward enumerates the steps of a write.
func (m *model) forward(w world, do visitor) {
	leases := 0
	for _, v := range w.voters {
		leases += int(min(v.counts, 1))
	}
	leased := leases >= leasesNeeded || m.without == oneLeaseTooFew && leases >= leasesNeeded-1
	replaced := false
	for e := w.wroteTo; e < above; e++ {
		replaced = replaced || w.promoted[e]
	}
	after := w
	switch {
	case w.write == noWrite && (leased || m.without == sentWithoutLease): // a write is sent only under a lease (P-36)
		after.write, after.wroteTo = sent, w.route
		do(step{event: sends, epoch: w.route}, after)
	case w.write == sent && replaced:
		after.write = executedLate
		do(step{event: executesLate, epoch: w.wroteTo}, after)
	case w.write == sent && leased:
		after.write, after.wroteTo = noWrite, 0
		do(step{event: forwardsReply, epoch: w.wroteTo}, after)
	case w.write == executedLate && (leased || m.without == repliesUnchecked): // a reply is forwarded only under a lease (P-35)
		do(step{event: forwardsLateReply, epoch: w.wroteTo}, after)
	}
}

// tick advances the clock. The proxy counts a lease from its request, and the Sentinel from its grant
// (P-22, P-23).
func (m *model) tick(w world, do visitor) {
	after := w
	for i := range after.voters {
		v := &after.voters[i]
		v.held, v.left, v.counts = max(v.held, 1)-1, max(v.left, 1)-1, max(v.counts, 1)-1
		if v.left == 0 && m.without != countedFromReply {
			v.answer = 0
		}
		v.back = v.back && v.held > 0
	}
	if after != w {
		do(step{event: ticks}, after)
	}
}
