package cmdargs

import "strings"

// Forget has the arguments of SENTINEL FORGET that follow the master's name.
type Forget struct {
	IsReplica  bool
	Host, Port string // of a replica
	RunID      string // of a Sentinel
	Force      bool
}

// ParseForget parses REPLICA host port [FORCE] or SENTINEL runid [FORCE]. words must not be empty.
//
// Rule: K-2.21.
func ParseForget(words [][]byte) (f Forget, ok bool) {
	f.Force = len(words) > 1 && strings.EqualFold(string(words[len(words)-1]), "FORCE")
	if f.Force {
		words = words[:len(words)-1]
	}
	switch kind := strings.ToUpper(string(words[0])); {
	case kind == "SENTINEL" && len(words) == 2:
		f.RunID = string(words[1])
	case kind == "REPLICA" && len(words) == 3:
		f.IsReplica, f.Host, f.Port = true, string(words[1]), string(words[2])
	default:
		return Forget{}, false
	}
	return f, true
}
