package cluster

import "time"

// DecideManually returns the decision for a manual failover of a shard whose master is down. The operator has decided, so it
// overrides an automatic decision to wait. FORCE needs the votes of a majority of the masters.
//
// Rule: CL-40.
func DecideManually(hasMajority bool, automatic Decision) Decision {
	d := Decision{Act: TakeOver, Because: "manual failover"}
	if hasMajority {
		d.Act = Force
	}
	if automatic.Act == Wait {
		d.Because += ", overriding: " + automatic.Because
	}
	return d
}

// SwitchoverWait returns how long a switchover to the node must wait because of its last role change. The result is not
// positive if it need not wait. Redis 7.0 counts the votes of a node's last election toward its next one within
// four node timeouts, and masters do not vote for a node that they still list as a master. Writes would then be lost,
// or stall for five seconds.
//
// Rule: CL-40. docs/spec/redis/cluster-facts.md, 3.1 and 3.2.
func (m *Member) SwitchoverWait(nodeTimeout, now time.Duration) time.Duration {
	return max(m.ElectedAt+4*nodeTimeout, m.MasterAt+nodeTimeout/2) + time.Second - now
}
