package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/supervised"
)

// The server may be outside the synchronous group, and the mode may be off.
//
// Rule: M-26.
func TestExplanationNamesEveryServerThatCannotStart(t *testing.T) {
	w := alone(t, 1)
	m := w.c.masters[0]
	server := replication.Addr{Host: "10.0.0.9", IP: "10.0.0.9", Port: 6379}
	w.c.recordConditions(m, server, "", map[string]string{membership.StartFailed: "cannot load its damaged file"})

	explanation, found := w.c.Explanation(m.name)
	require.True(t, found)
	require.Contains(t, explanation.Text(), "server 10.0.0.9:6379 cannot load its damaged file")

	w.c.now.Mono += supervised.ConditionTTL
	explanation, _ = w.c.Explanation(m.name)
	require.NotContains(t, explanation.Text(), "damaged file")
}
