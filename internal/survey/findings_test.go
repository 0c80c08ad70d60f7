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
