package failovertext

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"gosentinel/internal/rules/bestcopy"
)

// Rule: E-50.
func TestSelectionFailure(t *testing.T) {
	waits := bestcopy.Decision{Reason: bestcopy.Reason{Cause: bestcopy.BetterCopy}}
	for _, tc := range []struct {
		decision bestcopy.Decision
		isManual bool
		want     string
	}{
		{bestcopy.Decision{}, false, ""},
		{bestcopy.Decision{Guarded: true}, true, "Failover of 'm' aborted: "},
		{bestcopy.Decision{AwaitsMaster: true}, false, "Failover of 'm' refused: why"},
		{waits, false, "without risking data: why. Bring"},
		{waits, true, ""},
	} {
		line, ok := Selection{Master: "m", Decision: &tc.decision, IsManual: tc.isManual, Wait: "why"}.Failure()
		assert.Equal(t, tc.want != "", ok, line)
		assert.Contains(t, line, tc.want)
	}
}
