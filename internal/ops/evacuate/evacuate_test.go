package evacuate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
)

// Rule: G-88.
func TestDrainRetriesThroughEverySentinel(t *testing.T) {
	for want, via := range map[string][]contact{
		"bab": {{address: "a", isGosentinel: true}, {address: "b", isGosentinel: true}, {address: "v"}},
		"aaa": {{address: "a", isGosentinel: true}, {address: "v"}},
		"wvw": {{address: "v"}, {address: "w"}},
	} {
		m, got := &Move{via: via}, ""
		for range want {
			m.rotate()
			got += m.via[0].address
		}
		require.Equal(t, want, got)
	}
}

// Rule: G-88, O-63.
func TestOutcome(t *testing.T) {
	require.NoError(t, Options{}.Outcome([]*Move{{Result: Moved}, {Result: Planned}}))
	for want, moves := range map[admin.Kind][]*Move{
		admin.Failed:   {{Result: Failed}},
		admin.TimedOut: {{Result: TimedOut}, {Result: Failed}},
		admin.Partial:  {{Result: TimedOut}, {Result: Moved}},
	} {
		var typed *admin.Error
		require.ErrorAs(t, Options{}.Outcome(moves), &typed)
		require.Equal(t, want, typed.Kind)
	}
}
