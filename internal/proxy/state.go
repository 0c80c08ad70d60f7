package proxy

import (
	"strconv"
	"strings"

	"gosentinel/internal/resp"
)

// change is what a client becomes to the server if it accepts a request.
type change struct {
	identity
	name  string
	reset bool   // nothing is remembered any more
	names func() // if not nil, notes what is remembered for the connection, and nothing else changes
}

// changeState serves AUTH, HELLO, SELECT, RESET, QUIT and CLIENT.
//
// Rule: P-43, P-44.
func (s *session) changeState(args [][]byte, raw []byte) bool {
	to := change{identity: s.identity, name: s.name}
	switch {
	case is(args[0], "client"):
		return s.client(args, raw)
	case is(args[0], "quit"):
		s.answer("+OK\r\n")
		s.ending = true
		return true
	case is(args[0], "reset"):
		to = change{reset: true}
	case is(args[0], "auth"):
		to.login = string(raw)
	case is(args[0], "select"):
		to.db, _ = strconv.Atoi(string(argument(args, 1)))
	case len(args) > 1:
		to.proto = 0
		if string(args[1]) == "3" {
			to.proto = 3
		}
		for i := 2; i < len(args); i++ {
			switch {
			case is(args[i], "auth") && i+2 < len(args):
				to.login = string(resp.AppendCommand(nil, "AUTH", string(args[i+1]), string(args[i+2])))
				i += 2
			case is(args[i], "setname") && i+1 < len(args):
				to.name = string(args[i+1])
				i++
			}
		}
	}
	return s.changes(to, raw)
}

// changes sends what makes s another, and has him wait for the answer: what follows is
// sent as what he is by then.
func (s *session) changes(to change, raw []byte) bool {
	if !s.send(request{class: reads, change: &to}, raw) {
		return false
	}
	s.barred = true
	return true
}

// become is the answer to changeState.
func (s *session) become(to *change, accepted bool) {
	s.barred = false
	switch {
	case !accepted && to.names == nil:
		s.b.unsure = true
	case !accepted:
	case to.names != nil:
		to.names()
	default:
		s.identity, s.b.identity, s.name = to.identity, to.identity, to.name
		if to.reset {
			s.multi, s.watch, s.lost, s.bound, s.subs = false, false, false, false, nil
			s.cameAt, s.b.newAt = s.r.now, s.r.now
		}
	}
}

// client serves CLIENT: names and numbers are those of the proxy, as a client has no
// connection of its own to the server.
func (s *session) client(args [][]byte, raw []byte) bool {
	sub := argument(args, 1)
	switch {
	case is(sub, "setname") && len(args) == 3:
		if !resp.IsPlain(string(args[2])) {
			s.answer("-ERR Client names cannot contain spaces, newlines or special characters.\r\n")
			return true
		}
		s.name = string(args[2])
		s.answer("+OK\r\n")
	case is(sub, "setinfo") && len(args) == 4:
		s.answer("+OK\r\n")
	case is(sub, "getname") && len(args) == 2:
		v := resp.Value{Kind: resp.Bulk, Str: s.name}
		if s.name == "" {
			v = resp.Value{}
		}
		s.answer(string(resp.Append(nil, s.proto, v)))
	case is(sub, "id") && len(args) == 2:
		s.answer(":" + strconv.FormatInt(s.id, 10) + "\r\n")
	case is(sub, "tracking") && s.proto == 3:
		to := change{identity: s.identity, name: s.name}
		to.tracking = ""
		if is(argument(args, 2), "on") {
			to.tracking = string(raw)
		}
		return s.changes(to, raw)
	case is(sub, "tracking"), is(sub, "caching"), is(sub, "trackinginfo"), is(sub, "getredir"), is(sub, "no-evict"), is(sub, "no-touch"), is(sub, "capa"):
		return s.send(request{class: binds}, raw)
	case sub == nil, is(sub, "info"), is(sub, "list"), is(sub, "kill"), is(sub, "pause"), is(sub, "unpause"), is(sub, "help"):
		return s.send(request{class: writes}, raw)
	default: // a server that knows more may remember it for the connection
		return s.changes(change{names: func() { s.bound = true }}, raw)
	}
	return true
}

// notPassed is why a request is not passed on, "" if it is. Clients know numbers of the proxy, by CLIENT ID, and the server has
// others: it would end or free a stranger, or tell him what is to be forgotten.
//
// Rule: P-44.
func notPassed(c class, args [][]byte) string {
	if c == refused {
		return "'" + string(args[0]) + "' is not supported through the proxy"
	}
	if c != state || !is(args[0], "client") {
		return ""
	}
	what := ""
	switch sub := argument(args, 1); {
	case is(sub, "reply"):
		return "'CLIENT REPLY' is not supported through the proxy"
	case is(sub, "unblock"):
		what = "CLIENT UNBLOCK"
	case is(sub, "kill"):
		for i := 2; i+1 < len(args); i += 2 {
			if is(args[i], "id") {
				what = "CLIENT KILL ID"
			}
		}
	case is(sub, "tracking"):
		for i := 3; i < len(args); i++ {
			switch {
			case is(args[i], "prefix"):
				i++
			case is(args[i], "redirect"):
				what = "CLIENT TRACKING REDIRECT"
			}
		}
	}
	if what == "" {
		return ""
	}
	return "'" + what + "' is not supported through the proxy: the proxy's client IDs differ from the server's"
}

// transact serves MULTI, EXEC, DISCARD, WATCH and UNWATCH.
func (s *session) transact(args [][]byte, raw []byte) bool {
	q := request{class: transaction}
	if is(args[0], "exec") && s.multi {
		q.class = writes
	}
	if !s.send(q, raw) {
		return false
	}
	switch name := strings.ToLower(string(args[0])); {
	case name == "multi":
		s.multi = true
	case name == "watch":
		s.watch = s.watch || !s.multi
	case name == "unwatch":
		s.watch = s.watch && s.multi // there it is queued
	case s.multi:
		s.multi, s.watch = false, false
	}
	return true
}

// afterLoss serves what belongs to a transaction that the former master had begun:
// nothing of it was executed, and it fails as transactions fail.
//
// Rule: P-44.
func (s *session) afterLoss(args [][]byte, c class) bool {
	name := strings.ToLower(string(args[0]))
	switch {
	case !s.multi && name == "multi":
		s.multi = true
		s.answer("+OK\r\n")
	case !s.multi && name == "watch":
		s.answer("+OK\r\n")
	case !s.multi && name == "unwatch":
		s.watch, s.lost = false, false
		s.answer("+OK\r\n")
	case !s.multi:
		s.answer("-ERR " + strings.ToUpper(name) + " without MULTI\r\n")
	case c != transaction || name == "unwatch":
		s.answer("+QUEUED\r\n")
	case name == "exec" && s.watch:
		s.multi, s.watch, s.lost = false, false, false
		s.answer(string(resp.Append(nil, s.proto, resp.Value{Kind: resp.NullArray})))
	case name == "exec":
		s.multi, s.lost = false, false
		s.answer("-EXECABORT gosentinel: the master changed; transaction not executed\r\n")
	case name == "discard":
		s.multi, s.watch, s.lost = false, false, false
		s.answer("+OK\r\n")
	default:
		s.answer("-ERR " + strings.ToUpper(name) + " inside MULTI is not allowed\r\n")
	}
	return true
}
