package syncrep

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Rule: SY-29.
func TestRepairStartsAfterAnUninterruptedLead(t *testing.T) {
	var plan RepairPlan
	for _, step := range []struct {
		runID string
		leads bool
		now   time.Duration
		want  bool
	}{
		{"a", true, 0, false},
		{"a", true, repairDelay, true},
		{"b", true, repairDelay, false},
		{"b", false, 2 * repairDelay, false},
		{"b", true, 2 * repairDelay, false},
		{"b", true, 3 * repairDelay, true},
	} {
		plan.Select(step.runID)
		assert.Equal(t, step.want, plan.Advance(step.leads, step.now), "%+v", step)
	}
}

// Rule: SY-7.
func TestClassifyNoticeError(t *testing.T) {
	for text, want := range map[string]NoticeError{
		"ERR Unknown sentinel subcommand 'SYNC'": NoticeUnknown,
		"ERR unknown subcommand 'SYNC'":          NoticeUnknown,
		"NOPERM User has no permissions":         NoticeDenied,
		"ERR No such master with that name":      NoticeInconclusive,
	} {
		assert.Equal(t, want, ClassifyNoticeError(text), text)
	}
}
