package cluster

import "time"

// stableBeforeMove is how long the cluster must be stable before a master is moved.
const stableBeforeMove = time.Minute

// Stability tracks for how long a cluster has been stable, which paces the restoration of roles.
//
// Rule: CL-52.
type Stability struct {
	Since time.Duration // must be quorum.DistantPast while the cluster is not stable
	epoch uint64        // the cluster's current epoch during that time
}

// Interrupt records that the cluster is, or has been, unstable.
func (s *Stability) Interrupt() { s.Since = never }

// Confirm records that the cluster is stable now. hasSwitched means that a shard has changed its master after Since.
func (s *Stability) Confirm(epoch uint64, hasSwitched bool, now time.Duration) {
	// A switch between two polls shows only as a new epoch of the nodes, or in another Sentinel's hello.
	if s.Since == never || epoch != s.epoch || hasSwitched {
		s.Since, s.epoch = now, epoch
	}
}

// AllowsMove reports whether the cluster has been stable for long enough to move a master.
func (s *Stability) AllowsMove(now time.Duration) bool {
	return s.Since != never && now-s.Since >= stableBeforeMove
}
