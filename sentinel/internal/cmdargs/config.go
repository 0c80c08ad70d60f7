package cmdargs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/refusal"
)

// ConfigUsage refuses a SENTINEL CONFIG that is neither a GET nor a SET.
const ConfigUsage = "ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...]/ SET <param> <value> [<param> <value> ...] are supported."

// InvalidCharacter refuses a value that the configuration file cannot hold.
const InvalidCharacter = "ERR Invalid character in value."

// OverriddenBy returns the refusal to change a password that is read from a file.
func OverriddenBy(f *conf.SecretFile) string {
	return "ERR This password comes from " + f.Setting + "; edit " + Echo(f.Path) + " instead"
}

// Key names a setting of SENTINEL CONFIG.
type Key string

// The keys of SENTINEL CONFIG.
const (
	ResolveHostnames  Key = "resolve-hostnames"
	AnnounceHostnames Key = "announce-hostnames"
	VerifyHostnames   Key = "tls-verify-hostnames"
	AnnounceIP        Key = "announce-ip"
	AnnouncePort      Key = "announce-port"
	SentinelUser      Key = "sentinel-user"
	SentinelPass      Key = "sentinel-pass"
	LogLevel          Key = "loglevel"
)

// Keys lists all keys in the order of replies.
var Keys = [...]Key{ResolveHostnames, AnnounceHostnames, VerifyHostnames, AnnounceIP, AnnouncePort, SentinelUser, SentinelPass, LogLevel}

// Settings are the values that SENTINEL CONFIG reads and changes.
//
// Rule: K-2.11.
type Settings struct {
	ResolveHostnames  bool
	AnnounceHostnames bool
	VerifyHostnames   string // yes, no, or "" for auto
	AnnounceIP        string
	AnnouncePort      int
	SentinelUser      string
	SentinelPass      conf.Secret
	LogLevel          string
}

// Get returns the reply of SENTINEL CONFIG GET, which lists each key that matches a pattern once.
func (s Settings) Get(patterns [][]byte) resp.Value {
	values := [len(Keys)]string{
		yesNo(s.ResolveHostnames), yesNo(s.AnnounceHostnames), cmp.Or(s.VerifyHostnames, certname.Auto), s.AnnounceIP, strconv.Itoa(s.AnnouncePort),
		s.SentinelUser, s.SentinelPass.Reveal(), strings.ToLower(s.LogLevel),
	}
	var out []resp.Value
	var listed [len(Keys)]bool
	for _, pattern := range patterns {
		for i, key := range Keys {
			if !listed[i] && command.Glob(string(pattern), string(key), true) {
				listed[i] = true
				out = append(out, resp.Str(string(key)), resp.Str(values[i]))
			}
		}
	}
	return resp.Pairs(out...)
}

// Change is a valid SENTINEL CONFIG SET.
type Change struct {
	Keys []Key // in the order of the arguments
	To   Settings
	// ErrorIfNamesSaved is set if the command has a hostnames key and leaves resolve-hostnames off.
	// It applies if the file would then contain a host name, because such a file does not load (R-3, C-56).
	ErrorIfNamesSaved refusal.Reason
}

// ParseSet validates all pairs of a SENTINEL CONFIG SET against the current settings s.
// passFile is the file that overrides sentinel-pass, or nil.
func (s Settings) ParseSet(args [][]byte, passFile *conf.SecretFile) (change Change, rejected refusal.Reason) {
	for i := 0; i < len(args); i += 2 {
		name := string(args[i])
		k := slices.IndexFunc(Keys[:], func(key Key) bool { return strings.EqualFold(string(key), name) })
		switch {
		case k < 0:
			return Change{}, refusal.Quoted("ERR Invalid argument '" + Echo(name) + "' to SENTINEL CONFIG SET")
		case slices.Contains(change.Keys, Keys[k]):
			return Change{}, refusal.Quoted("ERR Duplicate argument '" + Echo(name) + "' to SENTINEL CONFIG SET")
		case i+1 == len(args):
			return Change{}, refusal.Quoted("ERR Missing argument '" + Echo(name) + "' value")
		}
		key, value := Keys[k], string(args[i+1])
		if key == SentinelPass && passFile != nil {
			return Change{}, refusal.Quoted(OverriddenBy(passFile))
		}
		isText := key == AnnounceIP || key == SentinelUser || key == SentinelPass
		if isText && !conf.ValidText(value) {
			return Change{}, refusal.Quoted(InvalidCharacter)
		}
		if !s.set(key, value) {
			return Change{}, invalidValue(name, value)
		}
		if key == ResolveHostnames || key == AnnounceHostnames {
			change.ErrorIfNamesSaved = invalidValue(name, value)
		}
		change.Keys = append(change.Keys, key)
	}
	if s.ResolveHostnames {
		change.ErrorIfNamesSaved = nil
	}
	change.To = s
	return change, nil
}

// set stores a value and reports whether it is valid.
func (s *Settings) set(key Key, value string) bool {
	yes := strings.EqualFold(value, "yes")
	switch key {
	case ResolveHostnames:
		s.ResolveHostnames = yes
		return yes || strings.EqualFold(value, "no")
	case AnnounceHostnames:
		s.AnnounceHostnames = yes
		return yes || strings.EqualFold(value, "no")
	case VerifyHostnames:
		if s.VerifyHostnames = strings.ToLower(value); s.VerifyHostnames == certname.Auto {
			s.VerifyHostnames = ""
			return true
		}
		return yes || strings.EqualFold(value, "no")
	case AnnounceIP:
		s.AnnounceIP = value
		return isAnnounceIP(value)
	case AnnouncePort:
		port, _ := resp.ParseInt(value)
		s.AnnouncePort = int(port)
		return isAnnouncePort(value)
	case SentinelUser:
		s.SentinelUser = value
	case SentinelPass:
		s.SentinelPass = conf.NewSecret(value)
	case LogLevel:
		s.LogLevel = strings.ToLower(value)
		return isLogLevel(value)
	}
	return true
}

func invalidValue(name, value string) refusal.Reason {
	return refusal.Quoted("ERR Invalid value '" + Echo(value) + "' to SENTINEL CONFIG SET '" + Echo(name) + "'")
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
