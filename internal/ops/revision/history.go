package revision

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/ops/hostplan"
)

// These limits keep the history of a file below 400 kB.
const (
	// MaxRevisions is the length of a history.
	MaxRevisions = 200
	// maxLines is the largest change that is recorded line by line.
	maxLines = 100
)

// Revision is one applied change.
type Revision struct {
	// Number orders revisions. ID distinguishes those of runs that had no host in common.
	Number int    `json:"number"`
	ID     string `json:"id"`
	Author string `json:"author"`
	// Time is that of the commit if the files were committed, and otherwise that of the run.
	Time    time.Time         `json:"time"`
	Changes map[string]Change `json:"changes"`
}

func (r Revision) String() string {
	return fmt.Sprintf("revision %d by %s, %s", r.Number, r.Author, r.Time.UTC().Format(time.RFC3339))
}

// Change is a new version of a file.
type Change struct {
	Digest string `json:"digest"`
	// Lines identify the added and the removed lines. Without them, the whole file counts as changed.
	Lines []string `json:"lines,omitempty"`
}

// History lists revisions, oldest first.
//
// Rule: M-60.
type History []Revision

// Digest identifies a version of a file, whatever its line endings. It is "" for nil, a missing file.
func Digest(content []byte) string {
	const digits = 16 // enough against accidental collisions
	if content == nil {
		return ""
	}
	return hostplan.Digest(hostplan.WithLF(content))[:digits]
}

// Latest returns the zero value for an empty history.
func (h History) Latest() Revision {
	if len(h) == 0 {
		return Revision{}
	}
	return h[len(h)-1]
}

// Has reports whether a revision is part of the history.
func (h History) Has(id string) bool {
	return slices.ContainsFunc(h, func(r Revision) bool { return r.ID == id })
}

// versions returns a file's digest after each revision.
func (h History) versions(name string) (digests []string) {
	digest := ""
	for _, r := range h {
		change, isChanged := r.Changes[name]
		if isChanged {
			digest = change.Digest
		}
		digests = append(digests, digest)
	}
	return digests
}

// lastChange returns the revision that gave a file its present version.
func (h History) lastChange(name string) Revision {
	for _, r := range slices.Backward(h) {
		_, isChanged := r.Changes[name]
		if isChanged {
			return r
		}
	}
	return h.Latest()
}

// Append returns the history with next as its latest revision, or unchanged if it already ends with these files.
func (h History) Append(next Revision, before, after hostplan.Files) History {
	next.Changes = map[string]Change{}
	for _, name := range append(before.Names(), after.Names()...) {
		recorded := h.lastChange(name).Changes[name].Digest
		change := Change{Digest: Digest(after[name])}
		if change.Digest == recorded {
			continue
		}
		// Only the configuration files at the top of the directory have independent lines.
		if !strings.Contains(name, "/") && Digest(before[name]) == recorded {
			change.Lines = changedLines(before[name], after[name])
		}
		if len(change.Lines) > maxLines {
			change.Lines = nil
		}
		next.Changes[name] = change
	}
	if len(next.Changes) == 0 {
		return h
	}
	h = append(slices.Clone(h), next)
	if len(h) <= MaxRevisions {
		return h
	}
	// The oldest revision must list every file.
	merged := maps.Clone(h[0].Changes)
	maps.Copy(merged, h[1].Changes)
	h[1].Changes = merged
	return h[1:]
}

// changedLines identifies the lines that only one version has. A repeated line counts as another line.
func changedLines(before, after []byte) []string {
	var ids []string
	for _, text := range [][]byte{before, after} {
		count := map[string]int{}
		for line := range bytes.Lines(text) {
			line := string(bytes.TrimSpace(line))
			count[line]++
			if line != "" {
				ids = append(ids, Digest(fmt.Appendf(nil, "%d %s", count[line], line)))
			}
		}
	}
	return unpaired(ids)
}

// unpaired returns the values that occur an odd number of times, sorted.
func unpaired(values []string) (odd []string) {
	for _, value := range slices.Sorted(slices.Values(values)) {
		if len(odd) > 0 && odd[len(odd)-1] == value {
			odd = odd[:len(odd)-1]
		} else {
			odd = append(odd, value)
		}
	}
	return odd
}
