package guard_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
)

var full = flag.Bool("full", false, "search the whole model, with two crashes and leases of two ticks, and walk fifty times as far: some minutes")

// search looks for a step of the model.
func (m *model) search(from state, wanted func(step) bool) path[state, step] {
	return machine[state, step]{m.next, kind}.explore(from, wanted)
}

func isLate(s step) bool { return s.event == passesOnLate }

func (p path[S, A]) String() string {
	var b strings.Builder
	for k, s := range p.steps {
		fmt.Fprintf(&b, "\n%3d  %v", k+1, s)
	}
	return b.String()
}

// No write is passed on as done that was executed after a promotion by the votes of a later
// epoch: not in any order of all that may happen. That would hold where nobody writes, too:
// there is a way on which writes pass, before a failover and after it.
//
// Rule: P-141, I-40.
func TestNoOrderOfEventsLosesAWrite(t *testing.T) {
	tier.Slow(t)
	m := &model{epochs: 2, crashes: 1, lease: 1}
	if *full {
		m.crashes, m.lease = 2, 2
	}
	lost := m.search(state{}, isLate)
	require.Empty(t, lost.steps, "%v", lost)
	t.Logf("%d states", lost.seen)

	m.crashes = 0
	good := path[state, step]{}
	for _, next := range []step{{event: passesOn}, {event: promotes, epoch: 1}, {event: passesOn, epoch: 1}} {
		p := m.search(good.end, func(s step) bool { return s.event == next.event && s.epoch == next.epoch })
		require.NotEmpty(t, p.steps, "%v", next)
		good.steps, good.end = append(good.steps, p.steps...), p.end
	}
	t.Logf("a failover in order:%v", good)
}

// Each rule of the argument is needed, and two others are not.
//
// Rule: P-141, P-20 to P-26, P-35, I-40.
func TestTheModelFindsDefects(t *testing.T) {
	tier.Slow(t)
	for _, tc := range []struct {
		name    string
		without defect
		crashes uint8
		found   bool
	}{
		{"granted after the vote", grantedAfterVote, 0, true},
		{"votes do not wait", votesDoNotWait, 0, true},
		{"the own vote does not", ownVoteDoesNotWait, 0, true},
		{"counted from the answer", countedFromAnswer, 0, true},
		{"replies unchecked", repliesUnchecked, 0, true},
		{"one lease too few", oneLeaseTooFew, 0, true},
		{"any configuration counts", anyConfiguration, 0, true},
		{"given back and still counted", givenBackAndCounted, 0, true},
		{"a late RELEASE ends what was renewed", releaseEndsNewer, 0, true},
		{"the leases of a former life are forgotten", formerLifeForgotten, 1, true},
		{"votes are forgotten", votesForgotten, 1, true},
		{"votes are told before they are on disk", votesToldUnwritten, 1, true},
		// P-35 is enough without P-36. And who has promised something for an older configuration
		// votes for nobody either: it is the connection that must not be an older one's.
		{"writes are sent without a lease", sentWithoutLease, 0, false},
		{"leases on an older configuration count for a newer one", olderLeasesCount, 0, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := &model{epochs: 2, crashes: tc.crashes, lease: 1, without: tc.without}
			p := m.search(state{}, isLate)
			require.Equal(t, tc.found, len(p.steps) > 0)
			t.Logf("%d states%v", p.seen, p)
		})
	}
}

// A search that takes every state for a kind of its own finds the same.
func TestStatesOfAKindDoTheSame(t *testing.T) {
	tier.Slow(t)
	for _, without := range []defect{nothing, anyConfiguration, votesForgotten, votesToldUnwritten} {
		m := &model{epochs: 1, crashes: 1, lease: 1, without: without}
		all := machine[state, step]{m.next, func(s state) state { return s }}.explore(state{}, isLate)
		some := m.search(state{}, isLate)
		require.Len(t, some.steps, len(all.steps), "defect %d", without)
		require.Less(t, some.seen, all.seen/3)
	}
}
