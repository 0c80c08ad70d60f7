package hello

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSkewReason(t *testing.T) {
	for _, stamp := range []int64{599_500, 1_400_500} {
		require.Equal(t, "its time differs from this Sentinel's clock by 400 s", SkewReason(stamp, 1_000_000))
	}
}
