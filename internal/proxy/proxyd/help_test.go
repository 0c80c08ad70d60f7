package proxyd

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpMatchesTheParser(t *testing.T) {
	required := []string{"--listen", "127.0.0.1:6379", "--master", "mymaster", "--sentinel", "127.0.0.1:26379"}
	defaults, err := Parse(required)
	require.NoError(t, err)
	var names []string
	for _, o := range Options() {
		names = append(names, o.Name)
		if _, err := strconv.Atoi(o.Default); err != nil && o.Default != "yes" && o.Default != "no" {
			continue // the default is computed, or there is none
		}
		explicit, err := Parse(append(slices.Clone(required), "--"+o.Name, o.Default))
		require.NoError(t, err)
		require.Equal(t, defaults, explicit, "default of %s", o.Name)
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(options)), names)
}
