package pacing

import "time"

const (
	// rapidRedialWindow is for how long a refusing master is redialled rapidly. Then the limit is ten dials a second.
	rapidRedialWindow = 2 * time.Second
	// awaitedRedial is how often a master is dialled while a failover waits for it (D-8).
	awaitedRedial = 100 * time.Millisecond
	// interruptedRedial is the least time between two connections that a synchronous master closes.
	interruptedRedial = 20 * time.Millisecond
)

// Redial describes a master whose command connection is closed.
type Redial struct {
	IsDown            bool          // it is SDOWN
	IsAwaited         bool          // a failover waits for it to return
	IsSyncInterrupted bool          // it wants synchronous mode, and has closed its last connection while it was responding
	ActsOnLoss        bool          // a restart without its data can cause a failover
	IsRefusing        bool          // its host has refused the last attempt
	RefusingFor       time.Duration // since the first consecutive refusal
	SinceReply        time.Duration // since its last valid reply to PING
	RefusedAfter      time.Duration // the setting; 0 = off
	WatchGap          time.Duration // the least time between dials that watch for its return
}

// Gap returns the interval between connection attempts, which is at most usual. A master is redialled sooner to detect
// in time that its process has ended, or that it has restarted without its data, before its replicas copy the empty
// data set.
//
// Rule: B-111, G-43, G-52.
func (r Redial) Gap(usual time.Duration) time.Duration {
	switch {
	case r.IsDown && !r.IsAwaited:
		return usual
	// Every Sentinel must see an awaited master return before any of them promotes a worse copy.
	case r.IsDown:
		return min(usual, max(awaitedRedial, r.WatchGap))
	// Turning the mode on closes the connection (SY-17). A crash soon after must not be noticed late.
	case r.IsSyncInterrupted:
		return min(usual, interruptedRedial)
	// An exiting process may still accept a connection and close it, so a recent reply also justifies rapid attempts.
	case !r.IsRefusing && r.SinceReply > rapidRedialWindow:
		return usual
	}
	gap := usual
	if r.RefusedAfter > 0 {
		gap = max(r.RefusedAfter/10, 10*time.Millisecond)
	}
	if r.ActsOnLoss {
		gap = min(gap, max(20*time.Millisecond, r.WatchGap))
	}
	if r.IsRefusing && r.RefusingFor > rapidRedialWindow {
		gap = max(gap, 100*time.Millisecond)
	}
	return min(gap, usual)
}
