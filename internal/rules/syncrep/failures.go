package syncrep

import (
	"maps"
	"slices"
	"strings"

	"gosentinel/replication"
)

// Failures follows the failed commands of one server process. It separates the errors that cost a
// replica a write from those of a module command that has failed on the master too.
//
// Observe finds the errors that no failed module command explains. FailedAlone finds the module
// commands that another server has executed without an error. Any other error counts as harmless,
// so that a master's crash directly after it does not block the failover.
//
// The zero value has seen no INFO.
//
// Rule: SY-19.
type Failures struct {
	previous, latest counts
	// generation changes whenever the counts may have missed a part of the replication stream.
	generation int
	// reads are the commands that have failed for this replica's own clients. They explain no error.
	reads   []string
	windows []window
}

// counts are the counters of one INFO reply.
type counts struct {
	runID, replID string
	role          replication.Role
	offset        int64
	commands      int64 // total_commands_processed
	rejected      int64 // unexpected_error_replies
	extra         int64 // see replication.ExtraErrors
	failed        replication.ModuleFailures
	hasModules    bool
	isComplete    bool // the reply has commandstats, or the server has no modules
}

// window is where the comparison of a replica with a witness begins. The witness's counts are not
// from a later offset than the replica's, so they miss no failure that the replica counts afterwards.
type window struct {
	runID        string // of the witness
	generation   int    // of the witness
	own, witness counts
	isOpen       bool // false while the replica has not reached the witness's offset
}

func countsOf(in *replication.Info, text string) counts {
	c := counts{runID: in.RunID, replID: in.ReplID, role: in.Role, offset: in.MasterOffset, rejected: in.RejectedCommands}
	if in.Role == replication.Replica {
		c.offset = in.Offset
	}
	c.commands = replication.CommandsProcessed(text)
	c.hasModules = strings.Contains(text, "\nmodule:name=")
	_, stats, hasStats := strings.Cut(text, "# Commandstats")
	c.failed, c.isComplete = replication.ParseModuleFailures(stats), hasStats || !c.hasModules
	if hasStats {
		c.extra = replication.ExtraErrors(text)
	}
	return c
}

// NeedsCommandStats reports whether the server's INFO must include that section.
func (f *Failures) NeedsCommandStats() bool { return f.latest.hasModules }

// Total is the number of errors in the latest INFO that failed module commands may have caused.
func (f *Failures) Total() int64 {
	return replication.ErrorsOfCalls(f.latest.failed.Total(), f.latest.extra)
}

// Observe takes the server's latest INFO. It reports whether the server has counted an error since
// the previous one that is not the failure of a module command.
func (f *Failures) Observe(in *replication.Info, text string) (isUnexplained bool) {
	before, now := f.latest, countsOf(in, text)
	switch {
	case before.runID == "":
		before = now
	case before.hasModules && before.isComplete && !now.isComplete:
		return false // the next reply with commandstats covers this one's errors
	case now.commands < before.commands || now.rejected < before.rejected: // CONFIG RESETSTAT
		before.rejected, before.extra, before.failed = 0, 0, nil
		f.Interrupt()
		for k := range f.windows {
			f.windows[k].generation = -1 // no witness has it, so each window begins again
		}
	}
	f.previous, f.latest = before, now
	if before.role != replication.Replica || now.role != replication.Replica {
		f.previous, f.windows = now, nil
	}
	if before.role != now.role && now.role == replication.Replica {
		f.Interrupt()
	}
	f.learnReads()
	return now.rejected-before.rejected > replication.ErrorsOfCalls(f.writesSince(before).Total(), now.extra-before.extra)
}

// learnReads notes each command that has failed more often than the replication stream has.
func (f *Failures) learnReads() {
	if !f.previous.isComplete || f.previous.replID != f.latest.replID {
		return // it may have been a master meanwhile
	}
	added := f.writesSince(f.previous)
	for _, name := range slices.Sorted(maps.Keys(added)) {
		if added[name] > f.latest.rejected-f.previous.rejected {
			f.reads = append(f.reads, name)
		}
	}
}

// writesSince returns the failures that may have come from the replication stream.
func (f *Failures) writesSince(earlier counts) replication.ModuleFailures {
	added := f.latest.failed.Since(earlier.failed)
	for _, name := range f.reads {
		delete(added, name)
	}
	return added
}

// Interrupt says that the server may have skipped commands up to its latest INFO, as a full sync does.
// Its counts until then are no evidence against another replica.
func (f *Failures) Interrupt() { f.generation++ }

// ForgetErrors says that a full sync has replaced the data on which the server has counted its errors.
func (f *Failures) ForgetErrors() { f.windows = nil }

// FailedAlone reports whether a command has failed on this replica but not on one of the witnesses,
// which are the master and other replicas. It reports each such failure once per witness.
func (f *Failures) FailedAlone(witnesses []*Failures) (failedAlone bool) {
	f.windows = slices.DeleteFunc(f.windows, func(w window) bool {
		return !slices.ContainsFunc(witnesses, func(other *Failures) bool { return other.latest.runID == w.runID })
	})
	if f.latest.role != replication.Replica {
		return false
	}
	for _, witness := range witnesses {
		isComparable := witness.latest.isComplete && witness.latest.replID == f.latest.replID
		if isComparable && witness.latest.runID != f.latest.runID && f.exceeds(witness) {
			failedAlone = true
		}
	}
	return failedAlone
}

// exceeds compares the errors since the start of the witness's window. Polls are not simultaneous,
// so only the offsets say which counts can be compared.
func (f *Failures) exceeds(witness *Failures) bool {
	w, own, other := f.windowFor(witness), f.latest, witness.latest
	if !w.isOpen {
		w.own, w.isOpen = own, own.offset >= w.witness.offset
		return false
	}
	calls := f.writesSince(w.own).SharedWith(other.failed.Since(w.witness.failed))
	// An unknown command looks like a second error in one reply, but the witness has not counted it.
	explained := replication.ErrorsOfCalls(calls, min(own.extra-w.own.extra, other.extra-w.witness.extra))
	if other.role == replication.Replica {
		explained = min(explained, other.rejected-w.witness.rejected) // that excludes its own clients
	}
	isExplained := own.rejected-w.own.rejected <= explained

	// The witness has executed everything that the replica has, and has counted fewer failures.
	if !isExplained && other.offset >= own.offset {
		w.own, w.witness, w.isOpen = own, other, other.offset == own.offset
		return true
	}
	// A master also counts failures that it does not replicate. They must not excuse later errors.
	if isExplained && other.offset <= own.offset {
		w.own, w.witness = own, other
	}
	return false
}

func (f *Failures) windowFor(witness *Failures) *window {
	fresh := window{runID: witness.latest.runID, generation: witness.generation, witness: witness.latest}
	for k := range f.windows {
		w := &f.windows[k]
		if w.runID != fresh.runID {
			continue
		}
		if w.generation != fresh.generation {
			*w = fresh
		}
		return w
	}
	// A replica may have failed while it caught up. The master's total is an upper bound for that time.
	if witness.latest.role == replication.Master {
		fresh.own, fresh.witness, fresh.isOpen = f.previous, counts{}, true
	}
	f.windows = append(f.windows, fresh)
	return &f.windows[len(f.windows)-1]
}
