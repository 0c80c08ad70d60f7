package conformance

import (
	"errors"
	"slices"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// The episodes in this file put a connection into a mode, or act on connections.

// pubSub subscribes to new channels, to which the helper publishes.
func (s *session) pubSub(c *client) {
	// A subscriber in RESP2 can send few commands, so it starts without other state.
	if !s.restart(c, pick(s, "2", "3"), s.anyUser()) {
		return
	}
	drops, stem := c.drops, s.prefix+"channel"+s.unique()
	channels := []string{stem + ":" + s.tags[0], stem + ":" + s.tags[1], stem + ":other"}
	notified := s.newKey(s.anyTag(), "notified")
	changes := []op{
		cmd("SUBSCRIBE", channels[0], channels[1]), cmd("SUBSCRIBE", channels[2], channels[0]), cmd("PSUBSCRIBE", stem+":*"),
		cmd("SUBSCRIBE", "__keyspace@0__:"+notified), cmd("PSUBSCRIBE", "__key*:"+notified),
	}
	later := []op{
		cmd("UNSUBSCRIBE", channels[0]), cmd("UNSUBSCRIBE"), cmd("PUNSUBSCRIBE"), cmd("PING"), cmd("PING", "text"), s.fill("GET @string", s.anyTag()),
	}
	if !s.release.Before(7, 0) {
		changes = append(changes, cmd("SSUBSCRIBE", channels[0]), cmd("SSUBSCRIBE", channels[1]))
		later = append(later, cmd("SUNSUBSCRIBE", channels[0]), cmd("SUNSUBSCRIBE"))
	}
	if s.chance(10) { // more than fits in one of the proxy's buffers
		many := cmd("SUBSCRIBE", channels[0])
		for range 800 {
			many.args = append(many.args, stem+"-"+s.unique())
		}
		changes = []op{many}
	}
	s.do(c, pick(s, changes...), pick(s, changes...))
	for i := 0; i < 4 && c.drops == drops; i++ {
		s.publish(c, channels, notified)
		if s.settle(c); c.drops == drops && s.chance(60) {
			s.do(c, pick(s, slices.Concat(changes, later)...))
		}
	}
	if c.drops == drops && s.chance(50) {
		s.do(c, cmd("RESET"), s.fill("GET @string", s.anyTag()))
	}
	s.settle(c)
	s.countMissed(c)
}

func (s *session) publish(subscriber *client, channels []string, notified string) {
	var ops []op
	for range 1 + s.rng.IntN(4) {
		o := cmd("PUBLISH", pick(s, channels...), "m"+s.unique())
		if !s.release.Before(7, 0) && s.chance(30) {
			o = cmd("SPUBLISH", pick(s, channels[:2]...), o.args[2])
		}
		if s.chance(3) {
			o.args[2] += s.largeValue()
		}
		ops = append(ops, o)
	}
	if s.switchover == nil {
		ops = append(ops, cmd("SET", notified, "1"))
	}
	if s.switchover == nil && !subscriber.readOnly {
		ops = append(ops, cmd("PUBSUB", "NUMSUB", channels[0], channels[2]))
	}
	s.step()
	over := s.switchover.over()
	for i := range ops {
		// After a switchover, the proxy may have closed the subscriber without its noticing yet.
		if subscriber.readOnly || s.switchover != nil {
			ops[i].differs = localSubscribers
		}
	}
	if s.assistIn("0", ops...); over || !s.switchover.begun() {
		return
	}
	// Messages that are published during a switchover may be missed.
	for _, o := range ops {
		s.optional[o.args[2]] = true
	}
}

// tracking caches keys, which the helper then changes.
func (s *session) tracking(c *client) {
	if !s.restart(c, "3", s.anyUser()) {
		return
	}
	drops, stem := c.drops, ":tracked"+s.unique()
	keys := []string{s.prefix + s.tags[0] + stem, s.prefix + s.tags[1] + stem, s.prefix + s.anyTag() + stem + "x"}
	mode := pick(s, "", "", "OPTIN", "OPTOUT", "NOLOOP", "BCAST")
	if mode == "BCAST" { // prefixes add up
		s.do(c, words("CLIENT TRACKING ON BCAST PREFIX %s", keys[0]), words("CLIENT TRACKING ON BCAST PREFIX %s", keys[1]))
	} else {
		s.do(c, words("CLIENT TRACKING ON %s", mode))
	}
	for i := 0; i < 4 && c.drops == drops; i++ {
		ops := []op{{args: []string{"GET", pick(s, keys...)}, caches: true}, {args: []string{"GET", pick(s, keys...)}, caches: true}}
		caching := map[string]string{"OPTIN": "YES", "OPTOUT": "NO"}[mode]
		exception := caching != "" && s.chance(60)
		// Without a switchover, the checker also notes untracked keys, to see that they are not invalidated.
		if s.switchover != nil {
			ops[0].caches, ops[1].caches = (mode == "OPTIN") == exception, mode != "OPTIN"
		}
		if exception {
			ops = slices.Insert(ops, 0, cmd("CLIENT", "CACHING", caching))
		}
		if _, ok := s.do(c, ops...); !ok {
			break
		}
		s.assistIn("0", cmd("INCR", pick(s, keys...)), cmd("INCR", pick(s, keys...)))
		if c.readOnly {
			s.must(s.catchUp(), "wait for the replica")
		}
		s.settle(c)
	}
	if c.drops == drops {
		s.do(c, cmd("CLIENT", "TRACKING", "OFF"), cmd("CLIENT", "GETREDIR"), s.fill("GET @string", s.anyTag()))
	}
	s.disconnect(c)
}

func (s *session) clientCommands(c *client) {
	name := strings.ReplaceAll(s.prefix, ":", "-") + s.unique()
	s.send(c, s.chance(50), cmd("CLIENT", "GETNAME"), cmd("CLIENT", "SETNAME", pick(s, name, name, "", "two words", name+`'"`, "é")), cmd("CLIENT", "GETNAME"),
		cmd("CLIENT", "ID").but(clientID), cmd("CLIENT", "INFO").but(clientLines), s.hello(c, "3", "SETNAME", name+"b"), cmd("CLIENT", "GETNAME"))
	if s.switchover != nil || !s.restart(c, "2", "admin") {
		return
	}
	s.do(c, cmd("CLIENT", "SETNAME", name))
	// The proxy and the reference have different IDs for the client.
	got := s.insist(c, cmd("CLIENT", "ID").but(clientID)).text
	want, err := c.want.exchange(cmd("CLIENT", "ID"))
	s.must(err, "query the reference")
	byID := func(format string) (value, value) {
		s.connect(s.helper)
		a, errA := s.helper.got.exchange(words(format, got))
		b, errB := s.helper.want.exchange(words(format, want[0].text))
		s.must(errors.Join(errA, errB), format)
		s.note("helper %s -> %s", words(format, got), a[0])
		return a[0], b[0]
	}
	if a, b := byID("CLIENT LIST ID %s"); !clientLines.accepts(a, b) {
		s.fail("wrong reply to CLIENT LIST\n   got: %s\n  want: %s", a, b)
	}
	if !c.readOnly {
		s.unblock(c, got)
	}
	if a, b := byID("CLIENT KILL ID %s"); !a.equal(b) {
		s.fail("wrong reply to CLIENT KILL\n   got: %s\n  want: %s", a, b)
	}
	if v, err := c.got.reply(); !isClosed(err) {
		s.fail("%s: the connection stays open after CLIENT KILL: %v, %v", c.name, v, err)
	}
	s.disconnect(c)
}

func (s *session) unblock(c *client, id string) {
	pop := cmd("BLPOP", s.newKey(s.anyTag(), "queue"), "0")
	s.begin(c, pop)
	s.must(testbed.Until(*patience, func() error {
		replies, err := s.helper.got.exchange(cmd("CLIENT", "UNBLOCK", id))
		if err == nil && replies[0].text != "1" {
			err = errors.New(replies[0].String())
		}
		return err
	}), "CLIENT UNBLOCK")
	if v, err := c.got.reply(); err != nil || !v.null {
		s.fail("%s: %s ended with %s, %v after CLIENT UNBLOCK", c.name, pop, v, err)
	}
}

// replyModes suppresses replies. The commands must be executed anyway.
func (s *session) replyModes(c *client) {
	if s.impatient || !s.restart(c, pick(s, "2", "3"), "admin") {
		return // a suppressed error would hide whether the command was executed
	}
	ops := append([]op{cmd("CLIENT", "REPLY", "SKIP")}, s.commands(c, 1, "")...)
	last := s.commands(c, 1, "")
	if s.chance(60) {
		ops = append([]op{cmd("CLIENT", "REPLY", "OFF")}, s.commands(c, 1+s.rng.IntN(6), "")...)
		last = append([]op{cmd("CLIENT", "REPLY", "ON")}, last...)
	}
	for i := range ops {
		if ops[i].mayYield {
			ops[i] = cmd("PING") // see safeLength
		}
		ops[i].silent, ops[i].raw = true, "" // an empty inline request would use up SKIP
	}
	s.do(c, append(ops, last...)...)
}
