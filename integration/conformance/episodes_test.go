package conformance

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// episode is something that an application does with one connection, in one or more steps.
type episode struct {
	name   string
	weight int
	play   func(*session, *client)
	writes bool // it is not for clients of the read-only endpoint
}

var episodes = []episode{
	{"pipeline", 8, (*session).pipeline, false},
	{"login", 6, (*session).login, false},
	{"transaction", 6, (*session).transaction, false},
	{"watch", 4, (*session).watch, true},
	{"script", 3, (*session).script, true},
	{"scan", 3, (*session).scan, false},
	{"blocking", 3, (*session).blockingPop, true},
	{"pubsub", 4, (*session).pubSub, false},
	{"tracking", 3, (*session).tracking, false},
	{"wait", 2, (*session).waitForReplica, true},
	{"client", 2, (*session).clientCommands, false},
	{"reply", 2, (*session).replyModes, false},
	{"restriction", 1, (*session).restricted, false},
	{"quit", 1, (*session).quit, false},
}

func (s *session) playEpisode() {
	c := pick(s, s.clients...)
	var choices []episode
	for _, e := range episodes {
		if (!e.writes || !c.readOnly) && (*only == "" || e.name == "pipeline" || strings.Contains(*only, e.name)) {
			choices = append(choices, slices.Repeat([]episode{e}, e.weight)...)
		}
	}
	e := pick(s, choices...)
	s.note("--- %s: %s", c.name, e.name)
	if c.got == nil && s.chance(70) {
		s.login(c)
	}
	c.busy = true
	e.play(s, c)
	c.busy = false
}

// interleave lets another client work between the steps of an episode.
func (s *session) interleave() {
	if c := pick(s, s.clients...); !c.busy && s.chance(60) {
		s.do(c, s.commands(c, 1+s.rng.IntN(4), "")...)
	}
}

// send sends requests as one pipeline or one by one.
func (s *session) send(c *client, pipelined bool, ops ...op) {
	if pipelined {
		s.do(c, ops...)
		return
	}
	s.connect(c)
	drops := c.drops
	for _, o := range ops {
		if s.do(c, o); c.drops != drops {
			return
		}
		s.interleave()
	}
}

// assist sends requests from the helper, in the database of c.
func (s *session) assist(c *client, ops ...op) bool {
	s.connect(c)
	return s.assistIn(c.db, ops...)
}

func (s *session) assistIn(db string, ops ...op) bool {
	if s.connect(s.helper); s.helper.db != db {
		s.insist(s.helper, cmd("SELECT", db))
	}
	_, ok := s.do(s.helper, ops...)
	return ok
}

// restart gives c a new connection as the given user.
func (s *session) restart(c *client, protocol, user string) bool {
	s.disconnect(c)
	_, ok := s.do(c, s.hello(c, protocol, "AUTH", user, "secret"))
	return ok
}

func (s *session) pipeline(c *client) {
	ops := s.commands(c, pick(s, 1, 2, 5, 5, 12, 12, 40), "")
	if s.splitsMayFail() && s.chance(30) {
		ops = append(ops, s.acrossSlots(true))
	}
	s.send(c, s.chance(85), ops...)
	if s.chance(10) { // longer than the proxy's window of requests in flight
		var ops []op
		for range 600 {
			ops = append(ops, s.fill(pick(s, "GET @counter", "STRLEN @counter"), s.anyTag()))
			if !c.readOnly {
				ops = append(ops, s.fill("INCR @counter", s.anyTag()))
			}
		}
		s.do(c, ops...)
	}
}

func (s *session) hello(c *client, args ...string) op {
	if c.readOnly || s.clustered && !s.sharded {
		return cmd(append([]string{"HELLO"}, args...)...).but(helloOfNode)
	}
	return cmd(append([]string{"HELLO"}, args...)...).but(helloFields)
}

func (s *session) anyUser() string {
	if s.impatient {
		// Without MULTI, the checker could not tell which commands of a failed transaction were executed.
		// Without SELECT, the proxy accepts that command while it has no server, and closes the client later (P-121).
		return pick(s, users[:len(users)-2]...).name
	}
	return pick(s, users...).name
}

func (s *session) identityChange(c *client) op {
	switch n := s.rng.IntN(20); {
	case n < 6:
		return cmd("AUTH", s.anyUser(), "secret")
	case n < 10:
		return s.hello(c, pick(s, "2", "3", "3"), "AUTH", s.anyUser(), "secret")
	case n < 12:
		return s.hello(c, pick(s, "2", "3"))
	case n < 16 && !s.clustered:
		return cmd("SELECT", pick(s, databases...))
	case n < 17:
		return cmd("RESET")
	}
	return pick(s, cmd("AUTH", "admin", "wrong"), cmd("AUTH", "unknown", "secret"), cmd("AUTH", "secret"), cmd("AUTH"), cmd("SELECT", "0"),
		cmd("SELECT", "first"), cmd("HELLO", "4"), cmd("HELLO", "3", "AUTH", "admin", "wrong"), s.hello(c))
}

// login changes the user, protocol or database between other commands.
func (s *session) login(c *client) {
	var ops []op
	for range 1 + s.rng.IntN(3) {
		ops = append(append(ops, s.identityChange(c)), s.commands(c, s.rng.IntN(3), "")...)
	}
	if !c.readOnly {
		ops = append(ops, cmd("ACL", "WHOAMI"))
	}
	s.send(c, s.chance(50), ops...)
}

func (s *session) transactionOps(c *client, tag string) []op {
	ops := append([]op{cmd("MULTI")}, s.commands(c, s.rng.IntN(6), tag)...)
	switch n := s.rng.IntN(30); {
	case n == 0 && !s.clustered:
		ops = append(ops, cmd("SELECT", pick(s, databases...)), s.command(c, tag))
	case n == 1:
		ops = append(ops, pick(s, cmd("MULTI"), cmd("WATCH", s.key(tag, "string")), cmd("UNWATCH")))
	case n < 4 && !c.readOnly:
		ops = append(ops, cmd("EVAL", "return redis.call('INCR', KEYS[1])", "1", s.key(tag, "counter")))
	}
	if s.chance(12) {
		return append(ops, cmd(pick(s, "DISCARD", "DISCARD", "RESET")))
	}
	return append(ops, cmd("EXEC"))
}

func (s *session) transaction(c *client) {
	ops := s.transactionOps(c, s.anyTag())
	if s.chance(50) {
		s.send(c, false, ops...)
		return
	}
	ops = slices.Concat(s.commands(c, s.rng.IntN(3), ""), ops, s.commands(c, s.rng.IntN(3), ""))
	if s.chance(30) {
		ops = append(ops, s.transactionOps(c, s.anyTag())...)
	}
	if s.chance(10) {
		ops = append(ops, cmd(pick(s, "EXEC", "DISCARD", "UNWATCH")))
	}
	s.do(c, ops...)
}

// watch is an optimistic transaction, with which another client may interfere.
func (s *session) watch(c *client) {
	tag := s.anyTag()
	key := s.key(tag, "counter")
	watch := cmd("WATCH", key)
	if s.chance(10) { // more than fits in one of the proxy's buffers
		for range 800 {
			watch.args = append(watch.args, s.newKey(tag, "watched"))
		}
	}
	s.send(c, s.chance(50), watch, cmd("WATCH", s.key(tag, "string")), cmd("GET", key))
	if s.chance(50) {
		s.assist(c, cmd("INCR", key))
	}
	if s.interleave(); s.chance(10) {
		s.do(c, cmd("UNWATCH"))
	}
	s.send(c, s.chance(50), slices.Insert(s.transactionOps(c, tag), 1, cmd("INCRBY", key, "100"))...)
	s.insist(c, cmd("UNWATCH")) // a user without MULTI is still watching
}

func (s *session) script(c *client) {
	body := "-- " + s.prefix + s.unique() + "\n" + pick(s,
		"return redis.call('INCRBY', KEYS[1], ARGV[1])",
		"return {redis.call('INCR', KEYS[1]), ARGV[1], {false, 1}, redis.status_reply('FINE')}",
		"redis.call('INCR', KEYS[1]) return redis.error_reply('CUSTOM after a write')",
		"redis.call('INCR', KEYS[1]) return redis.call('LPUSH', KEYS[1], 'x')")
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(body)))
	call := func(tag string) op { return cmd("EVALSHA", sha, "1", s.key(tag, "counter"), "3") }
	s.do(c, call(s.anyTag()), cmd("SCRIPT", "EXISTS", sha))
	load := cmd("SCRIPT", "LOAD", body)
	if s.chance(50) {
		load = cmd("EVAL", body, "1", s.key("{b}", "counter"), "2") // every user may use this slot
	}
	if v := s.insist(c, load); strings.HasPrefix(v.text, "NOPERM") {
		return
	}
	for range 3 {
		s.interleave()
		if tag := s.anyTag(); s.chance(30) {
			s.send(c, s.chance(50), cmd("MULTI"), call(tag), cmd("GET", s.key(tag, "counter")), cmd("EXEC"))
		} else {
			s.do(c, call(tag), call(s.anyTag()), cmd("SCRIPT", "EXISTS", sha), cmd("EVAL", "return ARGV[1]", "0", s.value()))
		}
	}
}

// scan checks that a complete scan returns exactly the elements that exist, however often each.
func (s *session) scan(c *client) {
	tag, kind := s.anyTag(), pick(s, "SCAN", "SSCAN", "HSCAN", "ZSCAN")
	key := s.newKey(tag, "scanned")
	fill := map[string]op{"SCAN": cmd("MSET"), "SSCAN": cmd("SADD", key), "HSCAN": cmd("HSET", key), "ZSCAN": cmd("ZADD", key)}[kind]
	var want []string
	var fills []op
	for i := range 60 {
		element := strings.Repeat("e", 70) + strconv.Itoa(i) // too long for the compact encodings, which have one page
		if kind == "SCAN" {
			element = s.prefix + s.anyTag() + ":" + key[len(s.prefix)+4:] + "." + strconv.Itoa(i)
			fills = append(fills, cmd("SET", element, "1"))
		}
		fill.args = append(fill.args, map[string][]string{"SSCAN": {element}, "HSCAN": {element, "1"}, "ZSCAN": {"1", element}}[kind]...)
		want = append(want, element)
	}
	page := func(cursor string) op { return cmd(kind, key, cursor, "COUNT", "12") }
	if kind == "SCAN" {
		page = func(cursor string) op {
			return cmd(kind, cursor, "MATCH", s.prefix+"???:"+key[len(s.prefix)+4:]+".*", "COUNT", "150")
		}
	} else {
		fills = []op{fill}
	}
	if drops := c.drops; s.assist(c, fills...) && c.drops == drops {
		s.scanAll(c, page, want)
	}
	if kind == "SCAN" {
		if s.switchover == nil {
			s.do(c, cmd("KEYS", s.prefix+"{b}:string*").but(unordered))
		}
		for i := range fills {
			fills[i] = cmd("DEL", want[i])
		}
		s.assist(c, fills...)
	}
}

func (s *session) scanAll(c *client, page func(cursor string) op, want []string) {
	var got []string
	for cursor, drops := "0", c.drops; ; {
		replies, ok := s.do(c, page(cursor).but(scanPage))
		if !ok && c.drops == drops {
			s.switchover.wait()
			continue
		}
		if !ok || replies[0].failed() {
			return
		}
		got = append(got, replies[0].elems[1].texts()...)
		if cursor = replies[0].elems[0].text; cursor == "0" {
			break
		}
	}
	got = slices.DeleteFunc(got, func(e string) bool { return e == "1" }) // values and scores
	if got, want = slices.Compact(slices.Sorted(slices.Values(got))), slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		s.fail("%s: a complete scan returned %d distinct elements, which are not the %d that exist", c.name, len(got), len(want))
	}
}

// blockingPop blocks on a new key, which the helper then feeds.
func (s *session) blockingPop(c *client) {
	tag := s.anyTag()
	key, timeout := s.newKey(tag, "queue"), pick(s, "0", "0", "1000")
	pair := pick(s,
		[2]op{cmd("BLPOP", key, timeout), cmd("RPUSH", key, s.value(), "second")},
		[2]op{cmd("BRPOP", s.newKey(tag, "queue"), key, timeout), cmd("RPUSH", key, s.largeValue())},
		[2]op{cmd("BLMOVE", key, key, "LEFT", "RIGHT", timeout), cmd("RPUSH", key, "first", "second")},
		[2]op{cmd("BZPOPMIN", key, timeout), cmd("ZADD", key, "1.5", "first", "2", "second")},
		[2]op{cmd("XREAD", "BLOCK", timeout+strings.Repeat("0", len(timeout)-1), "STREAMS", key, "0"), cmd("XADD", key, "1-1", "f", s.value())})
	pop, feed := pair[0], pair[1]
	pop.mayYield = timeout != "0"
	ops := []op{pop, s.fill("GET @string", tag)}[:1+s.rng.IntN(2)]
	s.ignored = key
	s.begin(c, ops...)
	s.note("%s sends %s", c.name, pop)
	s.step()
	s.assist(c, cmd("PING"))
	if !s.assist(c, feed) {
		// The outcome of the push is unknown, and so is that of the pop.
		s.disconnect(c)
		for remove := cmd("EVAL", "redis.call('DEL', KEYS[1])", "1", key); !s.assistIn(c.db, remove); {
			s.switchover.wait()
		}
		s.ignored = ""
		return
	}
	s.ignored = ""
	s.finish(c, ops...)
	s.assist(c, cmd("DEL", key))
}

func (s *session) waitForReplica(c *client) {
	wait := cmd("WAIT", "1", "0").but(oneReplica)
	if wait.instead = []string{"WAIT", "0", "0"}; s.switchover != nil {
		wait.args[2], wait.differs = "300", upToOneReplica // a former master may take seconds to replicate
	}
	s.send(c, s.chance(50), s.fill("INCR @counter", s.anyTag()), s.fill("SET @string #v", s.anyTag()), wait, s.command(c, s.anyTag()), wait)
}

// restricted sends what a plain server would execute and the topology cannot.
func (s *session) restricted(c *client) {
	if !s.restart(c, pick(s, "2", "3"), "admin") {
		return
	}
	a, b := s.key(s.tags[0], "string"), s.key(s.tags[1], "string")
	switch {
	case c.readOnly:
		s.do(c, cmd("GET", a), restriction(cmd("SET", a, "rejected"), "READONLY "), cmd("GET", a))
	case s.sharded:
		s.do(c, restriction(cmd("MSET", a, "rejected", b, "rejected"), "CROSSSLOT "), cmd("MGET", a, b))
		s.send(c, s.chance(50), cmd("MULTI"), cmd("SET", a, "rejected"), restriction(cmd("SET", b, "rejected"), "CROSSSLOT "), cmd("EXEC"))
		otherDB := restriction(cmd("SELECT", "1"), "ERR ")
		otherDB.closes = true
		s.do(c, otherDB)
	case !s.plain:
		s.do(c, restriction(cmd("MONITOR"), "ERR gosentinel: "), cmd("GET", a))
	}
}

// quit ends a connection after a pipeline, whose replies must all arrive.
func (s *session) quit(c *client) {
	last := pick(s, cmd("QUIT"), op{args: []string{"invalid"}, raw: "*1\r\n$x\r\n"}, op{args: []string{"invalid"}, raw: "GET \"unbalanced\r\n"})
	last.closes = true
	s.do(c, append(s.commands(c, s.rng.IntN(4), ""), last)...)
	s.disconnect(c)
}
