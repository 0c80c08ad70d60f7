package bestcopy

import (
	"slices"

	"gosentinel/replication"
)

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

// Contains is the function of that name, with the replication IDs that holder forgets when it restarts.
//
// Rule: G-100.
func (h *History) Contains(holder, other *replication.Info) bool {
	if Contains(holder, other) {
		return true
	}
	if holder.Loading || other.Loading || holder.Discarded() {
		return false
	}
	has, needs := h.Locate(holder), h.Locate(other)
	// A lower offset than its own shows writes that the group's history does not include.
	isWhole := needs.Placed() && needs.Offset == offsetOf(other)
	return isWhole && has.Era == needs.Era && has.Offset >= needs.Offset
}

// ContainsAll reports whether server k provably has the data of every server. One without INFO may have any data.
func (h *History) ContainsAll(servers []Server, k int) bool {
	return h.firstNotIn(servers, k, nil) == None
}

func (h *History) firstNotIn(servers []Server, k int, ignored []int) int {
	if servers[k].Presence != Present {
		return k
	}
	for other, s := range servers {
		if slices.Contains(ignored, other) {
			continue
		}
		if s.Presence != Present || !h.Contains(servers[k].Info, s.Info) {
			return other
		}
	}
	return None
}

// Comeback is a group whose master has restarted without a role during maintenance.
type Comeback struct {
	// Servers need only Name, Presence and Info. The master is first.
	Servers []Server
	History *History
	// Superseded are the servers without which a synchronous group has continued under a later replication ID.
	Superseded []int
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

// Obstacle is why a group must wait for the end of maintenance. The zero value means that it need not.
type Obstacle struct {
	kind   obstacleKind
	server string // the name of the server that it concerns, if any
}

type obstacleKind uint8

const (
	noObstacle obstacleKind = iota
	unfinishedImport
	movedReplica
	possibleBackup
	unknownCopy
	unprovenMaster
	newerCopy
)

// Exists reports whether the group must wait.
func (o Obstacle) Exists() bool { return o.kind != noObstacle }

// String describes the obstacle, or returns "" if there is none.
func (o Obstacle) String() string {
	switch o.kind {
	case unfinishedImport:
		return "an import or a restore has not finished"
	case movedReplica:
		return o.server + " has been reconfigured manually"
	case possibleBackup:
		return "it may hold a restored backup, which a failover would overwrite"
	case unknownCopy:
		return o.server + " is down or loading, and may have newer data"
	case unprovenMaster:
		return "nothing proves that it has loaded the group's latest data"
	case newerCopy:
		return "a new master might lack data that " + o.server + " has"
	}
	return ""
}

// Obstacle returns why the group must wait for the end of maintenance, or the zero value if a failover may proceed.
//
// Rule: G-101.
func (c Comeback) Obstacle() Obstacle {
	// The data may be half replaced, and only the command that began that may open the group.
	if c.WasImporting {
		return Obstacle{kind: unfinishedImport}
	}
	// A failover would undo the operator's change.
	if c.Moved != "" {
		return Obstacle{movedReplica, c.Moved}
	}
	if c.IsComplete && c.mayOverwriteBackup() {
		return Obstacle{kind: possibleBackup}
	}
	if c.IsComplete {
		return Obstacle{}
	}
	for _, s := range c.Servers {
		if s.Presence != Present || s.Info.Loading {
			return Obstacle{unknownCopy, s.Name}
		}
	}
	// A master that lacks data may hold a backup, which the promotion of a replica would overwrite.
	if !c.HasGroupID {
		return Obstacle{kind: unprovenMaster}
	}
	other := c.History.firstNotIn(c.Servers, Master, c.Superseded)
	if other == None && c.Chosen != None {
		other = c.History.firstNotIn(c.Servers, c.Chosen, c.Superseded)
	}
	if other != None {
		return Obstacle{newerCopy, c.Servers[other].Name}
	}
	return Obstacle{}
}

// mayOverwriteBackup reports whether an operator may have replaced or deleted the master's files, and
// the promotion of Chosen would undo that.
func (c Comeback) mayOverwriteBackup() bool {
	master, chosen := c.Servers[Master].Info, c.Servers[c.Chosen].Info
	switch {
	case c.Chosen == Master:
		return false // it keeps whatever it has loaded
	case master.Loading:
		return true
	case isBlank(master):
		return !chosen.Empty
	}
	// A backup is behind the members, comes from another group, or has no position. An append-only file
	// has no position either, so nothing tells a crash from a restore of that file.
	return !c.HasGroupID || OffsetIn(chosen.ReplID, master) < offsetOf(chosen)
}
