package status

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-35.
func TestLasting(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"0.0 ms": 0, "8.9 ms": 8900 * time.Microsecond, "108 ms": 108 * time.Millisecond, "1.07 s": 1070 * time.Millisecond,
		"42 s": 42 * time.Second, "4 min": 4 * time.Minute, "3 h": 3 * time.Hour, "5 days": 121 * time.Hour,
	} {
		require.Equal(t, want, Lasting(d))
	}
}

// Rule: O-140.
func TestIsProblem(t *testing.T) {
	for _, tc := range []struct {
		code, level string
		want        bool
	}{
		{"replica-down", FindingWarning, true},
		{"quorum-one", FindingInfo, false},
		{"two-sentinels", FindingWarning, false},
		{"takeover-always", FindingWarning, false},
		{"open-port", FindingWarning, false},
		{"lost-master", FindingWarning, false},
	} {
		require.Equal(t, tc.want, Finding{Code: tc.code, Level: tc.level}.IsProblem(), tc.code)
	}
}

func TestServerProblemsThatAreFindings(t *testing.T) {
	for code, want := range map[ProblemCode]bool{
		ProblemSyncLoop: true, ProblemOutOfMemory: true, ProblemPersistence: true, ProblemLagging: false, ProblemImporting: false,
	} {
		_, isFinding := ServerProblem{Code: code}.Finding("m")
		require.Equal(t, want, isFinding, code)
	}
}

// Rule: O-26.
func TestEveryJSONKeyIsSnakeCase(t *testing.T) {
	for _, value := range []any{Detail{}, ReplicaDetail{}, PeerDetail{}, ClusterHost{}, SyncStatus{}, Explanation{}, Report{}} {
		text, err := json.Marshal(value)
		require.NoError(t, err)
		require.NotRegexp(t, `"[A-Z]\w*":`, string(text), "a field of %T lacks a tag", value)
	}
}
