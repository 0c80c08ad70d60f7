package conf

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/resp"
)

// ownPrefix begins a line that sets a setting of our own; to the original such
// a line is a comment.
const ownPrefix = "#gosentinel"

// ownSetting is a setting of our own: how many values it takes at most, one at
// least, and what takes them, which returns an error message or "".
type ownSetting struct {
	most int
	set  func(s *State, values []string) string
}

// one is a setting of one value.
func one(set func(s *State, value string) string) ownSetting {
	return ownSetting{1, func(s *State, values []string) string { return set(s, values[0]) }}
}

// yesOrNo is a setting of yes or no.
func yesOrNo(at func(s *State) *bool) ownSetting {
	return one(func(s *State, value string) string {
		on, message := parseBool(value)
		if message == "" {
			*at(s) = on != 0
		}
		return message
	})
}

// oneOf is a setting of one of some words.
func oneOf(at func(s *State) *string, words ...string) ownSetting {
	return one(func(s *State, value string) string {
		if value = lower(value); !slices.Contains(words, value) {
			return msgEnum + strings.Join(words, ", ")
		}
		*at(s) = value
		return ""
	})
}

// size is a setting of a number of bytes between two bounds.
func size(at func(s *State) *int64, least, most uint64) ownSetting {
	return one(func(s *State, value string) string {
		n, ok := parseMemory(value)
		if !ok || n < least || n > most {
			return rangeMessage(int64(least), most)
		}
		*at(s) = int64(n)
		return ""
	})
}

// anyWord is a setting that takes any word.
func anyWord(at func(s *State) *string) ownSetting {
	return one(func(s *State, value string) string {
		*at(s) = value
		return ""
	})
}

// ownSettings are the settings of our own by name.
//
// Rule: docs/development/architecture.md, settings of our own; O-13.
var ownSettings = map[string]ownSetting{
	"drain": one(func(s *State, value string) string {
		n, ok := resp.ParseInt([]byte(value))
		if !ok || n < 0 || n > maxDrain.Milliseconds() {
			return rangeMessage(0, uint64(maxDrain.Milliseconds()))
		}
		s.Drain = time.Duration(n) * time.Millisecond
		return ""
	}),
	"hello-secret":      one(setHelloSecret),
	"hello-auth":        oneOf(func(s *State) *string { return &s.HelloAuth }, AuthOff, AuthWatch, AuthRequire),
	"history":           anyWord(func(s *State) *string { return &s.History }),
	"history-size":      size(func(s *State) *int64 { return &s.HistorySize }, minHistorySize, maxHistorySize),
	"http":              {maxDoors, setDoors},
	"http-metrics":      oneOf(func(s *State) *string { return &s.HTTPMetrics }, "masters", "instances", "process"),
	"http-pprof":        yesOrNo(func(s *State) *bool { return &s.HTTPPprof }),
	"http-tls":          oneOf(func(s *State) *string { return &s.HTTPTLS }, "yes", "no"),
	ownLeases:           yesOrNo(func(s *State) *bool { return &s.Leases }),
	"log-format":        oneOf(func(s *State) *string { return &s.LogFormat }, "text", "json"),
	"strict-durability": yesOrNo(func(s *State) *bool { return &s.StrictDurability }),
	"trace":             anyWord(func(s *State) *string { return &s.TraceFile }),
	"trace-size":        size(func(s *State) *int64 { return &s.TraceSize }, minTraceSize, maxTraceSize),
	"zone-of":           {2, setZone},
}

func setHelloSecret(s *State, value string) string {
	if len(value) < minSecret || len(value) > maxSecret || strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\'' }) {
		return msgSecret
	}
	if len(s.HelloSecrets) == 2 {
		return msgSecrets
	}
	s.HelloSecrets = append(s.HelloSecrets, NewSecret(value))
	return ""
}

func setZone(s *State, values []string) string {
	if len(values) != 2 {
		return msgArgCount
	}
	key, zone := lower(values[0]), lower(values[1])
	if ip, ok := CanonicalIP(key); ok {
		key = ip
	}
	if !isZone(key, zone) || len(s.Zones) >= maxPairs {
		return msgPair
	}
	s.Zones = append(s.Zones, Pair{key, zone})
	return ""
}

// Door is where HTTP is served.
//
// Rule: O-13.
type Door struct {
	Host     string // an IP, or "*" for all; "" = loopback
	Port     int    // 0 = that of the Sentinel and 10000
	Optional bool   // it is not missed where the host has no such address
}

// setDoors takes `no`, `yes`, or ports and addresses.
//
// Rule: O-13.
func setDoors(s *State, values []string) string {
	s.HTTP = nil
	switch word := lower(values[0]); {
	case len(values) == 1 && word == "no":
		return ""
	case len(values) == 1 && word == "yes":
		s.HTTP = []Door{{}}
		return ""
	}
	for _, value := range values {
		d, ok := parseDoor(value)
		if !ok {
			return msgDoor
		}
		s.HTTP = append(s.HTTP, d)
	}
	return ""
}

func parseDoor(value string) (d Door, ok bool) {
	value, d.Optional = strings.CutPrefix(value, "-")
	if host, port, all := strings.Cut(value, ":"); all && host == "*" {
		d.Host, value = host, port
	}
	if n, isPort := resp.ParseInt([]byte(value)); isPort {
		d.Port = int(n)
		return d, n >= 1 && n <= 65535
	}
	at, err := netip.ParseAddrPort(value)
	d.Host, d.Port = at.Addr().String(), int(at.Port())
	return d, err == nil && d.Port > 0
}

// ownProxy begins the lines of addresses that the process keeps for applications. It is
// none of ownSettings, as what such a line says is for package proxyd to judge.
const ownProxy = "proxy"

// ProxyLine is a line `#gosentinel proxy <id> <option> <values>`.
//
// Rule: P-1.
type ProxyLine struct {
	Line  int      // from 1, in the text that holds it
	Text  string   // the stripped line
	Words []string // what is behind `proxy`; there may be none
}

// ownLeases is a setting that the program itself writes: it has granted leases (P-25).
const ownLeases = "leases"

// Values of hello-auth.
const (
	AuthOff     = "off"
	AuthWatch   = "watch"
	AuthRequire = "require"
)

// Bounds of hello-secret, in bytes, and what is said of others.
const (
	minSecret  = 16
	maxSecret  = 256
	msgSecret  = "hello-secret must be 16 to 256 printable characters, without spaces or quotes"
	msgSecrets = "at most two hello-secret lines are allowed: the old secret and the new one"
	msgNoKey   = "hello-auth requires a hello-secret"
)

// Bounds of trace-size and history-size, in bytes, and others.
const (
	minTraceSize   = 1 << 20
	maxTraceSize   = 1 << 40
	minHistorySize = 64 << 10
	maxHistorySize = 1 << 30
	maxDoors       = 16
	maxDrain       = 30 * time.Second
	msgDoor        = "the HTTP address must be yes, no, <port> or <address>:<port>"
)

// isOwn tells whether a stripped line sets a setting of our own.
func isOwn(line string) bool {
	rest, ok := strings.CutPrefix(line, ownPrefix)
	return ok && rest != "" && resp.IsSpace(rest[0])
}

// ownWords are the words behind the prefix of such a line, the first of them in
// lower case; nil if it is none.
func ownWords(line string) []string {
	if !isOwn(line) {
		return nil
	}
	words, _ := splitWords(line[len(ownPrefix):]) // unbalanced quotes give no words
	if len(words) > 0 {
		words[0] = lower(words[0])
	}
	return words
}

// own applies such a line, or queues one about a master or a cluster. A name that we do
// not know is left to a later version, with a warning.
func (l *loader) own(line string) string {
	words, ok := splitWords(line[len(ownPrefix):])
	if !ok {
		l.about = lastWord
		return msgUnbalanced
	}
	if len(words) == 0 {
		return ""
	}
	name := lower(words[0])
	if name == ownProxy {
		l.cfg.Proxies = append(l.cfg.Proxies, ProxyLine{l.here.n, line, words[1:]})
		return ""
	}
	if clusterLines[name] != nil {
		words[0] = name
		l.queueOwn(words, (*loader).applyCluster)
		return ""
	}
	o := FindOption(ownOption + name)
	own, known := ownSettings[name]
	l.about = wordsFrom(wordSub + 1)
	switch {
	case o == nil && !known:
		l.about = word(wordSub)
		l.warn(codeNewer, "Unknown setting '"+ownPrefix+" "+words[0]+"' is ignored")
		l.all.meant(words[0], ownNames)
		return ""
	case known && len(words) > 1 && len(words) <= 1+own.most:
		return own.set(&l.cfg.State, words[1:])
	case o != nil && len(words) == 2+o.Values:
		words[0] = o.Name
		l.queueOwn(words, (*loader).setOwnOption)
		return ""
	}
	return msgArgCount
}
