package serverd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: M-11.
func TestKnownSentinels(t *testing.T) {
	s := &supervisor{Options: Options{Sentinels: []string{"configured"}}, known: []string{"configured", "gone", "listed", "up"}}
	reports := make([]membership.Report, len(s.known))
	s.updateKnown(reports, nil)
	require.Equal(t, []string{"configured", "gone", "listed", "up"}, s.known, "an isolated supervisor forgets no Sentinel")

	reports[3].SentinelID = "id"
	s.updateKnown(reports, []string{"listed", "new", "up"})
	require.Equal(t, []string{"up", "configured", "listed", "new"}, s.known)
}
