package refusal

// Lease is a reason not to grant a proxy a lease. Its text is a code in the reply to SENTINEL LEASE,
// so it must not be reworded.
//
// Rule: P-20, P-21.
type Lease string

func (r Lease) String() string { return string(r) }

// Reasons not to grant a lease.
const (
	LeaseUpgrade Lease = "upgrade" // the proxy does not support synchronous mode
	LeaseYoung   Lease = "young"   // the Sentinel does not know the voters yet, or earlier leases are still valid
	LeaseVote    Lease = "vote"    // its vote may elect a leader
	LeaseSave    Lease = "save"    // it cannot save its state
	LeaseDown    Lease = "down"    // the master is down, or soon may be
	LeaseRestart Lease = "restart" // the master may have restarted and lost data
	LeaseSync    Lease = "sync"    // synchronous mode withholds leases
	LeaseLimit   Lease = "limit"   // the request is outdated, or there are too many holders
)
