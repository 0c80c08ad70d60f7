// Package reply reads what Redis and Sentinel answer in names with values: flat lists
// of pairs, and the lines of INFO. Pure.
package reply

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// Fields are names with values. One that is missing is "".
type Fields map[string]string

// FieldsOf are the pairs of a map, or of a flat list of names and values.
func FieldsOf(v resp.Value) Fields {
	f := make(Fields, len(v.Elems)/2)
	for i := 0; i+1 < len(v.Elems); i += 2 {
		f[v.Elems[i].Str] = v.Elems[i+1].Str
	}
	return f
}

// InfoFields are the lines of INFO.
func InfoFields(text string) Fields {
	f := Fields{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ":"); ok {
			f[name] = value
		}
	}
	return f
}

// Int is a value as a number, and whether it is one.
func (f Fields) Int(name string) (int64, bool) {
	n, err := strconv.ParseInt(f[name], 10, 64)
	return n, err == nil
}

// Number is Int, 0 for what is none.
func (f Fields) Number(name string) int64 {
	n, _ := f.Int(name)
	return n
}

// Millis is a number of milliseconds.
func (f Fields) Millis(name string) time.Duration {
	return time.Duration(f.Number(name)) * time.Millisecond
}

// Has reports whether flag is one of the field flags.
func (f Fields) Has(flag string) bool { return slices.Contains(strings.Split(f["flags"], ","), flag) }

// Down reports whether a Sentinel cannot use the instance that the fields are about.
func (f Fields) Down() bool { return f.Has("s_down") || f.Has("disconnected") }

// Address is ip and port as host:port.
func (f Fields) Address() string { return Join(f["ip"], f["port"]) }

// Join is host:port, an IPv6 address in brackets.
func Join(host, port string) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + port
}
