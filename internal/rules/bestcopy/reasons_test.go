package bestcopy

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/replication"
)

func TestWordingOfReasons(t *testing.T) {
	many := serverList{names: [namesShown]string{"m", "a", "b", "c"}, count: 6, hasMaster: true}
	for _, tc := range []struct {
		reason fmt.Stringer
		want   string
	}{
		{Reason{}, ""},
		{Risk{}, ""},
		{Loss{}, ""},
		{Objection{}, ""},
		{Reason{BetterCopy, "r", many}, "master m or a or b or c or 2 other servers may have a better copy than r"},
		{Risk{keys: 1, masterKeys: 2, IsEstimate: true}, "it has 1 key where the master had 2; " + TextEstimate},
		{Loss{sign: emptyStart, other: "r", otherKeys: 2}, "restarted empty; r has 2 keys"},
		{Loss{sign: emptyStart, other: "r", otherKeys: 2, keys: 3}, "restarted empty after holding 3 keys; r has 2"},
		{
			Loss{sign: lowerOffset, other: "r", missingBytes: 1, doubt: restartedTogether},
			"restarted 1 byte behind r, but both restarted together, as in a restore from a backup",
		},
		{Objection{sourceNotMaster, replication.Replica}, "is not a master either and reports role:slave"},
	} {
		assert.Equal(t, tc.want, tc.reason.String())
	}
}

// Rule: D-2.
func TestSavedKeyCount(t *testing.T) {
	var tracker KeyTracker
	var h History
	for _, step := range []struct {
		keys     int64
		isMaster bool
		at       time.Duration
		want     int64
	}{
		{10, false, 0, 10},
		{19, true, 0, 10},
		{20, false, 0, 20},
		{5, true, shrinkAfter - 1, 20},
		{5, false, shrinkAfter, 20},
		{5, true, shrinkAfter, 5},
	} {
		before := h.Keys
		assert.Equal(t, step.want != before, tracker.Observe(&h, step.keys, step.isMaster, step.at), "%+v", step)
		assert.Equal(t, step.want, h.Keys, "%+v", step)
	}
}

// Rule: D-8.
func TestWaitIsLoggedAgainOnlyIfItHasChanged(t *testing.T) {
	var log WaitLog
	for _, step := range []struct {
		cause         WaitCause
		deadline, now time.Duration
		want          bool
	}{
		{BetterCopy, 10, 0, true},
		{BetterCopy, 20, 1, false},
		{WritingFile, 10, 2, false},
		{WritingFile, 20, 3, true},
		{WritingFile, 30, 20, true},
	} {
		assert.Equal(t, step.want, log.Record(&Decision{Deadline: step.deadline, Reason: Reason{Cause: step.cause}}, step.now), "%+v", step)
	}
}
