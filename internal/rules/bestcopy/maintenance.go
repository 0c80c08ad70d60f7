package bestcopy

import "gosentinel/replication"

// During maintenance, the Sentinels do not protect the data from a master that has lost it, because an
// operator may be restoring a backup. They therefore assign roles only where that provably destroys nothing.

// Contains reports whether holder provably has all data of other. A key count proves nothing, and a
// server that has loaded an append-only file has no position.
//
// Rule: G-100.
func Contains(holder, other *replication.Info) bool {
	switch {
	case holder.Loading, other.Loading, holder.Discarded():
		return false
	case holder.ReplID != other.ReplID:
		return other.Empty || OffsetIn(other.ReplID, holder) >= offsetOf(other)
	case holder.Role == replication.Master:
		return true // it has written that whole stream, although its INFO may be the older one
	}
	return offsetOf(holder) >= offsetOf(other)
}

// ContainsAll reports whether server k provably has the data of every server. One without INFO may have any data.
func ContainsAll(servers []Server, k int) bool { return firstNotIn(servers, k) == None }

func firstNotIn(servers []Server, k int) int {
	if servers[k].Presence != Present {
		return k
	}
	for other, s := range servers {
		if s.Presence != Present || !Contains(servers[k].Info, s.Info) {
			return other
		}
	}
	return None
}

// Comeback is a group whose master has restarted without a role during maintenance.
type Comeback struct {
	// Servers need only Name, Presence and Info. The master is first.
	Servers []Server
	// Chosen is the server that a failover would promote, or None.
	Chosen int
	// IsComplete says that synchronous mode has proved that Chosen has every acknowledged write.
	IsComplete bool
	// HasGroupID says that the master has loaded the replication ID that the group last had.
	HasGroupID bool
	// WasImporting says that the master was replicating from outside the group before it restarted.
	WasImporting bool
	// Moved names a replica whose role an operator has changed, or is "".
	Moved string
}

// Obstacle says why the group must wait for the end of maintenance, or returns "" if a failover may proceed.
//
// Rule: G-101.
func (c Comeback) Obstacle() string {
	// The data may be half replaced, and only the command that began that may open the group.
	if c.WasImporting {
		return "an import or a restore has not finished"
	}
	// A failover would undo the operator's change.
	if c.Moved != "" {
		return c.Moved + " has been reconfigured manually"
	}
	if c.IsComplete {
		return ""
	}
	for _, s := range c.Servers {
		if s.Presence != Present || s.Info.Loading {
			return s.Name + " is down or loading, and may have newer data"
		}
	}
	// A master that lacks data may hold a backup, which the promotion of a replica would overwrite.
	if !c.HasGroupID {
		return "nothing proves that it has loaded the group's latest data"
	}
	other := firstNotIn(c.Servers, Master)
	if other == None && c.Chosen != None {
		other = firstNotIn(c.Servers, c.Chosen)
	}
	if other != None {
		return "a new master might lack data that " + c.Servers[other].Name + " has"
	}
	return ""
}
