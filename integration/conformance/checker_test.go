package conformance

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// subject is what a session tests.
type subject struct {
	dial         func() (*link, error)
	dialReadOnly func() (*link, error) // nil without a read-only endpoint
	// masters returns the servers that hold the data, once no switchover is in progress.
	masters func() ([]string, error)
	// catchUp waits until the replicas have all writes so far.
	catchUp func() error
	profile
}

// tally counts what the clients saw.
type tally struct {
	replies int
	errors  map[string]int // by text
	nulls   int            // watched transactions and blocking commands that a switchover may have ended
	moved   int            // MOVED errors, which one shard passes on until the proxy has seen the new master
	closed  int            // connections
	missed  int            // messages
}

func (t *tally) add(u tally) {
	t.replies, t.nulls, t.closed, t.missed = t.replies+u.replies, t.nulls+u.nulls, t.closed+u.closed, t.missed+u.missed
	t.moved += u.moved
	for text, n := range u.errors {
		t.addErrors(text, n)
	}
}

func (t *tally) addErrors(text string, n int) {
	if t.errors == nil {
		t.errors = map[string]int{}
	}
	t.errors[text] += n
}

// session is a group of clients that take turns. They use only keys and channels that begin with prefix.
type session struct {
	subject
	reference string // address
	seed      uint64
	prefix    string
	rng       *rand.Rand
	serial    int
	clients   []*client
	helper    *client // an unrestricted client of the main endpoint, which interferes with the others

	switchover *switchover // nil if the round has none
	untilPause int         // steps until the session lets the switchover begin
	// optional has the payloads of messages that a subscriber may miss.
	optional map[string]bool
	// ignored is a key that a blocked client may change at any time.
	ignored string
	history []string
	tally
}

// client is one client, with its connections to the subject and to the reference.
type client struct {
	name      string
	readOnly  bool
	got, want *link // nil while it is disconnected
	busy      bool  // an episode is using it
	drops     int   // times that it was disconnected

	db, queuedDB string
	// declinedLogin is the position, from 1, of a login that the proxy has refused in the latest pipeline.
	declinedLogin int
	// exposed says that the latest request was sent before the switchover ended, and watching says so
	// of the keys that are being watched.
	exposed, watching bool
}

// violation is the panic with which the checker ends a session.
type violation string

func (s *session) fail(format string, a ...any) { panic(violation(fmt.Sprintf(format, a...))) }

func (s *session) must(err error, doing string) {
	if err != nil {
		s.fail("%s: %v", doing, err)
	}
}

func (s *session) note(format string, a ...any) {
	s.history = append(s.history, fmt.Sprintf(format, a...))
}

func newSession(sub subject, reference string, seed uint64) *session {
	s := &session{subject: sub, reference: reference, seed: seed, prefix: fmt.Sprintf("s%d:", seed),
		rng: rand.New(rand.NewPCG(seed, 0)), optional: map[string]bool{}, helper: &client{name: "helper"}}
	for i := range 3 {
		s.clients = append(s.clients, &client{name: "client" + strconv.Itoa(i), readOnly: i > 0 && sub.dialReadOnly != nil})
	}
	return s
}

// check runs play and compares the final data. Its error has the session's last requests.
func (s *session) check(play func()) (err error) {
	defer func() {
		for _, c := range append(s.clients, s.helper) {
			s.disconnect(c)
		}
		switch v := recover().(type) {
		case nil:
		case violation:
			err = fmt.Errorf("session %d: %s\nlast requests:\n  %s", s.seed, v, strings.Join(s.history[max(0, len(s.history)-*shown):], "\n  "))
		default:
			panic(v)
		}
	}()
	play()
	if diff := differingKeys(s.subjectData(), s.referenceData(), ""); diff != "" {
		s.fail("the final data differ: %s", diff)
	}
	return nil
}

// disturbed reports whether requests may fail and connections may close.
func (s *session) disturbed() bool { return s.impatient || s.switchover.begun() }

func (s *session) connect(c *client) {
	if c.got != nil {
		return
	}
	open := s.dial
	if c.readOnly {
		open = s.dialReadOnly
	}
	want, err := dial(s.reference)
	s.must(err, "connect to the reference")
	got, err := open()
	s.must(err, "connect "+c.name)
	c.got, c.want, c.db, c.queuedDB, c.watching = got, want, "0", "", false
	s.note("%s connects", c.name)
}

func (s *session) disconnect(c *client) {
	if c.got != nil {
		c.got.conn.Close()
		c.want.conn.Close()
		c.got, c.want = nil, nil
		c.drops++
	}
}

// do sends a pipeline and checks its replies. It returns those of the subject, and whether
// all requests were served normally.
func (s *session) do(c *client, ops ...op) ([]value, bool) {
	if n := safeLength(ops); s.plain && n < len(ops) {
		first, _ := s.do(c, ops[:n]...)
		rest, ok := s.do(c, ops[n:]...)
		return append(first, rest...), ok
	}
	s.begin(c, ops...)
	return s.finish(c, ops...)
}

// insist repeats a request until it has been served.
func (s *session) insist(c *client, o op) value {
	for {
		if replies, ok := s.do(c, o); ok {
			return replies[0]
		}
		s.switchover.wait()
	}
}

func (s *session) begin(c *client, ops ...op) {
	s.step()
	s.connect(c)
	if c.exposed = s.impatient || !s.switchover.over(); c.readOnly {
		s.must(s.catchUp(), "wait for the replica")
	}
	split := 0
	// Valkey 9.1 ignores the rest of a partly read command if it arrives while the client is blocked.
	if s.rng.IntN(8) == 0 && !s.plain {
		split = s.rng.IntN(1 << 20)
	}
	c.got.send(ops, split)
}

func (s *session) finish(c *client, ops ...op) ([]value, bool) {
	got, err := c.got.receiveAll(ops)
	ok := s.compare(c, ops[:len(got)], got)
	if k := c.declinedLogin; k > 0 {
		// The client's next commands must not run as its former user (P-121).
		if c.declinedLogin = 0; err == nil {
			_, err = c.got.reply()
		}
		if k != len(got) || !isClosed(err) {
			s.fail("%s: the connection stays open after %s: %v", c.name, ops[k-1], err)
		}
		s.disconnect(c)
		return got, false
	}
	if err == nil && ops[len(ops)-1].closes && ok {
		if v, err := c.got.reply(); !isClosed(err) {
			s.fail("%s: the connection stays open after %s: %v, %v", c.name, ops[len(ops)-1], v, err)
		}
		s.disconnect(c)
	}
	if err != nil {
		s.lost(c, err, ops[len(got):])
	}
	return got, ok && err == nil
}

// compare repeats on the reference what the subject claims to have executed.
func (s *session) compare(c *client, ops []op, got []value) (normal bool) {
	repeated, skipped := slices.Clone(ops), make([]bool, len(ops))
	for i, o := range ops {
		if declined(o, got[i], c) && c.declinedLogin == 0 {
			c.declinedLogin = i + 1
		}
		switch skipped[i] = declined(o, got[i], c) || s.disturbed() && excused(o, got[i], c); {
		case skipped[i] && o.name() == "EXEC":
			repeated[i] = cmd("DISCARD")
		case skipped[i] && o.parts != nil && strings.HasSuffix(got[i].text, partlyExecuted):
			repeated[i] = s.executedPart(o)
		case skipped[i]:
			repeated[i] = notACommand
		case o.instead != nil:
			repeated[i] = cmd(o.instead...)
		}
		c.observe(o, got[i])
	}
	want, err := c.want.exchange(repeated...)
	if err != nil {
		s.fail("%s: the reference replies to only %d requests of %s: %v", c.name, len(want), shorten(fmt.Sprintf("%q", ops), 2000), err)
	}
	for i, o := range ops {
		s.note("%s [%d/%d] %s -> %s", c.name, i+1, len(ops), o, got[i])
		switch s.replies++; {
		case skipped[i] && got[i].null:
			s.nulls++
		case skipped[i] && c.exposed && s.clustered && !s.sharded && strings.Contains(got[i].text, "MOVED "):
			s.moved++
		case skipped[i] && !strings.HasPrefix(got[i].text, "NOPERM"):
			s.addErrors(got[i].String(), 1)
		case skipped[i], agrees(o, got[i], want[i]), (s.sharded || s.disturbed()) && deferredError(got[i], want[i]):
		default:
			s.fail("%s: wrong reply to %s\n   got: %s\n  want: %s", c.name, o, got[i], want[i])
		}
	}
	return !slices.Contains(skipped, true)
}

// executedPart returns the deletion o with only the keys that the subject no longer has.
func (s *session) executedPart(o op) op {
	data := s.subjectData()
	return cmd(slices.DeleteFunc(slices.Clone(o.args), func(key string) bool {
		_, exists := data["0 "+key]
		return exists
	})...)
}

// observe tracks the state of the connection that the checker and the episodes depend on.
func (c *client) observe(o op, got value) {
	switch name := o.name(); {
	case name == "EXEC" || name == "DISCARD":
		if got.kind == '*' && !got.null && c.queuedDB != "" {
			c.db = c.queuedDB
		}
		c.queuedDB = ""
		c.watching = c.watching && got.failed() && !strings.HasPrefix(got.text, "EXECABORT") && !notExecuted.MatchString(got.text)
	case got.failed():
	case name == "SELECT" && got.text == "QUEUED":
		c.queuedDB = o.args[1]
	case name == "SELECT":
		c.db = o.args[1]
	case name == "RESET":
		c.db, c.queuedDB, c.watching = "0", "", false
	case name == "WATCH" || name == "UNWATCH" && got.text == "OK":
		c.watching = name == "WATCH" && (c.watching || c.exposed)
	}
}

// lost handles a connection that failed with the given requests unanswered.
func (s *session) lost(c *client, err error, unanswered []op) {
	for _, o := range unanswered {
		s.note("%s %s -> %v", c.name, o, err)
	}
	if !isClosed(err) {
		s.fail("%s: no valid reply: %v", c.name, err)
	}
	if !s.disturbed() {
		s.fail("%s: the connection was closed without a switchover: %v", c.name, err)
	}
	s.closed++
	s.resolve(c, unanswered)
	s.disconnect(c)
}

// resolve finds out which unanswered requests were executed. One server would have executed
// a prefix of them, and a cluster a prefix for each slot. The reference executes them one by
// one until its data equal the subject's.
func (s *session) resolve(c *client, unanswered []op) {
	var ops []op
	for _, o := range unanswered {
		if strings.HasSuffix(o.name(), "PUBLISH") {
			s.optional[o.args[len(o.args)-1]] = true
		}
		if o.parts != nil && s.sharded {
			ops = append(ops, o.parts...)
		} else if o.instead == nil && !o.closes {
			ops = append(ops, o)
		}
	}
	data, tag := s.subjectData(), ""
	for _, o := range ops {
		if s.sharded && o.name() != "EXEC" { // EXEC belongs to the slot of the commands before it
			tag = o.tag()
		}
		if differingKeys(data, s.referenceData(), tag) != "" {
			_, err := c.want.exchange(o)
			s.must(err, "query the reference")
		}
	}
	if diff := differingKeys(data, s.referenceData(), ""); diff != "" {
		s.fail("%s: no prefix of the unanswered requests explains the data: %s", c.name, diff)
	}
}

// settle waits until a client has the messages and invalidations that the reference has sent it.
func (s *session) settle(c *client) {
	if c.got == nil {
		return
	}
	_, err := c.want.exchange(cmd("PING")) // any reply, even an error, follows the earlier messages
	s.must(err, "query the reference")
	c.got.extendDeadline()
	for s.awaited(c) != "" {
		v, isReply, err := c.got.next()
		switch {
		case isClosed(err):
			s.lost(c, err, nil)
			return
		case err != nil:
			s.fail("%s: %s did not arrive: %v", c.name, s.awaited(c), err)
		case isReply:
			s.fail("%s: a reply without a request: %s", c.name, v)
		}
	}
	for source, got := range c.got.messages {
		if want := c.want.messages[source]; !s.delivered(got, want) {
			s.fail("%s: wrong messages from %s\n   got: %.60q\n  want: %.60q", c.name, source, got, want)
		}
	}
	if !s.disturbed() && !maps.Equal(c.got.cached, c.want.cached) {
		s.fail("%s: an invalidation that the reference did not send\n  cached: %v\n    want: %v", c.name, c.got.cached, c.want.cached)
	}
}

// awaited describes something that the client has yet to receive, or returns "".
func (s *session) awaited(c *client) string {
	for source, want := range c.want.messages {
		if len(s.required(c.got.messages[source])) < len(s.required(want)) {
			return fmt.Sprintf("a message from %s (got %.60q, want %.60q)", source, c.got.messages[source], want)
		}
	}
	for key := range c.got.cached {
		if !c.want.cached[key] {
			return "the invalidation of " + key
		}
	}
	return ""
}

func (s *session) required(payloads []string) []string {
	return slices.DeleteFunc(slices.Clone(payloads), func(p string) bool { return s.optional[p] })
}

// delivered reports whether got has the required messages in order, and no optional one twice.
func (s *session) delivered(got, want []string) bool {
	for i, payload := range got {
		if s.optional[payload] && slices.Contains(got[:i], payload) {
			return false
		}
	}
	return slices.Equal(s.required(got), s.required(want))
}

// countMissed counts the optional messages that a subscriber has not received, and disconnects it.
func (s *session) countMissed(c *client) {
	if c.got == nil {
		return
	}
	for source, want := range c.want.messages {
		s.missed += max(0, len(want)-len(c.got.messages[source]))
	}
	s.disconnect(c)
}
