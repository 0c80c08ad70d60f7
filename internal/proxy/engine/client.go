package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/wire/resp"
)

const (
	replyBadName = "-ERR Client names cannot contain spaces, newlines or special characters.\r\n"
	// noClient is an ID that no server has given out.
	noClient = "9223372036854775807"
	// maxNameSize bounds the texts that a client can attach to itself.
	maxNameSize = 16 << 10
)

// clientHandler returns the handler of a CLIENT subcommand. These act on the proxy's own clients. The
// server still decides whether the user may run them: each is first sent in a form that does nothing.
//
// Rule: P-61.
func clientHandler(c *command) handler {
	switch c.Name {
	case "client|id", "client|getname", "client|setname", "client|info":
		return (*session).aboutSelf
	case "client|setinfo":
		return (*session).setInfo
	case "client|list":
		return (*session).listClients
	case "client|kill":
		return (*session).killClients
	case "client|unblock":
		return (*session).unblockClient
	case "client|reply":
		return (*session).replyMode
	case "client|caching":
		return (*session).caching
	case "client|capa":
		return replying(replyOK) // a server ignores the capabilities that it lacks, and the proxy follows redirections itself
	case "client|getredir", "client|trackinginfo":
		return func(s *session, c *command) { s.ask(c.raw, nil) }
	case "client|pause", "client|unpause", "client|help":
		return nil
	}
	if len(c.args) > 1 && (c.Name == "client" || strings.HasPrefix(c.Name, "client|")) {
		return (*session).setMode
	}
	return nil
}

// permitted sends a harmless form of c, and calls then if the server accepts it.
func (s *session) permitted(c *command, then func(*request), args ...string) *request {
	r := s.changeState(fallbackOf(c), resp.AppendCommand(nil, args...), then)
	r.shared = true
	return r
}

func validName(name []byte) bool { return len(name) <= maxNameSize && resp.IsClientName(name) }

func (s *session) aboutSelf(c *command) {
	args := []string{"CLIENT", strings.TrimPrefix(c.Name, "client|")}
	if c.Name == "client|setname" {
		args = append(args, "")
	}
	r := s.permitted(c, s.clientEditor(c), args...)
	if c.Name == "client|info" && s.watch != nil && s.watch.conn != nil {
		// Only that connection knows whether a watched key has changed.
		r.shared, r.via = false, s.watch.conn
		r.detach = func(r *request) { r.shared, r.via = true, nil }
	}
}

// clientEditor returns a function that replaces the server's reply by the proxy's.
func (s *session) clientEditor(c *command) func(*request) {
	command, name := c.Name, bytes.Clone(c.args[len(c.args)-1])
	return func(r *request) {
		v := resp.Int(s.id)
		switch {
		case command == "client|setname" && !validName(name):
			r.setReply([]byte(replyBadName))
			return
		case command == "client|setname":
			s.name, v = string(name), resp.Status("OK")
		case command == "client|getname" && s.name == "":
			v = resp.Value{}
		case command == "client|getname":
			v = resp.Str(s.name)
		case command == "client|info":
			v = resp.Value{Kind: resp.Verbatim, Str: s.describe(showsBrokenWatch(r.reply))}
		}
		r.reply = resp.Append(r.reply[:0], s.protocol(), v)
	}
}

// setInfo is answered without the server, because libraries send it to versions that lack it too.
func (s *session) setInfo(c *command) {
	attribute, value := c.args[2], c.args[3]
	switch {
	case !is(attribute, "lib-name") && !is(attribute, "lib-ver"):
		s.reply(errorReply("ERR Unrecognized option '" + excerpt(attribute) + "'"))
		return
	case !validName(value):
		s.reply(errorReply("ERR " + string(attribute) + " cannot contain spaces, newlines or special characters."))
		return
	case is(attribute, "lib-name"):
		s.library = &library{string(value), s.libraryInfo().version}
	default:
		s.library = &library{s.libraryInfo().name, string(value)}
	}
	s.reply(replyOK)
}

func (s *session) libraryInfo() library {
	if s.library == nil {
		return library{}
	}
	return *s.library
}

func (s *session) replyMode(c *command) {
	mode := strings.ToLower(excerpt(c.args[2]))
	s.silent = s.silent && mode != "on"
	s.permitted(c, func(r *request) {
		switch mode {
		case "on":
			s.replyOff = false
		case "off":
			s.replyOff, r.silent = true, true
		case "skip":
			s.skipNext, r.silent = true, true
		default:
			r.complete(replySyntax)
		}
	}, "CLIENT", "REPLY", "ON")
}

// describe returns the session's line of CLIENT LIST. Fields that describe a server's internals are 0.
func (s *session) describe(watchBroken bool) string {
	now, queued := s.worker.now, -1
	var counts [subscriptionKinds]int
	if s.state != nil {
		counts = s.state.counts
	}
	if s.transaction != nil {
		queued = s.transaction.count
	}
	tracking := s.state != nil && s.state.tracking
	redirect, lastCommand := -1, "NULL"
	if s.lastCommand != nil {
		lastCommand = cmp.Or(s.lastCommand.Name, lastCommand)
	}
	if tracking {
		redirect = 0
	}
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d "+
		"qbuf=%d qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=%d tot-mem=%d events=r cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s\n",
		s.id, s.sock.PeerAddress(), s.sock.LocalAddress(), s.sock.Descriptor(), s.name, (now-s.connectedAt)/time.Second, (now-s.lastActive)/time.Second,
		s.flags(watchBroken), s.db, counts[channel], counts[pattern], counts[shardChannel], queued,
		len(s.sock.Unused()), s.sock.Unsent(), s.memory(), lastCommand, s.user(), redirect, s.protocol(), s.libraryInfo().name, s.libraryInfo().version)
}

// survey calls visit for each session, on that session's worker, and then calls finish for r with
// the results that visit has returned.
func survey[T any](r *request, visit func(*session) (T, bool), finish func(r *request, results []T)) {
	s := r.session
	var mu sync.Mutex
	var results []T
	left := len(s.worker.engine.workers)
	r.suspend()
	s.worker.engine.broadcast(func(w *worker) {
		mu.Lock()
		defer mu.Unlock()
		w.eachSession(func(other *session) {
			if result, ok := visit(other); ok {
				results = append(results, result)
			}
		})
		if left--; left > 0 {
			return
		}
		s.worker.post(func(w *worker) {
			if r.session != nil {
				finish(r, results)
				w.wake(s)
			}
		})
	})
}

// clientFilter selects clients for CLIENT LIST and CLIENT KILL.
type clientFilter []func(*session) bool

func (f clientFilter) matches(s *session) bool {
	return !slices.ContainsFunc(f, func(match func(*session) bool) bool { return !match(s) })
}

// parseFilter reads pairs of a name and a value. It returns an error reply if they are invalid.
func (s *session) parseFilter(args [][]byte, skipMe bool) (f clientFilter, problem string) {
	for len(args) > 0 {
		if len(args) < 2 {
			return nil, replySyntax
		}
		option, value := strings.ToLower(excerpt(args[0])), string(args[1])
		number, numeric := resp.ParseInt(value)
		args = args[2:]
		switch lower := strings.ToLower(value); {
		case option == "id" && numeric && number > 0:
			ids := []int64{number}
			for ; len(args) > 0 && isInteger(args[0]); args = args[1:] {
				id, _ := resp.ParseInt(args[0])
				ids = append(ids, id)
			}
			f = append(f, func(o *session) bool { return slices.Contains(ids, o.id) })
		case option == "id":
			return nil, "-ERR client-id should be greater than 0\r\n"
		case option == "addr":
			f = append(f, func(o *session) bool { return o.sock.PeerAddress() == value })
		case option == "laddr":
			f = append(f, func(o *session) bool { return o.sock.LocalAddress() == value })
		case option == "user":
			f = append(f, func(o *session) bool { return o.user() == value })
		case option == "name":
			f = append(f, func(o *session) bool { return o.name == value })
		case option == "maxage" && numeric && number > 0:
			f = append(f, func(o *session) bool { return int64((o.worker.now-o.connectedAt)/time.Second) >= number })
		case option == "type" && slices.Contains([]string{"normal", "pubsub", "master", "primary", "replica", "slave"}, lower):
			f = append(f, func(o *session) bool {
				return lower == "pubsub" && o.subscribed() || lower == "normal" && !o.subscribed()
			})
		case option == "type":
			return nil, errorReply("ERR Unknown client type '" + value[:min(len(value), 128)] + "'")
		case option == "skipme" && (lower == "yes" || lower == "no"):
			skipMe = lower == "yes"
		default:
			return nil, replySyntax
		}
	}
	if skipMe {
		f = append(f, func(o *session) bool { return o != s })
	}
	return f, ""
}

func isInteger(word []byte) bool {
	_, ok := resp.ParseInt(word)
	return ok
}

func (s *session) listClients(c *command) {
	type line struct {
		id   int64
		text string
	}
	filter, problem := s.parseFilter(c.args[2:], false)
	s.permitted(c, func(r *request) {
		if problem != "" {
			r.complete(problem)
			return
		}
		survey(r, func(o *session) (line, bool) {
			if !filter.matches(o) {
				return line{}, false
			}
			return line{o.id, o.describe(false)}, true
		}, func(r *request, lines []line) {
			slices.SortFunc(lines, func(a, b line) int { return cmp.Compare(a.id, b.id) })
			var text strings.Builder
			for _, l := range lines {
				text.WriteString(l.text)
			}
			r.complete(string(resp.Append(nil, s.protocol(), resp.Value{Kind: resp.Verbatim, Str: text.String()})))
		})
	}, "CLIENT", "LIST", "ID", noClient)
}

func (s *session) killClients(c *command) {
	oldForm, args := len(c.args) == 3, c.args[2:]
	if oldForm {
		args = [][]byte{[]byte("addr"), c.args[2]}
	}
	filter, problem := s.parseFilter(args, !oldForm)
	// Revoking a user must also reach its direct connections and those of other proxies. That comes
	// second, because a client that loses its server connection would close before it is counted.
	var forServers *command
	if len(c.args) == 4 && is(c.args[2], "user") {
		forServers = &command{Command: c.Command, raw: bytes.Clone(c.raw)}
	}
	s.permitted(c, func(r *request) {
		if problem != "" {
			r.complete(problem)
			return
		}
		survey(r, func(o *session) (struct{}, bool) {
			match := filter.matches(o)
			if o.ending = o.ending || match; match && o != s {
				o.close()
			}
			return struct{}{}, match
		}, func(r *request, killed []struct{}) {
			reply := string(resp.AppendHeader(nil, ':', int64(len(killed))))
			if oldForm && len(killed) == 0 {
				reply = "-ERR No such client\r\n"
			} else if oldForm {
				reply = replyOK
			}
			if r.complete(reply); forServers != nil {
				r.silent = true
				s.askAll(forServers, forServers.raw, func(r *request) {
					if !r.failed() {
						r.setReply([]byte(reply))
					}
				})
			}
		})
	}, "CLIENT", "KILL", "ID", noClient)
}

func (s *session) unblockClient(c *command) {
	type blocked struct {
		endpoint       Endpoint
		node, serverID string
		ended          bool // by the proxy, without a server
	}
	id, numeric := resp.ParseInt(c.args[2])
	args := []string{"CLIENT", "UNBLOCK", noClient}
	for _, arg := range c.args[3:] {
		args = append(args, string(arg))
	}
	if !numeric {
		args[2] = excerpt(c.args[2]) // for the server's own error
	}
	withError := strings.EqualFold(args[len(args)-1], "error")
	s.permitted(c, func(r *request) {
		survey(r, func(o *session) (blocked, bool) {
			if o.id == id && !o.idle() && o.queue[o.head].wait != nil {
				o.queue[o.head].wait.unblock(withError)
				return blocked{ended: true}, true
			}
			if o.id == id && o.unblockPaced(withError) {
				return blocked{ended: true}, true
			}
			for _, c := range o.own {
				if o.id == id && c.blocked() != nil && c.serverID != "" {
					c.tainted = true // the command may arrive late, when another client has the connection
					return blocked{endpoint: o.endpoint, node: c.upstream.key(), serverID: c.serverID}, true
				}
			}
			return blocked{}, false
		}, func(r *request, found []blocked) {
			r.complete(":0\r\n")
			for _, b := range found {
				if b.ended {
					r.complete(":1\r\n")
					continue
				}
				upstreams := s.worker.views[b.endpoint].upstreams
				if k := slices.IndexFunc(upstreams, func(u *upstream) bool { return u.key() == b.node }); k >= 0 {
					args[2] = b.serverID
					next := s.ask(resp.AppendCommand(nil, args...), nil)
					r.silent, next.shared, next.target, next.fixed = true, true, upstreams[k], true
				}
			}
		})
	}, args...)
}
