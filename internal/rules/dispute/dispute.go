package dispute

import (
	"time"

	"gosentinel/replication"
)

// Claim is a server that a Sentinel announces as the master.
type Claim struct {
	Votes int // the voters that announce it in the disputed epoch

	// The other fields are set only if the leader is connected to the server.
	Addr   replication.Addr
	Info   *replication.Info
	InfoAt time.Duration
}

// Settle returns the claim on which to settle a dispute, or nil. It prefers servers that report the master
// role. If every announced server is known to be a replica, it selects one of those, because Sentinels that agree can
// fail over from there. awaited says that a connected server has not sent INFO since the election, so the result may
// change.
//
// Rule: E-80.
func Settle(claims []Claim, electedAt time.Duration) (best *Claim, awaited bool) {
	var master, other *Claim
	hasUnreported := false
	for _, c := range claims {
		switch {
		case c.Info == nil || c.InfoAt <= electedAt:
			awaited = awaited || c.Info != nil
			// A server without fresh INFO may be the only master, so no replica is selected in its place.
			hasUnreported = hasUnreported || c.Votes > 0
		case c.Info.Role == replication.Master:
			if c.beats(master) {
				master = &c
			}
		case c.Votes > 0 && c.beats(other):
			other = &c
		}
	}
	if master == nil && !hasUnreported {
		return other, awaited
	}
	return master, awaited
}

// beats reports whether c is better than o, which may be nil. Between claims with as many votes, the higher offset loses
// less data, and the smaller address makes the result deterministic.
func (c *Claim) beats(o *Claim) bool {
	switch {
	case o == nil:
		return true
	case c.Votes != o.Votes:
		return c.Votes > o.Votes
	case c.Info.OwnOffset() != o.Info.OwnOffset():
		return c.Info.OwnOffset() > o.Info.OwnOffset()
	}
	return replication.Join(c.Addr.Host, c.Addr.Port) < replication.Join(o.Addr.Host, o.Addr.Port)
}
