package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-73.
func TestCrossSlotRefusalIsLoggedWithoutKeys(t *testing.T) {
	const a, b = "{a}private", "{b}private"
	for name, refuse := range map[string]func(c *client, s *server){
		"EVAL":  func(c *client, _ *server) { c.send("EVAL private 2 " + a + " " + b).expect(crossSlot) },
		"WATCH": func(c *client, _ *server) { c.send("WATCH " + a + " " + b).expect(crossSlot) },
		"INCR": func(c *client, _ *server) {
			c.send("MULTI", "GET "+a, "INCR "+b, "EXEC").expect(ok, queued, crossSlot, aborted)
		},
		"NEW.SET": func(c *client, s *server) {
			s.scripted["COMMAND GETKEYS"] = array(bulk(a), bulk(b))
			c.send("NEW.SET " + a + " " + b).expect(crossSlot)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, first, _ := startCluster(t)
			refuse(h.connect(), first)
			require.Equal(t, 1, strings.Count(h.logged(), "CROSSSLOT"))
			require.Contains(t, h.logged(), "command="+name+" ")
			require.NotContains(t, h.logged(), "private")
		})
	}
}

// Redisson renews all of its locks with one script, unless lockWatchdogBatchSize is 1.
//
// Rule: P-73.
func TestCrossSlotRefusalsAreLoggedOnceAMinute(t *testing.T) {
	h, first, second := startCluster(t, twoWorkers)
	c, other := h.connect(), h.connect()
	c.roundTrip(second, "EVAL renew 1 a")
	c.roundTrip(first, "EVAL renew 1 b")
	require.NotContains(t, h.logged(), "CROSSSLOT")

	c.send("EVAL renew 2 a b").expect(crossSlot)
	h.advance(time.Minute - time.Millisecond)
	c.send("EVAL renew 2 a b").expect(crossSlot)
	other.send("RENAME a b").expect(crossSlot)
	require.Equal(t, 1, strings.Count(h.logged(), "CROSSSLOT"))

	h.advance(time.Millisecond)
	c.send("EVAL renew 2 a b").expect(crossSlot)
	require.Equal(t, 2, strings.Count(h.logged(), "CROSSSLOT"))
	require.Contains(t, h.logged(), "suppressed=2")
}
