package supervised

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// Rule: M-141.
func TestGroupShareIsTheSmallestReported(t *testing.T) {
	group := membership.GroupShare{IsComplete: true}
	for _, text := range []string{"", "900", "300", "-1", "plenty", "500"} {
		p := Process{IsSupervised: true}
		p.RecordReport(map[string]string{membership.OwnShare: text}, 0)
		group = p.AddShare(group)
	}
	require.Equal(t, membership.GroupShare{Smallest: 300, IsComplete: true}, group)
	require.Equal(t, membership.GroupShare{Smallest: 300}, new(Process).AddShare(group), "a server whose supervisor has not registered")
}
