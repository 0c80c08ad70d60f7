package problems

import (
	"fmt"
	"time"
)

// RunIDConflict tracks another process that announces this Sentinel's run ID, as happens when
// sentinel.conf was copied. Peers count the two as one voter. The zero value has no conflict.
//
// Rule: B-932.
type RunIDConflict struct {
	active    bool
	firstSeen time.Duration
	lastSeen  time.Duration
	logged    bool
	loggedAt  time.Duration
}

// Observe records a hello of the other process. It returns the warning to log, or "" if one was
// logged less than RepeatAfter ago.
func (c *RunIDConflict) Observe(now time.Duration, runID string, ip, port []byte) string {
	c.lastSeen = now
	if !c.active {
		c.active, c.firstSeen = true, now
	}
	if c.logged && now-c.loggedAt < RepeatAfter {
		return ""
	}
	c.logged, c.loggedAt = true, now
	return fmt.Sprintf("Another process announces this Sentinel's run ID %s from %q port %q, so the two count as one voter. Give it a different sentinel myid",
		runID, ip[:min(len(ip), 64)], port[:min(len(port), 8)])
}

// Expire ends a conflict whose last hello is older than timeout. It returns the line to log, or "".
func (c *RunIDConflict) Expire(now, timeout time.Duration) string {
	if !c.active || now-c.lastSeen <= timeout {
		return ""
	}
	c.active = false
	return fmt.Sprintf("No other process announces this Sentinel's run ID now; the conflict lasted %d s", (c.lastSeen-c.firstSeen)/time.Second)
}
