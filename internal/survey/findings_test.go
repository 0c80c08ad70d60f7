package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel"
)

// Rule: O-140.
func TestFindingsOfOlderSentinelsGetTheirFields(t *testing.T) {
	s := Sentinel{Masters: []Master{{Name: "m", Fields: Fields{"ip": "10.0.0.1", "port": "6379"}}}}
	f := s.withFieldsFromText(sentinel.Finding{Master: "m", Text: "the disk of 10.0.0.1:6379 is slow. Check it. Replace it"})
	require.Equal(t, []string{"10.0.0.1:6379", "the disk of 10.0.0.1:6379 is slow", "Check it. Replace it"}, []string{f.Server, f.Cause(), f.Step})
	f = s.withFieldsFromText(sentinel.Finding{Master: "m", Text: "110.0.0.1:63790 has priority 0"})
	require.Equal(t, []string{"", f.Text, ""}, []string{f.Server, f.Cause(), f.Step})
}

// Rule: O-70, O-142.
func TestRepliesOfOlderSentinelsGetTheirFields(t *testing.T) {
	current := sentinel.ClusterHost{IfLost: "nobody", Means: "a: run: b", Cause: "a", Fix: "run: b"}
	require.Equal(t, current, withCauseAndFix(current))
	host := withCauseAndFix(sentinel.ClusterHost{IfLost: "nobody", Means: "a: b: start h:1"})
	require.Equal(t, []string{"a: b", "start h:1"}, []string{host.Cause, host.Fix})

	const blocked = "the failover is blocked. Bring a missing member back"
	const withForce = blocked + ", or run SENTINEL FAILOVER m FORCE to accept the loss of acknowledged writes"
	replicas := []sentinel.Reason{
		{Text: "any wording", Data: map[string]any{"replica": "new:1", "verdict": "rejected", "because": "priority 0"}},
		{Text: "old:1 rejected: down", Data: map[string]any{"replica": "old:1", "verdict": "rejected"}},
	}
	s, e := &Sentinel{}, &sentinel.Explanation{Sentence: withForce, Reasons: []sentinel.Reason{{Code: "replicas", Sub: replicas}}}
	s.completeExplanation(&Master{Name: "m"}, e)
	require.Equal(t, []any{blocked, "priority 0", "down"}, []any{e.Sentence, replicas[0].Data["because"], replicas[1].Data["because"]})
	require.Equal(t, blocked, s.withFieldsFromText(sentinel.Finding{Text: withForce}).Text)
}
