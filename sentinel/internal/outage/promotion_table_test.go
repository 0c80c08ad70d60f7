package outage

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/sentinel/status"
)

// Rule: O-38.
func TestOnlyTheCurrentPromotionCounts(t *testing.T) {
	promote := func(r *Report) { r.Promoted(2*ms, Promotion{Address: "b:1", Epoch: 5}) }
	for _, tc := range []struct {
		name  string
		story func(r *Report)
		want  bool
	}{
		{"promoted", promote, true},
		{"promoted in another epoch", func(r *Report) { r.Promoted(ms, Promotion{Epoch: 4}) }, false},
		{"only voted", func(r *Report) { r.VotedFor(ms, "s:2", 5) }, false},
		{"only confirmed the master", func(r *Report) { r.MasterConfirmed(ms, 5) }, false},
		{"elected again", func(r *Report) { promote(r); r.Elected(3*ms, 2, 3, 2) }, false},
	} {
		r := open(CauseDown)
		tc.story(r)
		assert.Equal(t, tc.want, r.HasPromoted(5), tc.name)
	}
}

// Rule: O-122.
func TestAPossibleLossBelongsToOneAttempt(t *testing.T) {
	for _, tc := range []struct {
		name string
		next func(r *Report)
		want string
	}{
		{"promoted", func(r *Report) { r.Promoted(2*ms, Promotion{Address: "b:1"}) }, "accepted"},
		{"aborted", func(r *Report) { r.Aborted(2*ms, 1, PromotionTimeout) }, ""},
		{"elected again", func(r *Report) { r.Elected(2*ms, 2, 3, 2) }, ""},
	} {
		r := Open(0, Start{MayChangeMembers: true})
		r.PossibleLoss(ms, "accepted", "FORCE was given")
		tc.next(r)
		assert.Equal(t, tc.want, r.Snapshot().Loss, tc.name)
		assert.False(t, r.IsMemberChange(), "%s: the stored report needs a final version", tc.name)
	}
}

// Rule: O-39.
func TestSelectionMarksTheReplicaAndTakesOverFromTheCluster(t *testing.T) {
	for cause, want := range map[string]string{status.CauseCluster: CauseDown, CauseManual: CauseManual} {
		r := open(cause)
		r.Selected(ms, "c:1", []status.Standing{{Replica: "b:1", Because: "it lags"}, {Replica: "c:1", Because: "highest offset"}})
		s := r.Snapshot()
		assert.Equal(t, want, s.Cause)
		assert.Empty(t, s.Candidates[0].Verdict)
		assert.EqualValues(t, "chosen", s.Candidates[1].Verdict)
		assert.Equal(t, "selected c:1: highest offset", s.Marks[0].Text)
	}
}
