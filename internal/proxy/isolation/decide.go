package isolation

import "time"

const (
	// MaxSightingAge is how long a master's reply to a Sentinel shows that it is up. It allows a
	// second each for the Sentinel's PING period, the proxy's polling period and the network.
	MaxSightingAge = 3 * time.Second
	// MinGrace is how long the evidence must last. It exceeds MaxSightingAge, so that a dead master
	// never looks like a partition.
	MinGrace = MaxSightingAge + time.Second
)

// Evidence is what a proxy knows about its network paths.
type Evidence struct {
	Sentinels, ConnectedSentinels int
	// UnreachableServers counts those whose host neither accepts nor refuses a connection.
	Servers, UnreachableServers int

	MasterFails   bool // the proxy cannot connect to the master, and gets no replies from it
	MasterSighted bool // a connected Sentinel has had its reply within MaxSightingAge

	LoginRejected bool // some Sentinel rejects the proxy's password
	HasLease      bool
}

// MissesMajority reports whether the Sentinels that the proxy does not reach could grant a lease to another proxy.
func (e Evidence) MissesMajority() bool {
	return e.Sentinels-e.ConnectedSentinels > e.Sentinels/2
}

func (e Evidence) reason() string {
	if e.MasterFails && e.MasterSighted {
		return "it cannot connect to the master, which responds to a Sentinel"
	}
	// A failover or a block affects all proxies alike.
	if !e.MissesMajority() {
		return ""
	}
	// A wrong password would fail at every Sentinel. On a removed host, the local one still accepts it.
	if e.LoginRejected && e.ConnectedSentinels > 0 && !e.HasLease {
		return "other Sentinels reject its password, as after the removal of its host from the group"
	}
	// An outage of the Sentinels affects all proxies alike too. During it, most of the servers' hosts still respond.
	if e.UnreachableServers == 0 || 2*e.UnreachableServers < e.Servers {
		return ""
	}
	return "it reaches neither a majority of the Sentinels nor a majority of the servers"
}

// Detector judges successive evidence. The zero value is ready to use.
type Detector struct {
	suspected bool
	since     time.Duration
}

// Observe returns why the proxy is isolated, or "". The evidence must last for hold, and for at
// least MinGrace, because requests outlast a shorter fault by waiting. Isolation ends with its evidence.
//
// Rule: P-117.
func (d *Detector) Observe(now time.Duration, e Evidence, hold time.Duration) string {
	return d.Confirm(now, e.reason(), hold)
}

// Confirm is Observe for a reason that the caller has found, or "".
func (d *Detector) Confirm(now time.Duration, reason string, hold time.Duration) string {
	if reason == "" {
		d.suspected = false
		return ""
	}
	if !d.suspected {
		*d = Detector{suspected: true, since: now}
	}
	if now-d.since < max(MinGrace, hold) {
		return ""
	}
	return reason
}
