package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A vote request from before the host was suspended is backdated, because its reply may be that old. A PING is not: its
// reply shows that the instance is alive, whenever it was sent.
//
// Rule: I-16, E-34.
func TestWhatWasAskedBeforeASleepIsOlder(t *testing.T) {
	var cn conn
	cn.pending.Push(pending{kind: sendPing, sentAt: time.Minute})
	cn.pending.Push(pending{isVoteRequest: true, sentAt: time.Minute})
	cn.backdatePending(time.Second)
	require.Equal(t, []pending{{kind: sendPing, sentAt: time.Minute}, {isVoteRequest: true, sentAt: 59 * time.Second, slept: time.Second}}, cn.pending.All())
}
