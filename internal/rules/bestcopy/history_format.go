package bestcopy

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gosentinel/replication"
)

// The stored form is one word of seven or eight fields:
//
//	1;<master>;<keys>;<pending>;<id>[@<start>[@<parent>]],...;<volatile server>,...;<run ID>[;<incomplete replica>,...]
//
// The parent is omitted if it is the preceding branch.
//
// Rule: D-3.
const (
	formatVersion = "1"
	formatFields  = 7
	// maxFormatBytes is checked before a word is split. It covers the longest valid word.
	maxFormatBytes = 32 << 10
	maxNameBytes   = 300
)

// Format returns the stored form of h for the master at the given address, or "" if h is empty.
func (h *History) Format(master string) string {
	if len(h.Branches) == 0 || !isName(master) {
		return ""
	}
	branches := make([]string, len(h.Branches))
	for k, b := range h.Branches {
		switch {
		case b.Parent == "":
			branches[k] = b.ID
		case k > 0 && b.Parent == h.Branches[k-1].ID:
			branches[k] = fmt.Sprintf("%s@%d", b.ID, b.Start)
		default:
			branches[k] = fmt.Sprintf("%s@%d@%s", b.ID, b.Start, b.Parent)
		}
	}
	runID := h.RunID
	if !isReplID(runID) { // both have the same form
		runID = ""
	}
	fields := []string{
		formatVersion, master, strconv.FormatInt(h.Keys, 10), strconv.Itoa(h.Pending), strings.Join(branches, ","), formatNames(h.Volatile), runID,
	}
	if len(h.Incomplete) > 0 {
		fields = append(fields, formatNames(h.Incomplete))
	}
	return strings.Join(fields, ";")
}

func formatNames(names []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(names), isNotName), ",")
}

func parseNames(field string) (names []string, valid bool) {
	if field != "" {
		names = strings.Split(field, ",")
	}
	return names, len(names) <= MaxVolatile && !slices.ContainsFunc(names, isNotName)
}

func isNotName(name string) bool { return !isName(name) }

// ParseHistory reads the stored form, and returns the master's address with it. "" is an empty history.
func ParseHistory(word string) (h History, master string, err error) {
	if word == "" {
		return History{}, "", nil
	}
	if len(word) > maxFormatBytes {
		return History{}, "", fmt.Errorf("it is longer than %d bytes", maxFormatBytes)
	}
	fields := strings.Split(word, ";")
	switch {
	case fields[0] != formatVersion:
		return History{}, "", errors.New("its version is not " + formatVersion)
	case len(fields) != formatFields && len(fields) != formatFields+1:
		return History{}, "", fmt.Errorf("it has %d fields instead of %d", len(fields), formatFields)
	case !isName(fields[1]):
		return History{}, "", errors.New("its master address is invalid")
	}
	h.Keys, err = strconv.ParseInt(fields[2], 10, 64)
	if err != nil || h.Keys < 0 {
		return History{}, "", errors.New("its key count is invalid")
	}
	h.Branches, err = parseBranches(fields[4])
	if err != nil {
		return History{}, "", err
	}
	h.Pending, err = strconv.Atoi(fields[3])
	if err != nil || h.Pending < 0 || h.Pending > min(len(h.Branches), maxPending) {
		return History{}, "", errors.New("its number of pending replication IDs is invalid")
	}
	var valid bool
	h.Volatile, valid = parseNames(fields[5])
	if !valid {
		return History{}, "", errors.New("its list of servers without persistence is invalid")
	}
	h.Incomplete, valid = parseNames(strings.Join(fields[formatFields:], ""))
	if !valid {
		return History{}, "", errors.New("its list of incomplete replicas is invalid")
	}
	h.RunID = fields[6]
	if h.RunID != "" && !isReplID(h.RunID) {
		return History{}, "", errors.New("its run ID is invalid")
	}
	return h, fields[1], nil
}

func parseBranches(field string) ([]Branch, error) {
	var branches []Branch
	for text := range strings.SplitSeq(field, ",") {
		parts := strings.Split(text, "@")
		b := Branch{ID: parts[0]}
		valid := isReplID(b.ID) && len(parts) <= 3 && len(branches) < MaxBranches
		if len(parts) == 3 {
			b.Parent = parts[2]
		} else if len(parts) == 2 && len(branches) > 0 {
			b.Parent = branches[len(branches)-1].ID
		}
		if len(parts) > 1 {
			start, err := strconv.ParseInt(parts[1], 10, 64)
			b.Start = start
			valid = valid && err == nil && start >= 0 && isReplID(b.Parent)
		}
		if !valid {
			return nil, fmt.Errorf("its replication ID number %d is invalid", len(branches)+1)
		}
		branches = append(branches, b)
	}
	return branches, nil
}

// isReplID reports whether id names a replication stream and can be stored. A server may report any text.
func isReplID(id string) bool {
	const idBytes = len(replication.NoReplID)
	isOther := func(r rune) bool { return !('0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z') }
	return id != "" && len(id) <= idBytes && id != replication.NoReplID && !strings.ContainsFunc(id, isOther)
}

func isName(name string) bool {
	isOther := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`;,"'\`, r) }
	return name != "" && len(name) <= maxNameBytes && !strings.ContainsFunc(name, isOther)
}
