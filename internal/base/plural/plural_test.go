package plural

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCount(t *testing.T) {
	for n, want := range []string{"0 replicas", "1 replica", "2 replicas"} {
		require.Equal(t, want, Count(n, "replica"))
	}
}
