package sentinel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/disk"
)

// A Sentinel that cannot write its file at startup may have lost votes. It abstains for 5 s, and then votes only above
// the epochs that it has seen. Rule: E-45, S-2.
func TestStartWithoutAWritableFile(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 2))
	r.step(Persisted{Reason: "Read-only file system"})
	vote := func(epoch string) string {
		return r.line("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", epoch, peerID(0))
	}
	const none = "*3\r\n:0\r\n$1\r\n*\r\n:0"
	require.Equal(t, none, vote("3"))
	r.wait(disk.SuspensionSpan - 1)
	require.Equal(t, none, vote("5"))
	r.wait(1)
	require.Equal(t, none, vote("5"), "an epoch heard of while it listened")
	require.Equal(t, "*3\r\n:0\r\n$40\r\n"+peerID(0)+"\r\n:6", vote("6"))
}

// A save that fails later has lost no vote. Rule: E-43, R-8.
func TestLaterWriteFailureDoesNotSuspendVoting(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 2))
	r.do("sentinel", "flushconfig")
	r.step(Persisted{Seq: 1, Reason: "No space left on device"})
	require.Contains(t, r.line("sentinel", "is-master-down-by-addr", "10.0.0.1", "6379", "3", peerID(0)), peerID(0))
}

// While it abstains, it starts no election, not even a manual one, because the previous process may have voted for
// another candidate. Rule: E-45, S-2.
func TestStartWithoutAWritableFileStartsNoElection(t *testing.T) {
	boot := around(watched("mm", "10.0.0.1", 6379, 1), 1, 2)
	boot.Masters[0].DownAfter = time.Second
	r := newRig(t, boot)
	r.step(Persisted{Reason: "Read-only file system"})
	require.Equal(t, "-ERR The configuration could not be saved at startup, so no failover can start in the first 5 seconds",
		r.line("sentinel", "failover", "mm"))
	events := strings.Join(told(r.wait(disk.SuspensionSpan-1)), "\n")
	require.Contains(t, events, "+odown")
	require.NotContains(t, events, "+try-failover")
	require.Contains(t, strings.Join(told(r.wait(time.Second)), "\n"), "+try-failover")
}
