package tier

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVariableEnablesItsTierAndTheEarlierOnes(t *testing.T) {
	for value, want := range map[string]int{"": 2, "quick": 2, "slow": 3, "nightly": 4} {
		t.Setenv(Variable, value)
		ran := 0
		for _, declare := range []func(testing.TB){Quick, OnRequest, Slow, Nightly} {
			t.Run(value, func(t *testing.T) {
				declare(t)
				ran++
			})
		}
		require.Equal(t, want, ran, value)
	}
	_, err := Parse("all")
	require.ErrorContains(t, err, "use quick, slow, gate or nightly")
}
