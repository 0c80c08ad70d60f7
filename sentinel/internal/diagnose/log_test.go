package diagnose

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
)

// Rule: G-7.
func TestLog(t *testing.T) {
	finding := func(code Code, cause string) Finding {
		return Finding{Code: code, Subject: Subject{Name: "mm"}, Cause: cause}
	}
	const notice, warning = event.LevelNotice, event.LevelWarning
	var log Log
	for _, step := range []struct {
		name  string
		at    time.Duration
		found List
		want  []LogLine
	}{
		{"a warning begins", 0, List{finding(CodeHeld, "a")}, []LogLine{{warning, "Finding held mm: a"}}},
		{"it pauses", 50 * time.Second, nil, nil},
		{"it returns with another text", 55 * time.Second, List{finding(CodeHeld, "b")}, nil},
		{"events cover a replica that is down", 100 * time.Second, List{finding(CodeReplicaDown, "c")}, nil},
		{"each setting has a line", 115 * time.Second, List{finding(CodeUnmatchedZone, "d"), finding(CodeUnmatchedZone, "e")},
			[]LogLine{{notice, "Finding unmatched-zone mm: d"}, {notice, "Finding unmatched-zone mm: e"}, {notice, "Finding held mm resolved"}}},
		{"one setting is repaired", 175 * time.Second, List{finding(CodeUnmatchedZone, "e")}, []LogLine{{notice, "Finding unmatched-zone mm resolved"}}},
	} {
		require.Equal(t, step.want, log.Update(step.found, step.at), step.name)
	}
	require.Equal(t, 65*time.Second, log.Age(new(finding(CodeUnmatchedZone, "e")), 180*time.Second))
	require.Zero(t, log.Age(new(finding(CodeHeld, "a")), 180*time.Second))
}
