package hostplan

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-121.
func TestPlanOmitsSeeds(t *testing.T) {
	describe := func(before, after string) []string {
		return WithoutSeeds(Files{"sentinel.conf": []byte(before)}.Describe(Files{"sentinel.conf": []byte(after)}))
	}
	const group = "sentinel monitor m a 6379 2\nsentinel known-replica m dead 6379\n"
	require.Equal(t, []string{"change sentinel.conf", "  update the list of hosts"},
		describe(group, "sentinel monitor m dead 6379 2\nsentinel known-replica m a 6379\n"))
	require.Equal(t, []string{"change sentinel.conf", "  + sentinel monitor other x 6379 2"}, describe(group, group+"sentinel monitor other x 6379 2\n"))
	require.Equal(t, []string{"change sentinel.conf", "  - sentinel monitor m ... 6379 2", "  update the list of hosts", "  + sentinel monitor m ... 6379 3"},
		describe(group, "sentinel monitor m dead 6379 3\nsentinel known-replica m a 6379\n"))
}
