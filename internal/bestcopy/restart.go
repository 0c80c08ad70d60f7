package bestcopy

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/replication"
)

const (
	// restartWindow is how long a restarted master may have accepted writes and still be replaced.
	// Those writes are discarded, so a better copy that turns up later no longer wins.
	restartWindow = 10 * time.Second
	// lossLimit is how long the Sentinels have to agree on a loss.
	lossLimit = time.Minute
	// firstLossLimit applies instead without a history. Peers that have none either may never agree,
	// because they learn of replicas from the master, which does not list a detached one.
	firstLossLimit = 15 * time.Second
	// reconnectTime is how long after its last reply a server is expected to be connected again.
	reconnectTime = 3 * time.Second
)

// loss is what one copy lacks compared with another. The zero value is nothing.
type loss struct {
	text    string // completes a sentence about the restarted master
	certain bool
}

// restart is the result of comparing a restarted master with the other servers.
type restart struct {
	loss      loss
	ahead     []int // the servers that have what it lacks
	comparing bool  // a server that responds has not reported since the restart
	complete  bool  // every server has been compared
}

// checkRestart compares a restarted master with each other server.
//
// Rule: D-9.
func (t *table) checkRestart() restart {
	if t.History.Pending == 0 || !t.serves(Master) {
		return restart{}
	}
	if !t.mayUndoRestart() {
		awaited := t.mayFindDetached()
		return restart{comparing: awaited, complete: !awaited}
	}
	r := restart{complete: true}
	for k := 1; k < len(t.Servers); k++ {
		s := &t.Servers[k]
		if !t.available(k) || s.Candidate.InfoAge > t.Now-t.RestartSeen || t.mayHaveCopiedMaster(k) {
			r.complete = r.complete && s.Disowned
			r.comparing = r.comparing || t.willReport(k)
			continue
		}
		// Every restart from an append-only file is a possible loss, so the default ignores those.
		found := t.lacks(Master, k)
		if found.text == "" || !found.certain && t.OnLoss != FailOverIfPossible {
			continue
		}
		r.ahead = append(r.ahead, k)
		if r.loss.text == "" || found.certain && !r.loss.certain {
			r.loss = found
		}
	}
	return r
}

// mayHaveCopiedMaster reports whether a server is linked to the master under an unknown replication
// ID. A master takes a new ID for its first replica, and that replica may report it first.
func (t *table) mayHaveCopiedMaster(k int) bool {
	s := &t.Servers[k]
	isUnknown := t.reports[k].Copy.Era == 0 && s.Info.ReplID != t.Servers[Master].Info.ReplID
	return s.Follows == Master && s.Info.LinkUp && isUnknown && t.History.Known()
}

// willReport reports whether a server that has not been compared is likely to be in a moment.
func (t *table) willReport(k int) bool {
	s := &t.Servers[k]
	// Each role change closes the connections of the other Sentinels.
	reconnecting := s.Presence == Unreachable && t.Now < s.Since+reconnectTime
	inTime := t.LossFound != 0 || t.Now < t.RestartSeen+restartWindow
	return (s.Presence <= Unreported || reconnecting) && !s.Info.Loading && inTime
}

// mayFindDetached reports whether a replica's first reply can still show that a peer has found a
// loss. A Sentinel that has just started can receive the master's reply before that.
func (t *table) mayFindDetached() bool {
	if t.LossFound != 0 || t.Now >= t.Servers[Master].Since+t.agreementLimit() {
		return false
	}
	for k := 1; k < len(t.Servers); k++ {
		s := &t.Servers[k]
		if s.Info.Role == replication.Unknown && !s.Disowned && t.willReport(k) {
			return true
		}
	}
	return false
}

// agreementLimit is how long after the master has loaded the Sentinels may still act on a loss.
func (t *table) agreementLimit() time.Duration {
	if !t.History.Known() {
		return firstLossLimit
	}
	return lossLimit
}

// mayUndoRestart reports whether the restarted master may still be replaced by a better copy.
func (t *table) mayUndoRestart() bool {
	s, limit := &t.Servers[Master], t.agreementLimit()
	nothingToLose := t.History.Known() && (s.Info.Empty || s.Info.Unwritten)
	switch {
	case t.LossFound == 0:
	case nothingToLose || t.LossFound > s.Since+limit:
		return t.Now < t.LossFound+limit
	default: // all Sentinels give up together, whenever each of them found the loss
		return t.Now < s.Since+limit
	}
	foundByPeer := t.Now < s.Since+limit && t.anyDetached()
	return nothingToLose || foundByPeer || t.Now <= s.Since+restartWindow
}

// lastKeys is about how many keys the master had before its restart.
func (t *table) lastKeys() int64 {
	if t.Last.RunID != "" {
		return t.Last.Keys
	}
	return t.History.Keys
}

// lacks compares the copy of a restarted master, held by server k, with that of another server.
//
// Rule: D-9.
func (t *table) lacks(k, other int) loss {
	in, name := t.Servers[k].Info, t.Servers[other].Name
	own, theirs := t.reports[k].Copy, t.reports[other].Copy
	// Clients may have written to the master since it started.
	aofSize := in.AOFSize
	if k == Master && t.First.RunID == in.RunID {
		own.Keys, aofSize = t.First.Keys, t.First.AOFSize
	}
	startedEmpty := k == Master && in.LoadedNoKeys && own.Era == 0
	if startedEmpty && theirs.Era > 0 {
		own.Keys = 0
	}
	otherID := t.Servers[other].Info.ReplID
	if t.isForeign(other) || theirs.Keys == 0 || otherID == in.ReplID && t.segmentOf(otherID) == nil {
		return loss{}
	}
	// A failover would discard more than it restores. The gap may be only hellos, which have offsets too.
	outgrown := t.LossFound == 0 && !in.Unwritten && own.Keys >= theirs.Keys && own.Extra > theirs.Offset-own.Offset
	// What either has written since it restarted is not the group's data, unless the master wrote it
	// between two restarts.
	hasLaterWrites := t.History.isPending(otherID) && theirs.Offset == own.Offset && theirs.Keys > own.Keys
	if hasLaterWrites && k == Master {
		theirs.Offset += theirs.Extra
	}
	own.Extra, theirs.Extra = 0, 0
	order, certain := Compare(theirs, own)
	current := other != Master && !t.reports[other].Candidate.Unsynced
	missedFlush := !current && t.History.Known() && t.History.Keys == 0 && !t.mayHaveUnseenID(other)
	switch {
	case certain && (order <= 0 || outgrown && own.Era == theirs.Era):
		return loss{}
	case certain && own.Era != theirs.Era:
		return loss{"restarted with data from before an earlier restart; " + name + " has newer data", true}
	case certain:
		return loss{fmt.Sprintf("restarted %s behind %s", plural.Count(int(theirs.Offset-own.Offset), "byte"), name), true}
	case own.Keys == 0 && missedFlush:
		return loss{}
	case own.Keys == 0 && t.Last.Keys > 0:
		return loss{fmt.Sprintf("restarted empty after holding %s; %s has %d", plural.Count(int(t.Last.Keys), "key"), name, theirs.Keys), true}
	case own.Keys == 0:
		return loss{fmt.Sprintf("restarted empty; %s has %s", name, plural.Count(int(theirs.Keys), "key")), true}
	}
	// Key counts prove little: the other server may have missed deletions. They count only if it was
	// up to date, or if most of the master's keys have disappeared.
	upToDate := theirs.Era > 0 && theirs.Offset >= t.Last.Offset && (current || t.Last.Offset > 0)
	hasFewerKeys := own.Keys < theirs.Keys && (upToDate || own.Keys < t.lastKeys()/2)
	switch {
	case hasFewerKeys && aofSize == 0:
		return loss{fmt.Sprintf("restarted without its replication history and with %s; %s has %d", plural.Count(int(own.Keys), "key"), name, theirs.Keys), true}
	case hasFewerKeys && aofSize < t.Last.AOFSize: // a rewrite also shortens the file, but removes no key
		return loss{fmt.Sprintf("restarted with an append-only file of %s, down from %d; %s has the data", plural.Count(int(aofSize), "byte"), t.Last.AOFSize, name), true}
	case hasFewerKeys && own.Keys < t.lastKeys()/4:
		return loss{fmt.Sprintf("restarted with %s after holding about %d; %s has %d", plural.Count(int(own.Keys), "key"), t.lastKeys(), name, theirs.Keys), true}
	case upToDate:
		return loss{text: fmt.Sprintf("restarted without its replication history; %s has it up to offset %d", name, theirs.Offset)}
	}
	return loss{}
}

// sharesLoss reports whether promoting a replica would make a restarted master's loss permanent.
//
// Rule: D-10.
func (t *table) sharesLoss(k int) bool {
	canReplace := func(other int) bool { return t.excludes(t.Servers[other].Candidate) == "" }
	isAhead := slices.Contains(t.restart.ahead, k)
	// The better copy may be out of sight for a moment while the master is down for lacking it.
	actsOnLoss := t.LossFound != 0 && t.Down && t.serves(Master) && !t.Manual
	if !isAhead && (actsOnLoss || slices.ContainsFunc(t.restart.ahead, canReplace)) {
		return true
	}
	// The master may have failed again, or be a replica, after it has passed its copy on.
	master, id := &t.Servers[Master], t.Servers[k].Info.ReplID
	copied := t.History.isPending(id) || master.Restarted && id == master.Info.ReplID && t.segmentOf(id) == nil
	if !copied || t.serves(Master) && !isAhead {
		return false
	}
	for other := 1; other < len(t.Servers); other++ {
		if t.available(other) && canReplace(other) && t.lacks(k, other).certain {
			return true
		}
	}
	return false
}

// isUnfit reports whether the master responds but must be replaced.
//
// Rule: D-10, D-11.
func (t *table) isUnfit() bool {
	s := &t.Servers[Master]
	switch {
	case t.Mode != Asynchronous || s.Presence != Present:
		return false
	// No server can synchronize in a cycle, so there is time for an operator to choose the new master.
	case t.followsReplica(Master) && t.available(s.Follows) && !t.Servers[s.Follows].Restarted && t.Now < t.RestartSeen+t.DownAfter:
		return false
	case s.Info.Role == replication.Replica:
		return s.Restarted && t.History.Known() || s.Follows > Master && t.onlyStartedAsMaster(s.Follows)
	}
	return t.OnLoss != ReportOnly && slices.ContainsFunc(t.restart.ahead, t.isPromotable)
}

// mayAccept reports whether no other server can still turn out to have more than the restarted master.
func (t *table) mayAccept() bool {
	return t.restart.complete && t.restart.loss.text == ""
}
