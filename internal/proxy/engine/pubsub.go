package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
)

// subscriptionOverhead is the memory of a subscription apart from its name.
const subscriptionOverhead = 128

type subscriptionKind uint8

const (
	channel subscriptionKind = iota
	pattern
	shardChannel
	subscriptionKinds
)

// prefix is what distinguishes the kind's commands from SUBSCRIBE and UNSUBSCRIBE.
func (k subscriptionKind) prefix() string { return [...]string{"", "p", "s"}[k] }

func kindOf(command string) subscriptionKind {
	switch command {
	case "psubscribe", "punsubscribe":
		return pattern
	case "ssubscribe", "sunsubscribe":
		return shardChannel
	}
	return channel
}

type subscription struct {
	kind subscriptionKind
	name string
}

// sortedSubscriptions keeps the random order of a map out of the commands that the engine sends.
func sortedSubscriptions(subs map[subscription]struct{}) []subscription {
	return slices.SortedFunc(maps.Keys(subs), func(a, b subscription) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.name, b.name))
	})
}

// notificationPrefixes begin the channels of keyspace notifications, which a node does not
// broadcast. Those for subkeys, such as hash fields, exist since Redis 8.8.
var notificationPrefixes = []string{"__keyspace@", "__keyevent@", "__subkeyspace@", "__subkeyevent@", "__subkeyspaceitem@", "__subkeyspaceevent@"}

// everyMaster reports whether a subscription can match keyspace notifications.
func (sub subscription) everyMaster() bool {
	if k := strings.IndexAny(sub.name, `*?[\`); k >= 0 && sub.kind == pattern {
		literal := sub.name[:k]
		return slices.ContainsFunc(notificationPrefixes, func(prefix string) bool {
			return strings.HasPrefix(prefix, literal) || strings.HasPrefix(literal, prefix)
		})
	}
	return sub.kind != shardChannel && isNotification([]byte(sub.name))
}

func isNotification(channel []byte) bool {
	return slices.ContainsFunc(notificationPrefixes, func(prefix string) bool { return hasPrefix(channel, prefix) })
}

func (s *session) subscribed() bool { return s.state != nil && len(s.state.subs) > 0 }

func allowedWhileSubscribed(c *command) bool {
	return strings.HasSuffix(c.Name, "subscribe") || c.Name == "quit" || c.Name == "reset"
}

// whileSubscribed answers what a RESP2 subscriber sends besides subscriptions.
func (s *session) whileSubscribed(c *command) {
	switch {
	case c.Name == "ping" && len(c.args) <= 2:
		text := resp.Str("")
		if len(c.args) == 2 {
			text.Str = string(c.args[1])
		}
		s.reply(string(resp.Append(nil, 2, resp.List(resp.Str("pong"), text))))
	case c.Command == &unknownCommand:
		s.reply(errorReply("ERR unknown command '" + excerpt(c.args[0]) + "'"))
	case !c.Fits(c.args) || c.Name == "ping":
		s.wrongArity(c)
	default:
		s.reply(errorReply("ERR Can't execute '" + c.Name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"))
	}
}

// subscriptionChange is a client's Pub/Sub command that the nodes have yet to confirm.
type subscriptionChange struct {
	request       *request
	removes       bool
	changed       []subscription
	confirmations []byte
}

// subscribe serves SUBSCRIBE, UNSUBSCRIBE and their variants. It changes the session's state,
// lets restore apply that to the nodes, and then confirms with the counts of one server.
//
// Rule: P-44, P-73.
func (s *session) subscribe(c *command) {
	st, kind := s.ensureState(), kindOf(c.Name)
	change := &subscriptionChange{removes: strings.HasSuffix(c.Name, "unsubscribe")}
	var named []subscription
	for _, name := range c.args[1:] {
		named = append(named, subscription{kind, string(name)})
	}
	if len(named) == 0 {
		named = slices.DeleteFunc(sortedSubscriptions(st.subs), func(sub subscription) bool { return sub.kind != kind })
	}
	if len(named) == 0 {
		change.addConfirmation(s, c.Name, resp.Value{}, kind)
	}
	for _, sub := range named {
		if s.setSubscribed(sub, !change.removes) {
			change.changed = append(change.changed, sub)
		}
		change.addConfirmation(s, c.Name, resp.Str(sub.name), kind)
	}
	change.request = s.changeState(fallbackOf(c), nil, nil)
	change.request.suspend()
	change.request.silent = false
	st.change = change
	s.markStale(change.changed)
}

func (s *session) setSubscribed(sub subscription, on bool) (changed bool) {
	st := s.state
	if _, was := st.subs[sub]; was == on {
		return false
	}
	sign := 1
	if st.subs == nil {
		st.subs = map[subscription]struct{}{}
	}
	if st.subs[sub] = (struct{}{}); !on {
		delete(st.subs, sub)
		sign = -1
	}
	st.counts[sub.kind] += sign
	s.buffered += sign * (len(sub.name) + subscriptionOverhead)
	return true
}

func (change *subscriptionChange) addConfirmation(s *session, command string, name resp.Value, kind subscriptionKind) {
	count := s.state.counts[channel] + s.state.counts[pattern]
	if kind == shardChannel {
		count = s.state.counts[shardChannel]
	}
	v := resp.Value{Kind: resp.Push, Elems: []resp.Value{resp.Str(command), name, resp.Int(int64(count))}}
	change.confirmations = resp.Append(change.confirmations, s.protocol(), v)
}

func (change *subscriptionChange) confirm(s *session) {
	change.request.complete(string(change.confirmations))
	s.state.change = nil
}

// fail reverses the change. The client gets the error once the nodes have followed. declined says
// that the error is not a server's reply to the command.
func (change *subscriptionChange) fail(s *session, reply string, declined bool) {
	change.request.declined = declined
	for _, sub := range change.changed {
		s.setSubscribed(sub, change.removes)
	}
	s.markStale(change.changed)
	if change.confirmations, change.changed = []byte(reply), nil; !change.removes && len(s.state.subs) == 0 {
		s.deadline = 0
	} else if s.expired() {
		change.confirm(s)
	}
}

// subscribers returns the nodes on which a subscription belongs. An entry is nil if its node is unknown.
func (s *session) subscribers(sub subscription) []*upstream {
	if _, wanted := s.state.subs[sub]; !wanted {
		return nil
	}
	switch masters := s.view().masters; {
	case s.sharded() && sub.kind == shardChannel:
		// All clients use one replica of a shard for this, so that a subscription is never on two.
		return []*upstream{s.view().route(int(slots.Of([]byte(sub.name))), 0)}
	case s.sharded() && sub.everyMaster() && len(masters) > 0:
		return masters
	}
	return []*upstream{s.homeNode()}
}

// homeNode returns the node of the session's ordinary subscriptions. In a cluster it is the one that
// gets PUBLISH, whose reply counts only local subscribers.
func (s *session) homeNode() *upstream {
	st, v := s.state, s.view()
	stays := false
	if st.home != nil && !st.home.Standby {
		// Every node of the read-only endpoint gets the messages, and one that lags would repeat some.
		// Leaving an unresponsive node would silently drop the messages that it has yet to deliver.
		stays = s.endpoint == ReadOnly || st.home.Liveness != Responding
	}
	moved := st.homeGeneration != v.generation && !stays
	if st.home == nil || moved || st.home.retired || s.ownConnTo(st.home) == nil {
		st.home, st.homeGeneration = s.route(slots.NoKeys), v.generation
	}
	return st.home
}

// restoreSubscriptions sends the commands that the dirty subscriptions need, and reports whether
// all are in place.
func (s *session) restoreSubscriptions() bool {
	st := s.state
	if u := st.interrupted; u != nil && !u.retired && u == s.homeNode() {
		if u.writable() {
			s.abort() // the master has not changed after all, and messages may have been missed
		}
		return false
	}
	if s.worker.now < st.notBefore || !s.leaveFormerHome() {
		return false
	}
	s.homeNode()
	var batches subscriptionBatches
	conns := map[*upstream]*conn{}
	dirty := st.dirty
	st.dirty = nil
	for _, sub := range dirty {
		nodes, placed := s.subscribers(sub), true
		for _, u := range nodes {
			c, tried := conns[u]
			if !tried && s.sock.Open() {
				c = s.stateConn(u)
				conns[u] = c
			}
			if !s.sock.Open() {
				return false
			}
			if _, wanted := st.subs[sub]; wanted && c != nil {
				batches.set(c, sub, true)
			}
			placed = placed && c != nil
		}
		for _, c := range s.own {
			// A master that loses a slot ends the subscription itself, and redirects SUNSUBSCRIBE.
			endsItself := sub.kind == shardChannel && len(nodes) > 0 && s.sharded() && !c.upstream.Standby
			if !slices.Contains(nodes, c.upstream) && !endsItself {
				batches.set(c, sub, false)
			}
		}
		if !placed {
			st.dirty = append(st.dirty, sub)
		}
	}
	for _, b := range batches {
		b.send(s)
	}
	return len(st.dirty) == 0 && st.unconfirmed == 0
}

// busDelay allows for a published message to reach the other cluster nodes, after which a new
// subscription there does not receive it a second time.
const busDelay = 100 * time.Millisecond

// leaveFormerHome ends the subscriptions on a demoted cluster master, and reports whether that is
// done. The node still executes the PUBLISH commands that the failover had paused. Subscribing
// elsewhere before their messages have been read would lose or repeat them.
func (s *session) leaveFormerHome() bool {
	st := s.state
	c := st.formerHome
	if c == nil {
		return true
	}
	if c.owner == s && c.upstream.Standby {
		if !s.worker.movingSubscriptions() {
			s.abort() // a subscriber must know that it may have missed messages
			return false
		}
		// Redis 6.2 stays paused for 10 s. What it publishes then reaches the new home over the bus.
		if c.upstream.hasPubSubInFlight() && s.worker.now < s.worker.moveBy-maxMoveTime/2 {
			st.notBefore = s.worker.now + busDelay
			return false
		}
		var batches subscriptionBatches
		for _, sub := range sortedSubscriptions(c.subs) {
			batches.set(c, sub, false)
		}
		for _, b := range batches {
			b.send(s)
		}
		if c.unconfirmed > 0 || !s.sock.Open() {
			return false
		}
	}
	st.formerHome = nil
	return true
}

func (u *upstream) hasPubSubInFlight() bool {
	return slices.ContainsFunc(u.worker.conns, func(c *conn) bool {
		return c.upstream == u && slices.ContainsFunc(c.pending[c.head:], func(r *request) bool { return r.pubsub })
	})
}

// subscriptionBatch is one Pub/Sub command for one node.
type subscriptionBatch struct {
	conn *conn
	on   bool
	subs []subscription
}

type subscriptionBatches []*subscriptionBatch

func (all *subscriptionBatches) set(c *conn, sub subscription, on bool) {
	if _, has := c.subs[sub]; has == on {
		return
	}
	if c.subs == nil {
		c.subs = map[subscription]struct{}{}
	}
	if c.subs[sub] = (struct{}{}); !on {
		delete(c.subs, sub)
	}
	k := -1
	if sub.kind != shardChannel { // a cluster node takes those of one slot at a time
		k = slices.IndexFunc(*all, func(b *subscriptionBatch) bool { return b.conn == c && b.on == on && b.subs[0].kind == sub.kind })
	}
	if k < 0 {
		k, *all = len(*all), append(*all, &subscriptionBatch{conn: c, on: on})
	}
	(*all)[k].subs = append((*all)[k].subs, sub)
}

func (b *subscriptionBatch) send(s *session) {
	c, st := b.conn, s.state
	if c.owner != s {
		return
	}
	if s.inTransactionOn(c) {
		s.abort() // the server would queue the command, and add its result to the client's EXEC
		return
	}
	args := []string{b.subs[0].kind.prefix() + "unsubscribe"}
	if b.on {
		args[0] = b.subs[0].kind.prefix() + "subscribe"
	}
	for _, sub := range b.subs {
		args = append(args, sub.name)
	}
	st.unconfirmed++
	c.unconfirmed++
	r := c.ask(resp.AppendCommand(nil, args...), func(reply []byte) {
		st.unconfirmed--
		c.unconfirmed--
		if s.authenticated = s.authenticated || !isError(reply); isError(reply) {
			b.refused(s, reply)
		}
		s.worker.wake(s)
	})
	r.batch, r.confirms = b, len(b.subs)
}

func (b *subscriptionBatch) refused(s *session, reply []byte) {
	st := s.state
	for _, sub := range b.subs {
		if b.conn.subs[sub] = (struct{}{}); b.on {
			delete(b.conn.subs, sub)
		}
	}
	switch {
	case s.temporary(reply):
		st.notBefore = s.worker.now + firstPause
		s.markStale(b.subs)
	case st.change != nil && (st.change.changed == nil || slices.Contains(st.change.changed, b.subs[0])):
		st.change.fail(s, string(reply), false)
	default:
		s.abort()
	}
}

// confirmed takes a server's confirmation of a subscription or its end.
func (c *conn) confirmed(words [][]byte) {
	s := c.owner
	if len(words) > 1 && string(words[0]) == "sunsubscribe" {
		// The node ends a subscription of its own accord when the slot moves.
		if sub := (subscription{shardChannel, string(words[1])}); s.state != nil && c.has(sub) && !c.awaitsEndOf(sub) {
			delete(c.subs, sub)
			s.worker.outdated = true
			s.markStale([]subscription{sub})
			return
		}
	}
	if c.idle() || c.pending[c.head].confirms == 0 {
		return
	}
	if r := c.pending[c.head]; r.confirms > 1 {
		r.confirms--
	} else {
		c.finish(r)
	}
}

// awaitsEndOf reports whether the next reply confirms the proxy's own SUNSUBSCRIBE, after which
// it may already have subscribed again.
func (c *conn) awaitsEndOf(sub subscription) bool {
	if c.idle() {
		return false
	}
	b := c.pending[c.head].batch
	return b != nil && !b.on && b.subs[0] == sub
}

func (c *conn) has(sub subscription) bool {
	_, has := c.subs[sub]
	return has
}

// wantsMessage filters out the copies of a broadcast message that arrive from other masters.
func (s *session) wantsMessage(c *conn, words [][]byte) bool {
	name := words[len(words)-1]
	switch {
	case string(words[0]) == "pmessage" && string(name) == syncrep.Channel:
		// A client that sends a command for each message would cause the next barrier, forever.
		return false
	case !s.sharded() || s.state == nil || c.upstream == s.state.home || c == s.state.formerHome:
		return true
	case string(words[0]) == "message" && len(words) > 1:
		name = words[1]
	case string(words[0]) != "pmessage":
		return true
	}
	return isNotification(name)
}
