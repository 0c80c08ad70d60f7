package membership

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: M-145.
func TestLabelNamesOnePosition(t *testing.T) {
	const history = "0123456789abcdef0123456789abcdef01234567"
	label := LabelOf(history, 1<<40)
	require.Equal(t, "0123456789abcdef012345670000010000000000", label, "the format is stored")
	require.EqualValues(t, 1<<40, LabelledOffset(label, history))
	for _, id := range []string{"", history, label[:39], label + "0", "f" + label[1:], label[:24] + strings.Repeat("f", 16), label[:24] + "-000000000000001"} {
		require.EqualValues(t, -1, LabelledOffset(id, history), id)
	}
	require.EqualValues(t, -1, LabelledOffset(label, ""))
	require.EqualValues(t, -1, LabelledOffset(label, label))
}

// Rule: M-145, M-146.
func TestEverySentinelMustAcceptALabel(t *testing.T) {
	of := func(id string, v LabelVerdict) Report { return Report{SentinelID: id, Voters: 3, Label: v} }
	a, b := of("a", LabelAccepted), of("b", LabelAccepted)
	for name, tc := range map[string]struct {
		reports     []Report
		stop, start LabelVerdict
	}{
		"all accept":            {[]Report{a, b, of("c", LabelAccepted)}, LabelAccepted, LabelAccepted},
		"one waits":             {[]Report{a, b, of("c", LabelPending)}, LabelPending, LabelPending},
		"one refuses":           {[]Report{a, b, of("c", LabelRefused)}, LabelRefused, LabelRefused},
		"one runs 0.8.0":        {[]Report{a, b, of("c", "")}, LabelRefused, LabelRefused},
		"one does not reply":    {[]Report{a, b, {}}, LabelRefused, LabelPending},
		"one has two addresses": {[]Report{a, b, b}, LabelRefused, LabelPending},
		"none replies":          {nil, LabelRefused, LabelPending},
	} {
		require.Equal(t, tc.stop, StopVerdict(tc.reports), name)
		require.Equal(t, tc.start, StartVerdict(tc.reports, time.Second, time.Second), name)
	}
	require.Equal(t, LabelRefused, StartVerdict(nil, time.Minute, 0))
	require.Equal(t, LabelRefused, StartVerdict([]Report{a, b}, 3*time.Second, 3*time.Second))
	require.True(t, MostAcceptLabel([]Report{a, b}))
	require.False(t, MostAcceptLabel([]Report{a, a}))
}
