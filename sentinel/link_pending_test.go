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
	var q pendingQueue
	q.list = []pending{{kind: sendPing, sentAt: time.Minute}, {isVoteRequest: true, sentAt: time.Minute}, {isVoteRequest: true, sentAt: time.Minute}}
	q.head = 1
	q.backdate(time.Second)
	require.Equal(t, []pending{{kind: sendPing, sentAt: time.Minute}, {isVoteRequest: true, sentAt: 59 * time.Second, slept: time.Second}, {isVoteRequest: true, sentAt: 59 * time.Second, slept: time.Second}}, q.list)
	q.head = 0
	q.backdate(time.Second)
	require.Equal(t, time.Minute, q.list[0].sentAt)
}
