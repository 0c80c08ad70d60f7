package conf

import (
	"slices"
	"strings"
)

// Lines are the directives of a configuration, by when they take effect. Both `apply` and
// SENTINEL RELOAD use them to decide whether an edit needs a restart.
//
// Rule: K-2.30.
type Lines struct {
	Startup []string // only a restart applies a change of these
	Live    []string // a running Sentinel can apply a change of these
}

// ClassifyLines sorts the stripped lines of a config file and of its includes. It leaves out comments,
// and the addresses that a running Sentinel has already discovered.
func ClassifyLines(lines []string) (sorted Lines) {
	fixed := fixedSettings(lines)
	for _, line := range lines {
		name, args := directiveOf(line)
		switch {
		case name == "", IsSeed(line):
		case (name == "sentinel monitor" || name == ownPrefix+" cluster") && len(args) == 4:
			sorted.Startup = append(sorted.Startup, name+" "+args[0])
			sorted.Live = append(sorted.Live, keyQuorum+" "+args[0]+" "+args[3])
		case isLive(name, args, fixed):
			sorted.Live = append(sorted.Live, line)
		default:
			sorted.Startup = append(sorted.Startup, line)
		}
	}
	return sorted
}

// Consensus returns the live lines on which all Sentinels must agree: the quorum and synchronous mode.
func (l Lines) Consensus() []string {
	return slices.DeleteFunc(slices.Clone(l.Live), func(line string) bool {
		name, _ := directiveOf(line)
		return name != keyQuorum && name != ownPrefix+" "+SyncReplicasOption[len(ownOption):]
	})
}

// directiveOf returns a line's name in lower case, such as "port" or "sentinel monitor", and its
// other words. The name of a comment is "".
func directiveOf(line string) (name string, args []string) {
	if own := ownWords(line); len(own) > 0 {
		return ownPrefix + " " + own[0], own[1:]
	}
	if line == "" || line[0] == '#' && !isOwn(line) {
		return "", nil
	}
	words, _ := splitWords(line)
	switch {
	case len(words) == 0:
		return "(invalid)", nil
	case lower(words[0]) == "sentinel" && len(words) > 1:
		return "sentinel " + lower(words[1]), words[2:]
	}
	return lower(words[0]), words[1:]
}

// IsSeed reports whether a line only gives a further address at which to discover a group or cluster.
func IsSeed(line string) bool {
	name, _ := directiveOf(line)
	return name == "sentinel known-replica" || name == ownPrefix+" cluster-seed"
}

// fixedSettings names the settings that these lines keep SENTINEL SET and SENTINEL CONFIG SET from changing.
func fixedSettings(lines []string) map[string]bool {
	fixed := map[string]bool{denyScripts: true}
	for _, line := range lines {
		name, args := directiveOf(line)
		switch {
		case name == "sentinel "+denyScripts && len(args) == 1:
			fixed[denyScripts] = lower(args[0]) != "no"
		case name == ownPrefix+" "+SentinelPassFile:
			fixed["sentinel-pass"] = true
		case name == ownPrefix+" "+AuthPassFile, name == ownPrefix+" cluster-set" && slices.Contains(args, AuthPassFile):
			fixed["auth-pass"] = true
		}
	}
	return fixed
}

func isLive(name string, args []string, fixed map[string]bool) bool {
	prefix, sub, _ := strings.Cut(name, " ")
	switch {
	case name == "user", name == "role", name == "loglevel":
		return true
	case prefix == "sentinel" && findGlobal(sub) != nil:
		return sub != denyScripts && !fixed[sub]
	case len(args) == 0:
		return false
	case name == ownPrefix+" "+UserPassFile:
		return args[0] != "default" // that is also the password for peers
	case name == ownPrefix+" cluster-set" && len(args) > 1:
		return isLiveOption(FindOption(args[1]), args[2:], fixed)
	case prefix == ownPrefix:
		return isLiveOption(FindOption(ownOption+sub), args[1:], fixed)
	}
	return prefix == "sentinel" && isLiveOption(FindOption(sub), args[1:], fixed)
}

func isLiveOption(o *Option, values []string, fixed map[string]bool) bool {
	switch {
	case o == nil || fixed[o.Name] || o.Script != "" && fixed[denyScripts]:
		return false
	case o.Name == ownOption+"cluster-shard":
		return false // the order of these lines matters, and SENTINEL SET cannot change it
	}
	// A file accepts a few values that the command refuses or takes for "unset".
	return o.Check(values) == nil && !slices.Contains(values, "")
}
