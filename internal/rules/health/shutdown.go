package health

import "time"

// ShutdownWait follows a master that has received SHUTDOWN and waits for lagging replicas. It replies to PING
// meanwhile, but accepts no writes and will not serve again. The zero value is no wait.
//
// Rule: B-413.
type ShutdownWait struct {
	SeenAt time.Duration // the first INFO that showed it
	endsAt time.Duration // when the master gives up on its replicas
	// hasCompleteReplica stays set during SDOWN, so that a promotion, which disconnects that replica, does not end SDOWN.
	hasCompleteReplica bool
}

// Active reports whether the master's last INFO showed the wait.
func (w *ShutdownWait) Active() bool { return w.SeenAt != 0 }

// Observe records an INFO that shows the wait and its remaining time. hasCompleteReplica says that a failover would
// promote a replica that has all writes, and isDown that the master is SDOWN.
func (w *ShutdownWait) Observe(now, remaining time.Duration, hasCompleteReplica, isDown bool) {
	if !w.Active() {
		w.SeenAt = now
	}
	w.endsAt = now + remaining
	w.hasCompleteReplica = w.hasCompleteReplica && isDown || hasCompleteReplica
}

// DownTime returns when the master is SDOWN because of its shutdown, or false if there is no such time yet.
// hasExited says that its host refuses connections.
func (w *ShutdownWait) DownTime(downAfter time.Duration, hasExited bool) (time.Duration, bool) {
	at := w.SeenAt + downAfter + 1
	switch {
	case !w.Active():
		return 0, false
	case w.hasCompleteReplica:
		return at, true
	// An earlier promotion would lose the writes that the replicas can still receive. A master that is
	// demoted just before it exits can also take a full sync, and then refuses to exit during its rewrite.
	case !hasExited:
		return 0, false
	}
	return max(at, w.endsAt), true
}
