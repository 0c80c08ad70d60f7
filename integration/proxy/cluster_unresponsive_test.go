package proxy

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: P-71.
func TestUnresponsiveNodeDelaysOnlyItsSlots(t *testing.T) {
	t.Parallel()
	d := deployCluster(t, [3]int{})
	user := d.addUser(t, "")
	readOnly := address(d.bed)
	d = d.withProxy(t, "--read-only-listen", readOnly)
	for k, master := range d.masters() {
		own, healthy := shardTags[k], shardTags[(k+1)%len(shardTags)]
		pinger, transaction, waiting, reader := d.login(t, user), d.login(t, user), d.login(t, user), dialWire(t, readOnly)
		waiting.expect("OK", "SET", own, "own")
		reader.expect("PONG", "PING")

		master.Signal(syscall.SIGSTOP)
		// These are in flight before the proxy notices.
		pinger.send("PING")
		reader.send("PING")
		transaction.send("MULTI")
		waiting.send("GET", own)
		subscriber := d.login(t, user)
		pinger.expectNext("PONG")
		reader.expectNext("PONG")
		transaction.expectNext("OK")
		transaction.expect("QUEUED", "SET", healthy, "healthy")
		require.Contains(t, transaction.do("EXEC"), "OK")

		require.Contains(t, subscriber.do("SUBSCRIBE", own), "subscribe")
		pinger.do("PUBLISH", own, "news")
		require.Contains(t, subscriber.read(), "news")
		caching := d.connect(t)
		require.Contains(t, caching.do("HELLO 3 AUTH", user, "pw"), "standalone")
		caching.expect("OK", "CLIENT TRACKING on")
		caching.send("GET", healthy)
		require.Equal(t, "healthy", caching.readPastFlush())

		master.Signal(syscall.SIGCONT)
		waiting.expectNext("own")
		caching.send("GET", own)
		require.Equal(t, "own", caching.readPastFlush())
		waiting.expect("OK", "SET", own, "changed")
		require.Contains(t, caching.readPastFlush(), own)
	}
}

// readPastFlush skips the invalidations of all keys that follow a failed server connection.
func (c *wireClient) readPastFlush() string {
	for {
		got := c.read()
		if got != "[invalidate nil]" {
			return got
		}
	}
}
