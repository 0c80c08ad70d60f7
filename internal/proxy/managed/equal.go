package managed

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const keyspaceEvents = "notify-keyspace-events"

// freeText matches the settings whose values are passwords, names or paths, which servers keep as given.
var freeText = regexp.MustCompile(`pass|auth$|user$|file$|name$|dir$|template$|announce-ip$`)

// equals reports whether a server that reports current would report the same after s was set.
func (s Setting) equals(current string) bool {
	switch {
	case s.Value == current:
		return true
	case freeText.MatchString(s.Name):
		return false
	case s.Name == keyspaceEvents:
		return slices.Equal(eventClasses(s.Value), eventClasses(current))
	case s.Name == "client-output-buffer-limit":
		return hasLimits(words(current), words(s.Value))
	}
	return slices.Equal(words(s.Value), words(current))
}

// eventClasses returns the sorted flags. Some servers include more classes in A, so a value that
// names one of those beside A counts as a change.
func eventClasses(flags string) []byte {
	classes := []byte(strings.ReplaceAll(flags, "A", "g$lshzxetd"))
	slices.Sort(classes)
	return slices.Compact(classes)
}

// hasLimits reports whether each class of clients in requested has the same three limits in current.
func hasLimits(current, requested []string) bool {
	const classWords = 4
	classes := slices.Collect(slices.Chunk(current, classWords))
	for class := range slices.Chunk(requested, classWords) {
		if !slices.ContainsFunc(classes, func(other []string) bool { return slices.Equal(class, other) }) {
			return false
		}
	}
	return len(requested) > 0
}

var units = map[string]uint64{"b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30}

// words splits a value, and spells keywords and sizes as CONFIG GET does.
func words(value string) []string {
	all := strings.Fields(strings.ToLower(value))
	for i, word := range all {
		digits := strings.TrimRight(word, "bkmg")
		unit, hasUnit := units[word[len(digits):]]
		number, err := strconv.ParseUint(digits, 10, 34) // so that the product cannot overflow
		switch {
		case word == "replica":
			all[i] = "slave"
		case hasUnit && err == nil:
			all[i] = strconv.FormatUint(number*unit, 10)
		}
	}
	return all
}
