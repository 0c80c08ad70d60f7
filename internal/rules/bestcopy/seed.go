package bestcopy

import (
	"time"

	"gosentinel/replication"
)

// Seed describes a configured master that only the configuration file vouches for: this Sentinel has
// neither a history nor a config epoch. If that server replicates from an unknown master, either the
// file predates a failover or the source belongs to another group.
//
// Rule: D-12, E-81.
type Seed struct {
	Info *replication.Info
	// Listened is how long this Sentinel has received the server's hellos since it reported the replica role.
	Listened    time.Duration
	HelloPeriod time.Duration
	// Claimants counts the Sentinels that announce another group's master on the server's channel.
	Claimants int
}

// ForeignClaimants is how many Sentinels prove another group. One alone may be a misconfigured peer.
const ForeignClaimants = 2

// MayBeFormerMaster reports whether the server's source is worth a query.
func (s *Seed) MayBeFormerMaster() bool {
	switch {
	case !isLinked(s.Info):
		return false
	case len(s.Info.Replicas) > 0:
		return false // a failover moves the replicas to the new master, and a migration does not
	case s.Claimants > 0:
		return false
	}
	// A Sentinel with a newer configuration, or one of another group, has sent a hello by now.
	return s.Listened >= 2*s.HelloPeriod
}

// IsReplacedBy reports whether source, which the server replicates from, has replaced it in a
// failover. isListed says that source lists the server as an online replica.
func (s *Seed) IsReplacedBy(source *replication.Info, isListed bool) bool {
	switch {
	case !s.MayBeFormerMaster(), source.Role != replication.Master:
		return false
	case !isListed, source.ReplID != s.Info.ReplID:
		return false // the address may lead this Sentinel to a different server
	}
	return hasSecondID(source) // every promotion leaves one
}

// isForeign reports whether the Sentinels of another group have claimed the server.
func (s *Seed) isForeign() bool { return s.Claimants >= ForeignClaimants }

func hasSecondID(in *replication.Info) bool {
	return in.ReplID2 != "" && in.ReplID2 != replication.NoReplID
}
