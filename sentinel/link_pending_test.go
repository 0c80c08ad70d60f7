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
	var q pendings
	q.list = []pending{{is: sendPing, at: time.Minute}, {vote: true, at: time.Minute}, {vote: true, at: time.Minute}}
	q.head = 1
	q.age(time.Second)
	require.Equal(t, []pending{{is: sendPing, at: time.Minute}, {vote: true, at: 59 * time.Second, slept: time.Second}, {vote: true, at: 59 * time.Second, slept: time.Second}}, q.list)
	q.head = 0
	q.age(time.Second)
	require.Equal(t, time.Minute, q.list[0].at)
}
