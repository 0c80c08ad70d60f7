package connerr

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: B-303, B-304, B-305.
func TestClassifyPing(t *testing.T) {
	for reply, want := range map[string]PingReply{
		"PONG": PingPong, "LOADING x": PingNotReady, "MASTERDOWN x": PingNotReady, "NOAUTH x": PingNoAuth,
		"MISCONF x": PingMisconf, "BUSY x": PingBusy, "NOPERM x": PingOther, "": PingOther,
	} {
		require.Equal(t, want, ClassifyPing(reply), reply)
	}
}
