package proxy

import (
	"bytes"
	"sort"
	"strings"

	"gosentinel/internal/resp"
)

// maxSubscriptions is how many channels and patterns one client may name.
const maxSubscriptions = 10000

// subscriptions are what a client has subscribed to, by the command that did it.
type subscriptions map[string]map[string]struct{}

// any reports whether there are some. The server takes other commands than these only
// when there are none, but in RESP3.
func (u subscriptions) any() bool {
	return len(u["subscribe"])+len(u["psubscribe"])+len(u["ssubscribe"]) > 0
}

// listens reports whether the server takes nothing from s but what is about subscriptions.
func (s *session) listens() bool { return s.subs.any() && s.proto != 3 }

// subscribe serves SUBSCRIBE and the like, and their opposites. The server confirms each
// name by itself.
func (s *session) subscribe(args [][]byte, raw []byte) bool {
	name := strings.ToLower(string(args[0]))
	kind := strings.Replace(name, "un", "", 1)
	if s.subs == nil {
		s.subs = subscriptions{}
	}
	known := s.subs[kind]
	if len(known)+len(args) > maxSubscriptions {
		s.answer("-ERR gosentinel: too many subscriptions on this proxy connection\r\n")
		return true
	}
	confirmed := len(args) - 1
	if confirmed == 0 && name != kind {
		confirmed = max(1, len(known))
	}
	var names []string
	for _, channel := range args[1:] {
		names = append(names, string(channel))
	}
	// What follows is sent as what he is by then: who was refused is not subscribed.
	to := change{names: func() { s.subs.note(kind, name == kind, names) }}
	if !s.send(request{class: subscribes, confirmed: confirmed, change: &to}, raw) {
		return false
	}
	s.barred = true
	return true
}

// note adds names of a kind or takes them away, all if there are none.
func (u subscriptions) note(kind string, add bool, names []string) {
	known := u[kind]
	if known == nil {
		known = map[string]struct{}{}
		u[kind] = known
	}
	if !add && len(names) == 0 {
		clear(known)
	}
	for _, name := range names {
		if add {
			known[name] = struct{}{}
		} else {
			delete(known, name)
		}
	}
}

// subscribeAgain tells another master what s has subscribed to, and that he keeps what he
// reads; s has been told already.
//
// Rule: P-44.
func (s *session) subscribeAgain() bool {
	if !s.borrow(subscribes) {
		return false
	}
	if s.b.route == s.left && s.subs.any() {
		s.close() // it was only away, and nobody knows what was published meanwhile
		return true
	}
	if !s.subs.any() {
		return true
	}
	for _, kind := range []string{"subscribe", "psubscribe", "ssubscribe"} {
		var names []string
		for name := range s.subs[kind] { // any order: they are sorted below
			names = append(names, name)
		}
		if len(names) == 0 {
			continue
		}
		sort.Strings(names)
		s.b.ask(request{class: subscribes, size: noCopy, confirmed: len(names), own: true})
		s.r.Write(&s.b.sock, resp.AppendCommand(nil, append([]string{kind}, names...)...))
	}
	// The client's next command is classified as that of a subscriber, so it waits until the server agrees.
	s.b.asked[len(s.b.asked)-1].change, s.barred = &change{names: func() {}}, true
	return true
}

// arrival is what an array or a push of a server is.
type arrival uint8

const (
	unknown      arrival = iota // too little of it is there
	reply                       // it answers a request
	message                     // the server sends it by itself
	confirmation                // of one subscription, or of its end
)

// arrivalOf tells what a value is that b begins with.
func arrivalOf(b []byte) arrival {
	other := reply
	if b[0] == '>' {
		other = message
	}
	at := bytes.IndexByte(b, '\n') + 1
	if at == 0 || at == len(b) {
		return unknown
	}
	rest := b[at:]
	begin := bytes.IndexByte(rest, '\n') + 1
	switch {
	case rest[0] != '$':
		return other
	case begin == 0:
		return unknown
	}
	end := bytes.IndexByte(rest[begin:], '\r')
	if end < 0 {
		if len(rest)-begin > maxName {
			return other
		}
		return unknown
	}
	switch string(rest[begin : begin+end]) {
	case "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe":
		return confirmation
	case "message", "pmessage", "smessage":
		return message
	}
	return other
}
