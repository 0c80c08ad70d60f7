package listener

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// line describes the client as CLIENT LIST does, without a line feed.
//
// Rule: K-6.5, appendix C.
func (c *client) line() string {
	now := c.s.uptime()
	in, room := c.inLen.Load(), c.inCap.Load()
	argv := c.argBytes.Load()
	last := "NULL"
	if cmd := c.last.Load(); cmd != nil {
		last = cmd.FullName
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.output
	pieces := len(o.queue) + len(o.held)
	b := make([]byte, 0, 320)
	text := func(key, value string) {
		if len(b) > 0 {
			b = append(b, ' ')
		}
		b = append(append(append(b, key...), '='), value...)
	}
	number := func(key string, n int64) { text(key, strconv.FormatInt(n, 10)) }

	text("id", strconv.FormatUint(c.id, 10))
	text("addr", c.addr)
	text("laddr", c.laddr)
	number("fd", int64(c.fd))
	text("name", c.info.name)
	number("age", int64((now-c.born)/time.Second))
	number("idle", int64((now-time.Duration(c.active.Load()))/time.Second))
	text("flags", c.flags())
	number("db", 0)
	number("sub", int64(len(c.subs.channels)))
	number("psub", int64(len(c.subs.patterns)))
	number("ssub", 0)
	number("multi", -1)
	number("qbuf", in)
	number("qbuf-free", max(0, room-in))
	number("argv-mem", argv)
	number("multi-mem", 0)
	number("rbs", readSize)
	number("rbp", 0)
	number("obl", 0)
	number("oll", int64(pieces))
	number("omem", o.pending)
	number("tot-mem", room+argv+o.pending+int64(c.subs.bytes)+clientCost)
	text("events", "r")
	text("cmd", last)
	text("user", c.user.Load().name)
	number("redir", c.tracking.redir())
	number("resp", int64(c.info.proto))
	text("lib-name", c.info.libName)
	text("lib-ver", c.info.libVer)
	return string(b)
}

// maxLogLine bounds what ACL LOG keeps of a client's line, in bytes.
const maxLogLine = 2048

// logLine is line, cut short if the client chose long names.
func (c *client) logLine() string {
	line := c.line()
	return line[:min(len(line), maxLogLine)]
}

// clientCost is about what a client takes beside its buffers, in bytes.
const clientCost = 16 << 10

// flags are the letters of CLIENT LIST. The caller holds mu.
func (c *client) flags() string {
	var f []byte
	for _, l := range []struct {
		set    bool
		letter byte
	}{
		{c.subs.count() > 0, 'P'}, {c.parked.Load(), 'b'}, {c.tracking.on, 't'}, {c.tracking.on && c.tracking.bcast, 'B'}, {c.dead.Load(), 'A'},
		{c.unix, 'U'}, {c.noEvict.Load(), 'e'},
	} {
		if l.set {
			f = append(f, l.letter)
		}
	}
	if len(f) == 0 {
		return "N"
	}
	return string(f)
}

// client gives the present client of that id, nil if there is none.
func (s *Server) client(id int64) *client {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.clients[uint64(id)]; c != nil && !c.isGone() {
		return c
	}
	return nil
}

// present lists the clients that have not seen the end of their connection, oldest
// first: for others the rest are gone, though their sockets may linger.
func (s *Server) present() []*client { return slices.DeleteFunc(s.all(), (*client).isGone) }

// kinds of clients for CLIENT LIST TYPE and CLIENT KILL TYPE.
type clientKind uint8

const (
	normalKind clientKind = iota
	pubsubKind
	otherKind // masters and replicas: a Sentinel has none
)

func parseKind(word []byte) (clientKind, bool) {
	switch strings.ToLower(string(word)) {
	case "normal":
		return normalKind, true
	case "pubsub":
		return pubsubKind, true
	case "master", "primary", "slave", "replica":
		return otherKind, true
	}
	return otherKind, false
}

func (c *client) is(kind clientKind) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return kind == normalKind && c.subs.count() == 0 || kind == pubsubKind && c.subs.count() > 0
}

func clientInfo(c *client, _ *command.Command, _ [][]byte) { c.say(c.infoValue()) }

func (c *client) infoValue() resp.Value { return resp.Value{Kind: resp.Verbatim, Str: c.line() + "\n"} }

// Rule: K-6.5.
func clientList(c *client, _ *command.Command, args [][]byte) {
	if ids, only := onlyIDs(args[2:]); only {
		c.listByID(ids)
		return
	}
	filter, problem := c.parseFilter(args[2:], false)
	if len(args) > 4 && is(args[2], "type") && !isFilterName(args[4]) {
		problem = filterSyntaxText // Redis reports this before an unknown type
	}
	if problem != "" {
		c.say(resp.Err(problem))
		return
	}
	c.sayLines(slices.DeleteFunc(c.s.present(), func(other *client) bool { return !filter.matches(other) }))
}

// onlyIDs reports whether args have the form `ID <id>...` without another filter.
func onlyIDs(args [][]byte) (ids [][]byte, only bool) {
	if len(args) < 2 || !is(args[0], "id") {
		return nil, false
	}
	return args[1:], !slices.ContainsFunc(args[1:], isFilterName)
}

// listByID replies as Redis does: one line per argument, in their order.
func (c *client) listByID(ids [][]byte) {
	var list []*client
	for _, a := range ids {
		id, ok := resp.ParseInt(a)
		if !ok {
			c.say(resp.Err("ERR Invalid client ID"))
			return
		}
		if found := c.s.client(id); found != nil {
			list = append(list, found)
		}
	}
	c.sayLines(list)
}

// sayLines replies with the lines of clients. One that is named again has its line
// made once.
func (c *client) sayLines(list []*client) {
	lines, made, kept, length := make([]string, 0, len(list)), make(map[*client]string), 0, 0
	for _, other := range list {
		line, again := made[other]
		if !again {
			line = other.line() + "\n"
			made[other] = line
			kept += len(line)
		}
		lines = append(lines, line)
		length += len(line)
	}
	p := c.long(kept)
	defer p.end()
	if !p.openText(resp.Verbatim, length) {
		return
	}
	for _, line := range lines {
		if !p.part(line) {
			return
		}
	}
	p.part("\r\n")
}

func clientKill(c *client, _ *command.Command, args [][]byte) {
	killable := slices.DeleteFunc(c.s.revocable(), (*client).isGone)
	if len(args) == 3 { // the old form: an address, which may be one's own
		addr := string(args[2])
		for _, other := range killable {
			if other.addr == addr {
				c.say(resp.OK)
				c.end(other)
				return
			}
		}
		c.say(resp.Err("ERR No such client"))
		return
	}
	filter, problem := c.parseFilter(args[2:], true)
	if problem != "" {
		c.say(resp.Err(problem))
		return
	}
	killed := 0
	for _, other := range killable {
		if filter.matches(other) {
			killed++
			c.end(other)
		}
	}
	c.say(resp.Int(int64(killed)))
}

// end closes a connection: another one at once, this one after its reply.
func (c *client) end(other *client) {
	if other == c {
		c.leaving = true
		return
	}
	if other.revoke != nil {
		other.dead.Store(true)
		other.revoke()
		return
	}
	other.kill()
	c.s.hub.forget(other)
}
