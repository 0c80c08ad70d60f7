package revision

import (
	"slices"
	"time"
)

// Copy is one file in an operator's directory, with the evidence of what that directory has seen.
type Copy struct {
	Name    string
	Content []byte // nil if the file is missing
	// Seen are the IDs of the revisions that the hosts had at this directory's earlier runs.
	Seen []string
	// IsFresh says that the directory is a checkout that has never been applied.
	IsFresh bool
	// Committed are the file's digests in git, oldest first.
	Committed []string
	// Elsewhere are its digests in the commits that are not ancestors of the checked-out one.
	Elsewhere []string
	// ShallowAt is the time of the checked-out commit if git lacks the older ones.
	ShallowAt time.Time
}

// Verdict is the effect of delivering a Copy.
type Verdict int

// The verdicts.
const (
	Keeps        Verdict = iota // it undoes only changes that the directory has seen
	Undoes                      // it undoes a change that the directory has not seen
	Unverified                  // the file is new, and comes from outside git
	NeedsHistory                // it may undo a change, which only the commits that a shallow clone lacks can show
)

const notFound = -1

// Compare judges a copy of a file that the hosts have as delivered. It also returns the revision
// that last changed the file.
//
// Rule: M-61.
func (h History) Compare(c Copy, delivered []byte) (Verdict, Revision) {
	last := h.lastChange(c.Name)
	if len(h) == 0 || Digest(c.Content) == Digest(delivered) {
		return Keeps, last
	}
	pulled := h.lastPulled(c)
	base := max(h.lastSeen(c), pulled)
	if base != notFound && !h.undoesAfter(base, c, delivered) && !h.undoesOtherBranch(pulled, c, delivered) {
		return Keeps, last
	}
	// A shallow clone cannot show its ancestors, but an outdated one is older than the change.
	if !c.ShallowAt.IsZero() {
		if c.ShallowAt.Before(last.Time) {
			return Undoes, last
		}
		if len(h) < MaxRevisions && !h.undoesAfterAny(c, delivered) {
			return Keeps, last
		}
		return NeedsHistory, last
	}
	// A pipeline may build this file outside git. The hosts have never had this version.
	if base == notFound && c.IsFresh {
		return Unverified, last
	}
	return Undoes, last
}

// lastSeen returns the index of the last revision that the directory has found on the hosts.
func (h History) lastSeen(c Copy) int {
	for k, r := range slices.Backward(h) {
		if slices.Contains(c.Seen, r.ID) {
			return k
		}
	}
	return notFound
}

// lastPulled returns the index of the last revision whose version the copy has had. It follows both
// histories in order, because a file can return to an earlier version, as when a new user is deleted.
func (h History) lastPulled(c Copy) int {
	versions := h.versions(c.Name)
	position := notFound
	for _, digest := range append(slices.Clone(c.Committed), Digest(c.Content)) {
		start := max(position, 0)
		k := slices.Index(versions[start:], digest)
		if k != notFound {
			position = start + k
		}
	}
	return position
}

// undoesAfter reports whether the copy lacks a change from the revisions after base.
func (h History) undoesAfter(base int, c Copy, delivered []byte) bool {
	versions := h.versions(c.Name)
	if versions[base] == versions[len(h)-1] {
		return false
	}
	unseen, isWhole := h[base+1:].netChange(c.Name)
	return isWhole || c.changesAny(unseen, delivered)
}

// undoesAfterAny tries every revision as the base. The first is not enough, because a line that was
// added and removed since then is no change from it.
func (h History) undoesAfterAny(c Copy, delivered []byte) bool {
	for base := range h {
		if h.undoesAfter(base, c, delivered) {
			return true
		}
	}
	return false
}

// undoesOtherBranch reports whether the copy lacks a change that is committed only outside its own
// history. Seen does not cover that change, because it survives a checkout that replaces the content.
func (h History) undoesOtherBranch(pulled int, c Copy, delivered []byte) bool {
	end := pulled + 1
	for k := end; k < len(h); k++ {
		change, isChanged := h[k].Changes[c.Name]
		if isChanged && slices.Contains(c.Elsewhere, change.Digest) {
			end = k + 1
		}
	}
	unseen, isWhole := h[pulled+1 : end].netChange(c.Name)
	// A line that a later revision has changed again belongs to that revision.
	for _, r := range h[end:] {
		unseen = slices.DeleteFunc(unseen, func(line string) bool { return slices.Contains(r.Changes[c.Name].Lines, line) })
	}
	return isWhole || c.changesAny(unseen, delivered)
}

// netChange returns the lines of a file that these revisions have changed, unless one has changed it as a whole.
func (h History) netChange(name string) (lines []string, isWhole bool) {
	for _, r := range h {
		change, isChanged := r.Changes[name]
		if isChanged && len(change.Lines) == 0 {
			return nil, true
		}
		lines = append(lines, change.Lines...)
	}
	return unpaired(lines), false // a line that was added and removed again is no change
}

func (c Copy) changesAny(lines []string, delivered []byte) bool {
	return slices.ContainsFunc(changedLines(delivered, c.Content), func(line string) bool { return slices.Contains(lines, line) })
}

// IsBehind reports whether the hosts have a later version of a file that the directory has not edited.
//
// Rule: M-62.
func (h History) IsBehind(c Copy) bool {
	versions := h.versions(c.Name)
	base := h.lastSeen(c)
	if base != notFound {
		return versions[base] == Digest(c.Content) && versions[base] != versions[len(h)-1]
	}
	if c.Content == nil {
		return true
	}
	// In a pipeline, an earlier version may be an intended rollback, which must not be dropped silently.
	return !c.IsFresh && slices.Contains(versions, Digest(c.Content))
}

// Precedes reports whether the hosts got one version of a file before another.
func (h History) Precedes(name string, earlier, later []byte) bool {
	versions := h.versions(name)
	slices.Reverse(versions)
	age := slices.Index(versions, Digest(later))
	return age != notFound && slices.Index(versions, Digest(earlier)) > age
}
