package bestcopy

import (
	"cmp"
	"slices"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// Source says how a server came to hold its copy. Where replication positions cannot be compared,
// the higher source wins.
type Source uint8

// The sources.
const (
	NoData     Source = iota // the server has loaded nothing
	Unrelated                // the data may not be the group's, or has gaps
	Undated                  // a snapshot or a shortened append-only file, which can be of any age
	Continuous               // it has every write that the server received, up to the last flush
	Running                  // the server was up to date, and has not restarted since
)

// emptyAOFBytes bounds the size of an append-only file with neither keys nor commands. The tested
// servers write a header of 88 to 92 bytes.
const emptyAOFBytes = 128

// inFlightDeletions bounds the keys that a master has usually deleted before any replica has. A
// smaller difference between key counts is no sign of a damaged file.
const inFlightDeletions = 64

// Entry is one server in the ranking of copies.
type Entry struct {
	Server    int // the caller's index
	Info      *replication.Info
	Copy      Copy
	Source    Source
	WasMaster bool // it was the group's master before the outage
	// Incumbent says that it started as a master while the group's master started as a replica.
	// Without a Sentinel, the other servers would copy it.
	Incumbent bool
}

// SourceOf classifies a copy by its server's INFO. Only the caller can know that it is Unrelated or Running.
func SourceOf(in *replication.Info, c Copy) Source {
	switch {
	case !c.Placed() && isBlank(in):
		return NoData
	case membership.Shortened(in):
		return Undated
	case hasHadLink(in) && !c.Placed():
		return Undated // it has copied a server whose data is of unknown age
	case hasHadLink(in), keepsAOF(in):
		return Continuous
	}
	return Undated
}

// isBlank tells a server that never had keys from one whose append-only file shows that they were deleted.
func isBlank(in *replication.Info) bool {
	hasCommands := in.AOFSize > in.AOFBaseSize
	return in.Empty && !hasCommands && in.AOFSize <= emptyAOFBytes
}

// keepsAOF includes a supervised server that has loaded the snapshot of its clean stop.
func keepsAOF(in *replication.Info) bool { return in.AOFSize > 0 || membership.Preparing(in) }

// LoadedIntactFile reports whether a restarted server has the data of its own append-only file, and
// the other entries show no damage to it. A replica's shorter file is no such sign, because replicas lag.
//
// Rule: SY-11.
func LoadedIntactFile(e Entry, all []Entry) bool {
	if e.Source != Continuous || hasHadLink(e.Info) {
		return false
	}
	return !e.WasMaster || !lostItsTail(e, all)
}

// Best returns the server with the best copy, or None, and whether that is only an estimate. Both
// modes use it when no master serves. preferred decides between a server and an earlier, equal one.
//
// Rule: D-5.
func Best(entries []Entry, preferred func(server, other int) bool) (server int, estimate bool) {
	leaders := bestOfEachStream(entries, preferred)
	if len(leaders) == 0 {
		return None, false
	}
	for k := range leaders {
		e := &leaders[k]
		// The master wrote each command to its file before any replica received it.
		e.WasMaster = e.WasMaster && e.Source == Continuous && !lostItsTail(*e, leaders)
	}
	best, withData := leaders[0], 0
	for _, e := range leaders {
		if e.Source != NoData {
			withData++
		}
		if wins(compareWithoutPositions(e, best), e, best, preferred) {
			best = e
		}
	}
	return best.Server, withData > 1
}

// bestOfEachStream keeps one entry of each set whose positions can be compared, so that no estimate
// can select a copy that is certainly worse than another.
func bestOfEachStream(entries []Entry, preferred func(server, other int) bool) []Entry {
	var leaders []Entry
	for _, e := range entries {
		at := slices.IndexFunc(leaders, func(leader Entry) bool { return shareOffsets(leader.Copy, e.Copy) })
		if at < 0 {
			leaders = append(leaders, e)
			continue
		}
		winner, loser := leaders[at], e
		order, _ := Compare(e.Copy, winner.Copy)
		if wins(order, e, winner, preferred) {
			winner, loser = loser, winner
		}
		// The winner has all of the loser's data, so what vouches for that vouches for it too.
		winner.Source = max(winner.Source, loser.Source)
		winner.WasMaster = winner.WasMaster || loser.WasMaster
		winner.Incumbent = winner.Incumbent || loser.Incumbent
		leaders[at] = winner
	}
	return leaders
}

func wins(order int, e, other Entry, preferred func(server, other int) bool) bool {
	switch {
	case order != 0:
		return order > 0
	case e.Server < other.Server:
		return !preferred(other.Server, e.Server)
	}
	return e.Server != other.Server && preferred(e.Server, other.Server)
}

func compareWithoutPositions(a, b Entry) int {
	switch {
	case a.Source != b.Source:
		return cmp.Compare(a.Source, b.Source)
	case a.WasMaster != b.WasMaster:
		return sign(a.WasMaster)
	case a.Incumbent != b.Incumbent:
		return sign(a.Incumbent) // a key count is no reason to overwrite a running master
	}
	// The last resort. It is wrong if the newer copy has deleted more keys than it has added.
	return cmp.Or(cmp.Compare(a.Copy.Keys, b.Copy.Keys), cmp.Compare(a.Copy.Era, b.Copy.Era))
}

func sign(firstWins bool) int {
	if firstWins {
		return 1
	}
	return -1
}

// lostItsTail reports whether the other append-only files suggest that the master's was truncated.
// Fewer keys alone do not: deletions also leave fewer keys, but they make the file longer.
// It is the only test for a server without a supervisor, or with appendfsync no.
func lostItsTail(master Entry, all []Entry) bool {
	if master.Copy.Placed() {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool {
		return e.Server == master.Server || e.Source != Continuous || e.Copy.Placed()
	})
	farAhead := 0
	for _, other := range others {
		missingKeys := other.Copy.Keys - master.Copy.Keys
		switch {
		case missingKeys <= 0, other.Info.AOFSize <= master.Info.AOFSize:
		case other.Info.AOFBaseSize == master.Info.AOFBaseSize:
			return true // both files begin alike, so their lengths are comparable
		case missingKeys > min(inFlightDeletions, master.Copy.Keys):
			farAhead++
		}
	}
	// A single replica may simply have missed deletions.
	return farAhead > 0 && farAhead == len(others)
}
