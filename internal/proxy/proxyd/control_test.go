package proxyd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/guard"
)

// Rule: P-56: what was sent before a hold is answered, however long it takes the master; nothing new is sent.
func TestAHoldLetsWritesEnd(t *testing.T) {
	shown := guard.Lease{Until: time.Minute, CanSend: true}
	var h byHand
	require.Equal(t, shown, h.limit(shown))
	h = byHand{till: time.Now()}
	require.Equal(t, guard.Lease{Until: time.Minute}, h.limit(shown))
}
