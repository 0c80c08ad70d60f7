package engine

import (
	"bytes"
	"slices"

	"gosentinel/internal/wire/resp"
)

// modeFlags are the flags that a client's modes set.
type modeFlags struct {
	broadcast, readOnly, noEvict, noTouch, importSource bool
}

// flagsOfModes replays commands that a server has accepted.
func flagsOfModes(modes []string) (f modeFlags) {
	for _, mode := range modes {
		words := resp.FirstWords([]byte(mode), len(mode))
		on := len(words) > 2 && is(words[2], "on")
		switch {
		case is(words[0], "readonly"), is(words[0], "readwrite"):
			f.readOnly = is(words[0], "readonly")
		case len(words) < 3:
		case is(words[1], "tracking"):
			f.broadcast = on && trackingOptions(words[3:]).broadcast
		case is(words[1], "no-evict"):
			f.noEvict = on
		case is(words[1], "no-touch"):
			f.noTouch = on
		case is(words[1], "import-source"):
			f.importSource = on
		}
	}
	return f
}

// flags returns the flags field of CLIENT LIST, in a server's order. watchBroken says that the
// server has reported a change to a watched key.
//
// Rule: P-61.
func (s *session) flags(watchBroken bool) string {
	var modes modeFlags
	if s.state != nil {
		modes = flagsOfModes(s.state.modes)
	}
	blocked := slices.ContainsFunc(s.queue[s.head:], func(r *request) bool { return r.blocks != notBlocking })
	var flags []byte
	for _, f := range []struct {
		letter byte
		set    bool
	}{
		{'P', s.subscribed()},
		{'x', s.transaction != nil},
		{'b', blocked},
		{'t', s.state != nil && s.state.tracking},
		{'B', modes.broadcast},
		{'d', watchBroken || s.watch != nil && s.watch.conn == nil},
		{'U', s.sock.IsUnix()},
		{'r', modes.readOnly},
		{'e', modes.noEvict},
		{'T', modes.noTouch},
		{'I', modes.importSource},
	} {
		if f.set {
			flags = append(flags, f.letter)
		}
	}
	if len(flags) == 0 {
		return "N"
	}
	return string(flags)
}

// showsBrokenWatch reports whether a server's reply to CLIENT INFO has the flag d.
func showsBrokenWatch(reply []byte) bool {
	_, rest, _ := bytes.Cut(reply, []byte(" flags="))
	flags, _, _ := bytes.Cut(rest, []byte(" "))
	return bytes.ContainsRune(flags, 'd')
}
