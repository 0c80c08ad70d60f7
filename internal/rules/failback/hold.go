package failback

import (
	"slices"
	"strconv"
	"strings"
)

// idLength is how much of a run ID a Hold keeps. It only has to tell a few processes apart.
const idLength = 8

// Hold keeps a failback from undoing a planned switchover. The zero value is none.
//
// Rule: G-99.
type Hold struct {
	Epoch uint64 // of the switchover
	// RunIDs are those of the servers at that time. A hold from 0.6.0 has none, and covers every server.
	RunIDs []string
}

// ParseHold reads "2;<epoch>;<run ID>,...", or the bare epoch of version 1. Anything else is no hold.
func ParseHold(word string) Hold {
	if word == "" {
		return Hold{}
	}
	rest, _ := strings.CutPrefix(word, "2;")
	number, ids, _ := strings.Cut(rest, ";")
	epoch, err := strconv.ParseUint(number, 10, 64)
	if err != nil || (rest == word && ids != "") {
		return Hold{}
	}
	isInvalid := func(id string) bool { return len(id) != idLength || strings.Trim(id, "0123456789abcdef") != "" }
	return Hold{epoch, slices.DeleteFunc(strings.Split(ids, ","), isInvalid)}
}

// Add records a server's process.
func (h *Hold) Add(runID string) {
	if len(runID) >= idLength {
		h.RunIDs = append(h.RunIDs, runID[:idLength])
	}
}

func (h Hold) String() string {
	return "2;" + strconv.FormatUint(h.Epoch, 10) + ";" + strings.Join(h.RunIDs, ",")
}

// Covers reports whether the hold applies to a server, which it does until that server restarts.
func (h Hold) Covers(runID string) bool {
	isRecorded := slices.ContainsFunc(h.RunIDs, func(id string) bool { return strings.HasPrefix(runID, id) })
	return h.Epoch != 0 && (isRecorded || len(h.RunIDs) == 0)
}
