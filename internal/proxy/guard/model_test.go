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
	return machine[state, step]{m.next, canonical}.explore(from, wanted)
}

func isLate(s step) bool { return s.event == forwardsLateReply }

func (p path[S, A]) String() string {
	var b strings.Builder
	for k, s := range p.steps {
		fmt.Fprintf(&b, "\n%3d  %v", k+1, s)
	}
	return b.String()
}

// In no order of events is a write acknowledged that was executed after a promotion in a later epoch.
// That would also hold if no write ever succeeded, so the test also finds a path with writes before
// and after a failover.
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
	for _, next := range []step{{event: forwardsReply}, {event: promotes, epoch: 1}, {event: forwardsReply, epoch: 1}} {
		p := m.search(good.end, func(s step) bool { return s.event == next.event && s.epoch == next.epoch })
		require.NotEmpty(t, p.steps, "%v", next)
		good.steps, good.end = append(good.steps, p.steps...), p.end
	}
	t.Logf("a failover in order:%v", good)
}

// Each rule of the safety argument is necessary, and two other rules are not.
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
		{"counted from the reply", countedFromReply, 0, true},
		{"replies unchecked", repliesUnchecked, 0, true},
		{"one lease too few", oneLeaseTooFew, 0, true},
		{"any configuration counts", anyConfiguration, 0, true},
		{"released and still counted", releasedAndCounted, 0, true},
		{"a late RELEASE ends what was renewed", releaseEndsNewer, 0, true},
		{"leases from before a restart are forgotten", leasesForgotten, 1, true},
		{"votes are forgotten", votesForgotten, 1, true},
		{"votes are reported before they are on disk", unsavedVotesReported, 1, true},
		// Checking replies (P-35) suffices without checking sends (P-36). A lease for an older
		// configuration also prevents a vote, so only the connection must belong to the current
		// configuration.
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

// A search without the symmetry reduction gives the same result.
func TestSymmetryReductionKeepsResults(t *testing.T) {
	tier.Slow(t)
	for _, without := range []defect{noDefect, anyConfiguration, votesForgotten, unsavedVotesReported} {
		m := &model{epochs: 1, crashes: 1, lease: 1, without: without}
		all := machine[state, step]{m.next, func(s state) state { return s }}.explore(state{}, isLate)
		some := m.search(state{}, isLate)
		require.Len(t, some.steps, len(all.steps), "defect %d", without)
		require.Less(t, some.seen, all.seen/3)
	}
}
