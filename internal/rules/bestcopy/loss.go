package bestcopy

import "gosentinel/replication"

// certainty says how well a loss is established. The zero value is no loss.
type certainty uint8

const (
	possible  certainty = iota + 1 // nothing rules it out, as after every restart from an append-only file
	suspected                      // there are signs, but a restore, deletions or expired keys leave the same
	proven
)

// lacks compares the copy of a restarted master, held by server k, with that of another server.
//
// Rule: D-9.
func (t *table) lacks(k, other int) Loss {
	own, theirs := t.reports[k].Copy, t.reports[other].Copy
	// Clients may have written to the master since it started.
	if k == Master && t.First.RunID == t.Servers[k].Info.RunID {
		own.Keys = t.First.Keys
	}
	otherID := t.Servers[other].Info.ReplID
	switch {
	case t.isForeign(other):
		return Loss{}
	case otherID == t.Servers[k].Info.ReplID && t.segmentOf(otherID) == nil:
		return Loss{} // it has already copied the restarted master
	case own.Keys == 0 && theirs.Keys == 0:
		return Loss{}
	}
	if shareOffsets(own, theirs) {
		return t.lacksByPosition(k, other, own, theirs)
	}
	if t.startedEmpty(k, own, theirs) {
		return t.lacksEverything(other)
	}
	if k == Master && t.Servers[other].FellBehind && t.masterIsWhole() {
		return Loss{} // the other server may have more keys only because it has missed their deletion
	}
	return t.mayLack(other, own, theirs)
}

func (t *table) lacksByPosition(k, other int, own, theirs Copy) Loss {
	s := &t.Servers[other]
	// What a server has written since it restarted is not the group's data, unless the master wrote
	// it between two restarts. A replica shows that even if no Sentinel saw the first of them.
	replicated := hasHadLink(s.Info) && !s.Info.LinkUp
	fromMaster := replicated || t.History.isPending(s.Info.ReplID)
	if fromMaster && theirs.Offset == own.Offset {
		theirs.Offset += theirs.Extra
		own.Offset = max(own.Offset, OffsetIn(s.Info.ReplID, t.Servers[k].Info))
	}
	own.Extra, theirs.Extra = 0, 0
	order, _ := Compare(theirs, own)
	if order <= 0 {
		return Loss{}
	}
	found := Loss{certainty: suspected, sign: lowerOffset, doubt: t.doubtAbout(other), other: s.Name, missingBytes: theirs.Offset - own.Offset}
	if own.Era != theirs.Era {
		found.sign = earlierEra
	}
	switch {
	case found.doubt != noDoubt:
	case t.keptRunning(other), s.Waited, t.startedEmpty(k, own, theirs):
		found.certainty = proven
	default:
		found.doubt = restartedTogether
	}
	return found
}

func (t *table) lacksEverything(other int) Loss {
	keys := t.reports[other].Copy.Keys
	if keys == 0 || t.missedFlush(other) {
		return Loss{}
	}
	found := Loss{certainty: proven, sign: emptyStart, doubt: t.doubtAbout(other), other: t.Servers[other].Name, otherKeys: keys, keys: t.Last.Keys}
	if found.doubt != noDoubt {
		found.certainty = suspected
	}
	return found
}

// mayLack judges a master that has loaded a file without a replication position. Nothing can prove a loss then.
func (t *table) mayLack(other int, own, theirs Copy) Loss {
	name, upToDate := t.Servers[other].Name, t.wasUpToDate(other)
	// The saved key count is accurate only within a factor of two.
	hasShrunk := upToDate || own.Keys < t.lastKeys()/2
	switch {
	case own.Keys < theirs.Keys && hasShrunk:
		return Loss{certainty: suspected, sign: fewerKeys, other: name, otherKeys: theirs.Keys, keys: own.Keys}
	case upToDate:
		return Loss{certainty: possible, sign: noHistory, other: name, otherOffset: theirs.Offset}
	}
	return Loss{}
}

// startedEmpty reports whether the master found no data when it started. Having no keys does not
// show that, because they may have expired or been deleted.
func (t *table) startedEmpty(k int, own, theirs Copy) bool {
	in := t.Servers[k].Info
	master := t.Servers[Master].Info
	switch {
	case k != Master && in.ReplID == master.ReplID && t.First.RunID == master.RunID && master.RunID != "":
		return own.Keys == 0 && t.startedEmpty(Master, Copy{Keys: t.First.Keys}, theirs)
	case k != Master:
		return own.Keys == 0 // a replica reports nothing else about the start of its source
	case in.RewritingAOF && own.Keys > 0:
		return false // the sizes mean nothing while an operator enables the file after a restore
	case in.AppendOnly && in.AOFBaseSize == 0:
		// The server has created its file. With aof-use-rdb-preamble no, an old file can look the
		// same, so most of the keys must be missing too.
		return own.Keys <= theirs.Keys/2
	case in.AppendOnly:
		return own.Keys == 0 && t.First.AOFSize <= min(in.AOFBaseSize, emptyAOFBytes)
	case in.ReportsLoad:
		return in.LoadedNoKeys
	}
	// Redis 6.2 does not report what it has loaded.
	return own.Keys == 0 || t.isVolatile(Master)
}

// keptRunning reports whether a server has held its copy in memory since it received it from the master.
func (t *table) keptRunning(k int) bool {
	s := &t.Servers[k]
	if !s.Restarted {
		return true
	}
	// A Sentinel that has just started takes every young process for a restarted one.
	fromMaster := t.Contains(s.Info.ReplID) || t.GrewFrom(s.Info.ReplID)
	return hasHadLink(s.Info) && fromMaster
}

// doubtAbout says why a server's copy must not replace a running master. An old copy
// has the keys that were deleted since, which is worse than an empty start for a cache.
//
// Rule: D-9.
func (t *table) doubtAbout(k int) doubt {
	s, master := &t.Servers[k], &t.Servers[Master]
	inMemory := t.keptRunning(k) || t.mayHaveUnseenID(k)
	switch {
	case inMemory && !t.isStale(k):
		return noDoubt
	case inMemory && !s.Persistent && !master.Persistent:
		return outdatedCache
	case inMemory:
	case t.isVolatile(k):
		return fileWithoutPersistence
	case s.Waited:
		return noDoubt // Redis Sentinel would have promoted it, so waiting for the master must not cost its data
	case !s.Persistent:
		return fileOfUnknownAge
	}
	knowsLoad := master.Info.ReportsLoad || master.Info.AppendOnly || t.isVolatile(Master)
	if !knowsLoad {
		return loadUnreported
	}
	return noDoubt
}

// isStale reports whether a running server stopped replicating too early to count as current.
func (t *table) isStale(k int) bool {
	candidate := &t.reports[k].Candidate
	// The link timer includes the master's outage, during which the replica missed nothing.
	if t.Last.Offset > 0 && t.wasUpToDate(k) {
		return false
	}
	return candidate.Evidence == replication.Outdated || candidate.LinkDown > t.limits.MaxLinkDown
}

// missedFlush reports whether a server has keys only because it has missed their deletion.
func (t *table) missedFlush(k int) bool {
	if !t.groupWasEmpty() || t.mayHaveUnseenID(k) {
		return false
	}
	return t.reports[k].Candidate.Unsynced
}

func (t *table) groupWasEmpty() bool { return t.History.Known() && t.History.Keys == 0 }

// wasUpToDate reports whether a server has reached the last offset that the master reported.
func (t *table) wasUpToDate(k int) bool {
	report := &t.reports[k]
	switch {
	case !t.inLatestEra(report.Copy):
		return false
	case t.Last.Offset == 0:
		return !report.Candidate.Unsynced
	}
	return report.Copy.Offset >= t.Last.Offset
}

// lastKeys is about how many keys the master had before its restart.
func (t *table) lastKeys() int64 {
	if t.Last.RunID != "" {
		return t.Last.Keys
	}
	return t.History.Keys
}
