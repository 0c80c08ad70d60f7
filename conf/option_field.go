package conf

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/syntax"
)

// field is how an option is kept in Options, read and written.
type field interface {
	// load takes the values of a line, and returns an error message or "".
	load(r *optionReader, values []string) (message string)
	// Set takes those of SENTINEL SET, as many as the option has; bad is the one that
	// it refuses. Whether a script is executable is for the caller.
	//
	// Rule: K-2.10.
	Set(o *Options, values []string) (bad string, ok bool)
	// append adds the values, texts by word; the lines of several are set apart by line feeds.
	append(b []byte, o *Options, word func(b []byte, word string) []byte) []byte
	// isSet tells whether it is not at its default, to which reset brings it back.
	isSet(o *Options) bool
	reset(o *Options)
}

// at leads to the field itself.
type at[T comparable] func(*Options) *T

func (a at[T]) isSet(o *Options) bool { return *a(o) != *a(&defaults) }
func (a at[T]) reset(o *Options)      { *a(o) = *a(&defaults) }

// number is a count, or a time in whole milliseconds.
type number[T int | time.Duration] struct {
	at[T]
	unit      T
	least     int64  // that SENTINEL SET takes
	low, high int64  // bounds of a line
	tooLow    string // what is said of a line with less; "" = what the bounds are
}

func millis(a at[time.Duration], least int64, tooLow string) field {
	return number[time.Duration]{at: a, unit: time.Millisecond, least: least, low: least, high: maxInt64, tooLow: tooLow}
}

func (n number[T]) load(r *optionReader, values []string) string {
	v, message := intOr(values[0], n.low, n.high, n.tooLow)
	if message == "" {
		// More than a Duration holds becomes the most that it holds.
		*n.at(r.Options) = T(min(v, maxInt64/int64(n.unit))) * n.unit
	}
	return message
}

func (n number[T]) Set(o *Options, values []string) (bad string, ok bool) {
	v, ok := parseInt(values[0])
	if !ok || v < n.least || v > MaxNumber || n.high > 0 && v > n.high {
		return values[0], false
	}
	*n.at(o) = T(v) * n.unit
	return "", true
}

func (n number[T]) append(b []byte, o *Options, _ func([]byte, string) []byte) []byte {
	return strconv.AppendInt(b, int64(*n.at(o)/n.unit), 10)
}

// toggle is yes or no.
type toggle struct{ at[bool] }

func (t toggle) load(r *optionReader, values []string) string {
	if _, ok := t.Set(r.Options, values); !ok {
		return msgBool
	}
	return ""
}

func (t toggle) Set(o *Options, values []string) (bad string, ok bool) {
	on, err := syntax.Bool(values[0])
	if err != nil {
		return values[0], false
	}
	*t.at(o) = on
	return "", true
}

func (t toggle) append(b []byte, o *Options, _ func([]byte, string) []byte) []byte {
	return append(b, yesNo(*t.at(o))...)
}

// oneWord is a text, which SENTINEL SET unsets with an empty one.
type oneWord[T comparable] struct {
	at[T]
	of   func(word string) T
	text func(T) string
}

func same(word string) string { return word }

func (t oneWord[T]) load(r *optionReader, values []string) string {
	*t.at(r.Options) = t.of(values[0])
	return ""
}

func (t oneWord[T]) Set(o *Options, values []string) (bad string, ok bool) {
	t.reset(o)
	if values[0] != "" {
		*t.at(o) = t.of(values[0])
	}
	return "", true
}

func (t oneWord[T]) append(b []byte, o *Options, word func([]byte, string) []byte) []byte {
	return word(b, t.text(*t.at(o)))
}

// renames are the commands that instances know by other words.
type renames struct{}

func (renames) load(r *optionReader, values []string) string {
	command := lower(values[0])
	if r.renames[command] {
		return msgRenameTwice
	}
	r.renames = add(r.renames, command)
	r.Renames = append(r.Renames, Rename{values[0], values[1]})
	return ""
}

// Set maps a command to another word; the same word twice ends that. More
// commands than there are cannot be renamed.
func (renames) Set(o *Options, values []string) (bad string, ok bool) {
	from, to := values[0], values[1]
	if from == "" || to == "" {
		return "", false
	}
	at, renamed := slices.IndexFunc(o.Renames, func(r Rename) bool { return strings.EqualFold(r.Old, from) }), !strings.EqualFold(from, to)
	if at < 0 && renamed && len(o.Renames) >= MaxRenames {
		return from, false
	}
	if at >= 0 {
		o.Renames = slices.Delete(o.Renames, at, at+1)
	}
	if renamed {
		o.Renames = append(o.Renames, Rename{from, to})
	}
	return "", true
}

func (renames) append(b []byte, o *Options, word func([]byte, string) []byte) []byte {
	for i, r := range o.Renames {
		if i > 0 {
			b = append(b, '\n')
		}
		b = word(append(word(b, r.Old), ' '), r.New)
	}
	return b
}

func (renames) isSet(o *Options) bool { return len(o.Renames) > 0 }
func (renames) reset(o *Options)      { o.Renames = nil }

// choice is one of some words.
type choice struct {
	at[string]
	words []string
}

func (x choice) load(r *optionReader, values []string) string {
	if _, ok := x.Set(r.Options, values); !ok {
		return msgEnum + strings.Join(x.words, ", ")
	}
	return ""
}

func (x choice) Set(o *Options, values []string) (bad string, ok bool) {
	word, err := syntax.Choice(values[0], x.words...)
	if err != nil {
		return values[0], false
	}
	*x.at(o) = word
	return "", true
}

func (x choice) append(b []byte, o *Options, _ func([]byte, string) []byte) []byte {
	return append(b, *x.at(o)...)
}

// Pair is a value that an option has for one key: an address, say.
type Pair struct{ Key, Value string }

// maxPairs bounds those of one option.
const maxPairs = 1024

// pairs are the values of an option by key, each in a line of its own.
type pairs struct {
	list func(*Options) *[]Pair
	fits func(key, value string) bool
	off  string // the value of a key that has no line
}

func (p pairs) load(r *optionReader, values []string) string {
	if _, ok := p.Set(r.Options, values); !ok {
		return msgPair
	}
	return ""
}

// Set takes one address or a list, and changes nothing unless all are valid.
func (p pairs) Set(o *Options, values []string) (bad string, ok bool) {
	list, keys := slices.Clone(*p.list(o)), syntax.List(values[0])
	if len(keys) == 0 {
		keys = values[:1]
	}
	for _, key := range keys {
		if bad, ok := p.put(&list, []string{key, values[1]}); !ok {
			return bad, false
		}
	}
	*p.list(o) = list
	return "", true
}

func (p pairs) put(list *[]Pair, values []string) (bad string, ok bool) {
	key, value := serverKey(values[0]), lower(values[1])
	at := slices.IndexFunc(*list, func(x Pair) bool { return x.Key == key })
	switch {
	case value == p.off:
		if at >= 0 {
			*list = slices.Delete(*list, at, at+1)
		}
	case !p.fits(key, value):
		return values[0] + " " + values[1], false
	case at >= 0:
		(*list)[at].Value = value
	case len(*list) >= maxPairs:
		return values[0], false
	default:
		*list = append(*list, Pair{key, value})
	}
	return "", true
}

func (p pairs) append(b []byte, o *Options, word func([]byte, string) []byte) []byte {
	for i, x := range *p.list(o) {
		if i > 0 {
			b = append(b, '\n')
		}
		b = word(append(word(b, x.Key), ' '), x.Value)
	}
	return b
}

func (p pairs) isSet(o *Options) bool { return len(*p.list(o)) > 0 }
func (p pairs) reset(o *Options)      { *p.list(o) = nil }

// preferences are what `candidate` says of a replica, best first.
var preferences = []string{"prefer", "normal", "avoid", "never"}

// isPreference tells whether a key is host:port and a value one of preferences.
func isPreference(key, value string) bool {
	return isAddress(key) && slices.Contains(preferences, value)
}

// isLabel reports whether key is host:port and value is a label that an operator may give a shard.
// Numbers are reserved for unlabelled shards.
//
// Rule: CL-5.
func isLabel(key, value string) bool {
	return isAddress(key) && ValidLabel(value) && strings.Trim(value, "0123456789") != ""
}

// serverKey is the canonical host:port of an address in any accepted form, or else the
// text in lower case.
func serverKey(typed string) string {
	if a, err := syntax.ParseAddress(typed, 0); err == nil && a.User+a.Password == "" {
		typed = a.String()
	}
	return canonicalAddress(lower(typed))
}

// zoneList is the canonical form of prefer-zone.
func zoneList(typed string) string { return strings.Join(syntax.List(lower(typed)), ",") }

// canonicalAddress is host:port as the addresses of instances are written, if it is one.
func canonicalAddress(s string) string {
	if !isAddress(s) {
		return s
	}
	at := strings.LastIndexByte(s, ':')
	host := strings.TrimSuffix(strings.TrimPrefix(s[:at], "["), "]")
	if ip, ok := CanonicalIP(host); ok {
		host = ip
	}
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	port, _ := intIn(s[at+1:], 1, maxPort)
	return host + ":" + strconv.Itoa(int(port))
}

// isAddress tells whether s is host:port.
func isAddress(s string) bool {
	at := strings.LastIndexByte(s, ':')
	if at < 0 {
		return false
	}
	host := strings.TrimSuffix(strings.TrimPrefix(s[:at], "["), "]")
	_, message := intIn(s[at+1:], 1, maxPort)
	return message == "" && ValidHost(host) && !strings.Contains(host, "@") // credentials must not reach events
}

// isZone tells whether a key is an address, a network or a name, and a value a zone.
func isZone(key, value string) bool {
	_, err := netip.ParsePrefix(key)
	return (err == nil || ValidHost(key)) && value != "" && len(value) <= maxZone && !strings.ContainsAny(value, ", ")
}

// maxZone is how long the name of a zone may be, in bytes.
const maxZone = 64

// msgPair is said of a line of pairs whose key or value is none.
const msgPair = "Invalid address or value."
