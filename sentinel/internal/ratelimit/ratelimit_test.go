package ratelimit

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBurstAndRefill(t *testing.T) {
	var b Bucket
	for _, step := range []struct {
		now    time.Duration
		tokens int
	}{{0, 3}, {time.Second - 1, 0}, {time.Second, 1}, {time.Hour, 3}} {
		for range step.tokens {
			require.True(t, b.Take(step.now, time.Second, 3), step.now)
		}
		require.False(t, b.Take(step.now, time.Second, 3), step.now)
	}
}
