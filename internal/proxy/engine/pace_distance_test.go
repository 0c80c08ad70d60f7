package engine

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-124.
func TestDistanceDoesNotSlowThePace(t *testing.T) {
	const roundTrip = 140 * time.Millisecond
	var p pace
	now := time.Hour
	for range maxConnecting {
		require.True(t, p.admitsDedicated(now, roundTrip))
		p.begin(now, dedicated)
	}

	p = pace{}
	first := p.begin(now, dedicated)
	require.False(t, p.admitsPop(now))
	now += handshakeTrips*roundTrip + handshakeCost
	p.end(now, first)
	p.succeeded(now, roundTrip, first, rand.New(rand.NewPCG(1, 2)))
	require.True(t, p.admitsPop(now))
	require.EqualValues(t, maxConnecting, p.limit(now))
}
