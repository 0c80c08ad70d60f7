package router

import (
	"strconv"
	"strings"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/resp"
)

// handlers serve what a node cannot answer as one server would, by the name of the command.
//
// Rule: P-44, P-73.
var handlers map[string]func(*session, *request)

func init() { // they refer to themselves by way of serve
	says := func(text string) func(*session, *request) { return func(s *session, _ *request) { s.answer(text) } }
	handlers = map[string]func(*session, *request){
		"auth": changes, "hello": changes, "select": selects, "quit": quits, "reset": resets, "scan": scan, "info": info, "config|get": hides,
		"client|setname": setName, "client|getname": getName, "client|id": tellID,
		"multi": multi, "exec": exec, "discard": discard, "watch": watch, "unwatch": unwatch,
		"subscribe": subscribe, "psubscribe": subscribe, "unsubscribe": subscribe, "punsubscribe": subscribe, "ping": ping,
		"readonly": says(noCluster), "readwrite": says(noCluster), "asking": says(noCluster), "swapdb": says(noIndex), "move": says(noIndex), "copy": copies,
	}
	for _, sub := range slots.Group("cluster") {
		handlers[sub] = says(noCluster)
	}
}

// changes serves AUTH and HELLO: the connection that accepts it makes s another.
//
// Rule: P-43.
func changes(s *session, q *request) {
	to, name := s.identity, s.name
	if q.Name == "auth" {
		to.login = string(q.raw)
	} else if len(q.args) > 1 {
		to.proto = 0
		if string(q.args[1]) == "3" {
			to.proto = 3
		}
		for i := 2; i < len(q.args); i++ {
			switch {
			case is(q.args[i], "auth") && i+2 < len(q.args):
				to.login = string(resp.AppendCommand(nil, "AUTH", string(q.args[i+1]), string(q.args[i+2])))
				i += 2
			case is(q.args[i], "setname") && i+1 < len(q.args):
				name = string(q.args[i+1])
				i++
			}
		}
	}
	c := s.newCall(q.raw)
	c.alone, c.reads, c.anywhere = true, true, true
	text := string(q.raw)
	c.then = func(b *backend, accepted bool) {
		if !accepted {
			b.unsure = true
			return
		}
		s.identity, b.identity, s.name = to, to, name
		for _, other := range []*backend{s.watch, s.listener} {
			if other != nil && other != b {
				s.bring(other, text)
			}
		}
	}
	c.edit = func(answer []byte, _ *node) []byte { return slots.Alone(answer) }
	s.barred = true // what follows is sent as what he is by then
	s.start(c)
}

// bring has a connection that stays with s know him as who he has become by a request.
func (s *session) bring(b *backend, text string) {
	c := s.newCall([]byte(text))
	c.via, c.reads = b, true
	c.then = func(b *backend, accepted bool) {
		b.identity = s.identity
		if !accepted { // the next command would run there as the previous user
			b.unsure, s.ending = true, true
		}
	}
	c.edit = func([]byte, *node) []byte { return nil } // he has the answer of another node
	s.start(c)
}

func selects(s *session, q *request) {
	switch n, ok := resp.ParseInt(q.args[1]); {
	case !ok:
		s.answer("-ERR value is not an integer or out of range\r\n")
	case n != 0:
		s.answer(noIndex)
	default:
		s.answer("+OK\r\n")
	}
}

func quits(s *session, _ *request) {
	s.answer("+OK\r\n")
	s.ending = true
}

// resets makes s what he was when he came.
func resets(s *session, q *request) {
	s.transaction = nil
	if !s.subscribed() {
		s.identity, s.name, s.cameAt = identity{}, "", s.r.now
		s.forget("+RESET\r\n")
		s.barred = s.owed() > 0 // his connections know him as who he was
		return
	}
	c := s.newCall(q.raw)
	c.via = s.listener
	c.then = func(b *backend, accepted bool) {
		b.unsure = b.unsure || !accepted
		if s.watch != nil {
			s.watch.close()
		}
		s.void, s.channels, s.patterns = false, 0, 0
		s.identity, s.name, b.identity = identity{}, "", identity{}
		s.cameAt, b.newAt = s.r.now, s.r.now
	}
	s.barred = true // what follows is sent as what he is by then
	s.start(c)
}

// group serves a command that has sub-commands, where the table has none for it. No node is asked for one: a newer server may know it,
// and take it for the connection that clients share.
//
// Rule: P-73.
func group(s *session, q *request) {
	switch {
	case !q.Fits(q.args):
		s.reject(q, wrongArity(q))
	case len(q.args) == 1:
		s.ask(q)
	case q.Name == "client" && len(q.args) == 4 && is(q.args[1], "setinfo"):
		s.answer("+OK\r\n") // drivers begin with it since 7.2
	default:
		s.reject(q, unknownIn(q))
	}
}

// unknownIn is what a server says of a sub-command that it does not know.
func unknownIn(q *request) string {
	return "unknown subcommand '" + string(q.args[1][:min(len(q.args[1]), 128)]) + "'. Try " + strings.ToUpper(q.Name) + " HELP."
}

// info serves INFO: the keys are those of all masters if nothing else is asked for, and else it tells of one.
func info(s *session, q *request) {
	if len(q.args) == 2 && is(q.args[1], "keyspace") {
		all := *q.Command
		all.Merge = slots.Keyspace
		q.Command = &all
		s.askAll(q)
		return
	}
	hides(s, q)
}

// hides serves what would tell of the cluster.
func hides(s *session, q *request) {
	c := s.newCall(q.raw)
	c.reads, c.anywhere = true, true
	c.edit = func(answer []byte, _ *node) []byte { return slots.Alone(answer) }
	s.start(c)
}

// copies serves COPY, whose DB can only be 0.
func copies(s *session, q *request) {
	for i := 3; i+1 < len(q.args); i++ {
		if is(q.args[i], "db") {
			if n, ok := resp.ParseInt(q.args[i+1]); ok && n != 0 {
				s.answer(noIndex)
				return
			}
			i++
		}
	}
	s.askByKeys(q)
}

// setName, getName and tellID are about the client and not about a connection to a node.
func setName(s *session, q *request) {
	if !resp.IsPlain(string(q.args[2])) {
		s.answer("-ERR Client names cannot contain spaces, newlines or special characters.\r\n")
		return
	}
	s.name = string(q.args[2])
	s.answer("+OK\r\n")
}

func getName(s *session, _ *request) {
	v := resp.Value{Kind: resp.Bulk, Str: s.name}
	if s.name == "" {
		v = resp.Value{}
	}
	s.answer(string(resp.Append(nil, s.proto, v)))
}

func tellID(s *session, _ *request) { s.answer(":" + strconv.FormatInt(s.id, 10) + "\r\n") }
