package bestcopy

import (
	"slices"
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

// mayBeMigrating reports whether the seed may be the target of a migration from Group.Upstream. A former
// master looks the same after a full sync if one of its replicas has missed the failover. Adopting the
// source is wrong in the first case, and promoting a replica splits the data in both.
func (t *table) mayBeMigrating() bool {
	source := t.Group.Upstream
	switch {
	case t.Seed == nil, source == nil:
		return false
	case hasSecondID(source) && source.ReplID2 == t.Seed.Info.ReplID2:
		return false // the seed had the source's data before that was promoted
	}
	// A replica that is restarting or reconnecting is not listed.
	followsSeed := func(s Server) bool { return s.Follows == Master }
	return len(t.Seed.Info.Replicas) > 0 || slices.ContainsFunc(t.Servers[Master+1:], followsSeed)
}

// StepForMigration ends the wait of mayBeMigrating, in either case without a loss.
const StepForMigration = "If this is a migration, end it with REPLICAOF NO ONE on the configured master when the data has arrived. " +
	"If the source is this group's master, point the configured master's replicas to it with REPLICAOF"

const textMayBeMigrating = "may be the source of a migration, so it is not adopted and no replica is promoted. " + StepForMigration

// MayBeSingleTarget reports whether a seed that replicates from an outside master may be the target of a
// migration. A full sync clears the second replication ID, which a planned failover leaves.
//
// Rule: D-18.
func MayBeSingleTarget(seed *replication.Info) bool {
	return seed.Role == replication.Replica && !hasSecondID(seed)
}

func hasSecondID(in *replication.Info) bool {
	return in.ReplID2 != "" && in.ReplID2 != replication.NoReplID
}
