package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Rule: O-150.
func TestAPollEndsARefusalThatIsNotRepeated(t *testing.T) {
	for _, tc := range []struct {
		holder     string
		polledAt   time.Duration
		refusal    string
		allRefused bool
	}{
		{"refused", refusalRepeatedWithin - 1, "NOAUTH", true},
		{"refused", refusalRepeatedWithin, "", false},
		{"other", refusalRepeatedWithin, "NOAUTH", false},
		{"other", pollAge, "", false},
	} {
		var f Fleet
		f.NoteRefusal("refused", "host", "NOAUTH", 0)
		f.NotePoll(tc.holder, tc.polledAt)
		assert.Equal(t, tc.refusal, f.Refusal(tc.polledAt), "%+v", tc)
		assert.Equal(t, tc.allRefused, f.AllRefuse(tc.polledAt), "%+v", tc)
	}
}
