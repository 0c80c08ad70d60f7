package proxyd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/guard"
)

// Rule: P-56: what was sent before a hold is answered, however long it takes the master; nothing new is sent.
func TestAHoldLetsWritesEnd(t *testing.T) {
	shown := guard.Lease{Until: time.Minute, Sends: true, Ends: true}
	var h byHand
	require.Equal(t, shown, h.limit(shown, time.Second))
	h = byHand{till: time.Now(), lease: 2 * time.Second}
	require.Equal(t, guard.Lease{Until: time.Minute, Ends: true}, h.limit(shown, time.Second))
	require.Equal(t, guard.Lease{Until: time.Minute}, h.limit(shown, 3*time.Second))
}
