package conf

import (
	"cmp"
	"net/netip"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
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
		on, err := syntax.Bool(value)
		if err != nil {
			return msgBool
		}
		*at(s) = on
		return ""
	})
}

// oneOf is a setting of one of some words.
func oneOf(at func(s *State) *string, words ...string) ownSetting {
	return one(func(s *State, value string) string {
		value, err := syntax.Choice(value, words...)
		if err != nil {
			return msgEnum + strings.Join(words, ", ")
		}
		*at(s) = value
		return ""
	})
}

// size is a setting of a number of bytes between two bounds.
func size(at func(s *State) *int64, least, most int64) ownSetting {
	return one(func(s *State, value string) string {
		n, err := syntax.Size(value, least, most)
		if err != nil {
			return err.Error()
		}
		*at(s) = n
		return ""
	})
}

// optionalFile is a setting of a path, yes or no; on and off are stored for the latter two.
func optionalFile(at func(s *State) *string, on, off string) ownSetting {
	return one(func(s *State, value string) string {
		if value != "" {
			value = cmp.Or(syntax.Path(value, on), off)
		}
		*at(s) = value
		return ""
	})
}

// defaultTraceFile is where `trace yes` records, relative to dir.
const defaultTraceFile = "sentinel.trace"

// ownSettings are the settings of our own by name.
//
// Rule: docs/how-it-works.md, settings; O-13.
var ownSettings = map[string]ownSetting{
	"drain": one(func(s *State, value string) string {
		d, err := syntax.Millis(value, 0, maxDrain)
		if err != nil {
			return err.Error()
		}
		s.Drain = d
		return ""
	}),
	ownExternalAddress:  {2, setExternalAddress},
	ownExternalReplicas: one(setExternalReplicas),
	ownExternalPort:     one(setExternalPort),
	ownTranslatedUser:   one(setTranslatedUser),
	"hello-secret":      one(setHelloSecret),
	"hello-auth":        oneOf(func(s *State) *string { return &s.HelloAuth }, AuthOff, AuthWatch, AuthRequire),
	"history":           optionalFile(func(s *State) *string { return &s.History }, "yes", "no"),
	"history-size":      size(func(s *State) *int64 { return &s.HistorySize }, minHistorySize, maxHistorySize),
	"http":              {maxDoors, setDoors},
	"http-metrics":      oneOf(func(s *State) *string { return &s.HTTPMetrics }, "masters", "instances", "process"),
	"http-pprof":        yesOrNo(func(s *State) *bool { return &s.HTTPPprof }),
	"http-tls":          oneOf(func(s *State) *string { return &s.HTTPTLS }, "yes", "no"),
	ownLeases:           yesOrNo(func(s *State) *bool { return &s.Leases }),
	"log-format":        oneOf(func(s *State) *string { return &s.LogFormat }, "text", "json"),
	"strict-durability": yesOrNo(func(s *State) *bool { return &s.StrictDurability }),
	"trace":             optionalFile(func(s *State) *string { return &s.TraceFile }, defaultTraceFile, ""),
	"trace-size":        size(func(s *State) *int64 { return &s.TraceSize }, minTraceSize, maxTraceSize),
	"verify-names":      {maxVerifyNames, addVerifyNames},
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
	keys, zone := syntax.List(lower(values[0])), lower(values[1])
	if len(keys) == 0 {
		return msgPair
	}
	for _, key := range keys {
		if ip, ok := CanonicalIP(key); ok {
			key = ip
		}
		if !isZone(key, zone) || len(s.Zones) >= maxPairs {
			return msgPair
		}
		s.Zones = append(s.Zones, Pair{key, zone})
	}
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
	values = syntax.List(values...)
	if len(values) == 0 || len(values) > maxDoors {
		return msgDoor
	}
	if on, err := syntax.Bool(values[0]); err == nil && len(values) == 1 && values[0] != "1" { // 1 is a port
		if on {
			s.HTTP = []Door{{}}
		}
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
	at, err := syntax.ListenAddress(value)
	d.Port = at.Port
	switch ip, notIP := netip.ParseAddr(at.Host); {
	case err != nil || at.Port == 0:
		return d, false
	case !strings.Contains(value, ":") || lower(at.Host) == "localhost":
	case at.Host == "":
		d.Host = "*"
	case notIP != nil:
		return d, false
	default:
		d.Host = ip.String()
	}
	return d, true
}

// ownProxy begins the lines of addresses that the process keeps for applications. It is
// none of ownSettings, as what such a line says is for package proxyd to judge.
const ownProxy = "proxy"

// ownProxyOptions are the proxy options that have a second form, `#gosentinel <option> <id> <value>`, with
// their values. The files from init use that form, which a release without the option ignores.
var ownProxyOptions = map[string]string{"refuse-when-isolated": "yes|no", "managed-by": "apply|helm|no"}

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
	words, _ := syntax.Words(line[len(ownPrefix):]) // unbalanced quotes give no words
	if len(words) > 0 {
		words[0] = lower(words[0])
	}
	return words
}

// own applies such a line, or queues one about a master or a cluster. An unknown name
// is left to a later version with a warning, unless it resembles a security directive.
func (l *loader) own(line string) string {
	words, ok := syntax.Words(line[len(ownPrefix):])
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
	if values, ok := ownProxyOptions[name]; ok {
		if len(words) != 3 {
			return "expected " + name + " <proxy ID> " + values
		}
		l.cfg.Proxies = append(l.cfg.Proxies, ProxyLine{l.here.n, line, []string{words[1], name, words[2]}})
		return ""
	}
	if message, ok := l.cfg.State.SecretFiles.declare(words); ok {
		return message
	}
	if clusterLines[name] != nil {
		words[0] = name
		l.queueOwn(words, (*loader).applyCluster)
		return ""
	}
	if name == lostMasterAutoLine {
		name, words = lostMasterOption[len(ownOption):], append(words, LostMasterAuto)
	}
	o := FindOption(ownOption + name)
	own, known := ownSettings[name]
	l.about = wordsFrom(wordSub + 1)
	switch {
	case o == nil && !known:
		l.about = word(wordSub)
		return l.unknownOwn(words[0])
	case known && len(words) > 1 && len(words) <= 1+own.most:
		return own.set(&l.cfg.State, words[1:])
	case o != nil && len(words) == 2+o.Values:
		words[0] = o.Name
		l.queueOwn(words, (*loader).setOwnOption)
		return ""
	}
	return msgArgCount
}
