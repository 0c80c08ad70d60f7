package health

import "time"

const (
	// strandedWindow is how long after a demotion clients may still be routed to the former master.
	// It is twice a common DNS TTL; load balancer checks and pod labels follow sooner.
	strandedWindow = 2 * time.Minute
	// sameDisconnection is how far apart the signs of one CLIENT KILL can be: a Sentinel sends it, and
	// then sees its own Pub/Sub connection close. It is below the shortest pause.
	sameDisconnection = time.Second
)

// strandedPauses precede the further disconnections. The second follows three HAProxy checks at
// intervals of 1 s, even if each times out. The third follows checks at intervals of 2 s or a pod label's
// update, and the last a DNS TTL of 60 s. There are few, because each also disconnects the server's readers.
var strandedPauses = [...]time.Duration{2 * time.Second, 3 * time.Second, 10 * time.Second, time.Minute}

// StrandedWriters decides when to disconnect the clients of a demoted master again, because a load
// balancer or DNS may have sent them back to it. The zero value describes a server that has not been a master.
//
// Rule: B-735.
type StrandedWriters struct {
	wasMaster bool
	watching  bool
	demotedAt time.Duration

	// disconnections counts those of all Sentinels since the watch began.
	disconnections int
	disconnectedAt time.Duration
	// errors is the server's number of error replies in the first INFO after disconnectedAt.
	errors int64
}

// WasMaster records that the server has the master role, or that the first disconnection is still to come.
func (s *StrandedWriters) WasMaster() { *s = StrandedWriters{wasMaster: true} }

// Watching reports whether another disconnection may follow, as of the server's last INFO.
func (s *StrandedWriters) Watching() bool { return s.wasMaster || s.watching }

// Observe takes an INFO reply in which the server is a replica, and reports whether to disconnect its
// clients. disconnectedAt is when it last lost them, through any Sentinel.
func (s *StrandedWriters) Observe(info string, now, disconnectedAt time.Duration) bool {
	errors := number(info, "total_error_replies")
	if s.wasMaster {
		*s = StrandedWriters{watching: true, demotedAt: now, disconnectedAt: now, errors: errors}
		return false
	}
	if !s.watching {
		return false
	}
	if disconnectedAt > s.disconnectedAt+sameDisconnection {
		s.disconnections++
		s.disconnectedAt, s.errors = disconnectedAt, errors
	}
	if s.disconnections == len(strandedPauses) || now-s.demotedAt > strandedWindow {
		s.watching = false
		return false
	}
	if now < s.disconnectedAt+strandedPauses[s.disconnections] {
		return false
	}
	// A writable replica accepts a stranded client's writes, so it shows no sign of one.
	if field(info, "slave_read_only") == "0" {
		return true
	}
	// Any error counts, because Redis 6.2 counts a script's rejected write as ERR.
	return errors != s.errors
}
