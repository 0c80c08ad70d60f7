package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/slots"
)

// Rule: P-71.
func TestRepliesOfSeveralNodesKeepTheOrder(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("GET a", "GET b", "GET d", "MGET a b c", "DEL a b")
	first.expect("GET b").reply(bulk("b"))
	first.expect("MGET b").reply(array(bulk("b")))
	first.expect("MGET c").reply(array(bulk("c")))
	c.expectNothing()
	second.expect("GET a").reply(bulk("a"))
	second.expect("GET d").reply(bulk("d"))
	second.expect("MGET a").reply(array(bulk("a")))
	c.expect(bulk("a"), bulk("b"), bulk("d"), array(bulk("a"), bulk("b"), bulk("c")))
	first.expect("DEL b").reply(integer(1))
	second.expect("DEL a").reply(integer(1))
	c.expect(integer(2))
}

// Rule: P-73.
func TestCommandsAcrossSlots(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect()
	c.send("MSET a 1 b 2", "RENAME a b", "WATCH a b").expect(crossSlot, crossSlot, crossSlot)
	c.send("MULTI", "PING", "SET b 1", "GET a", "EXEC").expect(ok, queued, queued, crossSlot, aborted)
	c.send("MGET a b")
	first.expect("MGET b").reply(noPerm)
	second.expect("MGET a").reply(array(null))
	c.expect(noPerm)

	h, first, second = startCluster(t, func(o *engine.Options) { o.SplitMSet = true })
	c = h.connect().send("MSET a 1 b 2")
	first.expect("MSET b 2").reply(ok)
	second.expect("MSET a 1").reply(ok)
	c.expect(ok)
}

// Rule: P-73.
func TestErrorSaysThatASplitWriteWasPartlyExecuted(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("DEL a b")
	first.expect("DEL b").reply(noPerm)
	second.expect("DEL a").reply(noPerm)
	c.expect(noPerm)

	c.send("DEL a b")
	first.expect("DEL b").reply(noPerm)
	second.expect("DEL a").reply(integer(1))
	c.expect("-NOPERM this user has no permissions; command partly executed\r\n")

	h.routeWith(func(n *engine.Node) { n.Writes = engine.WritesHeld }, first, second)
	c.send("DEL a b")
	second.expect("DEL a").reply(integer(1))
	h.advance(holdTime)
	c.expect("-READONLY gosentinel: writes to the slot's owner are paused because it may have been replaced; command partly executed\r\n")
}

// Rule: P-73.
func TestClusterLooksLikeOneServer(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect()
	for command, want := range map[string]string{"CLUSTER NODES": "cluster support disabled", "READONLY": "cluster support disabled",
		"CLUSTER SLOTS": "cluster support disabled", "CLUSTER SHARDS": "cluster support disabled",
		"MOVE a 1": "out of range", "COPY a {a}2 DB 1": "out of range", "CONFIG SET a b": "not supported"} {
		c.send(command).expectContains(want)
	}
	c.send("INFO keyspace", "DBSIZE")
	first.expect("INFO keyspace").reply(bulk("# Keyspace\r\ndb0:keys=2,expires=0,avg_ttl=0\r\n"))
	second.expect("INFO keyspace").reply(bulk("# Keyspace\r\ndb0:keys=3,expires=0,avg_ttl=0\r\n"))
	first.expect("DBSIZE").reply(integer(2))
	second.expect("DBSIZE").reply(integer(3))
	c.expect(bulk("# Keyspace\r\ndb0:keys=5,expires=0,avg_ttl=0\r\n"), integer(5))
	c.send("INFO")
	first.expect("INFO").reply(bulk("# Server\r\nredis_mode:cluster\r\n"))
	c.expectContains("redis_mode:standalone")
}

// Rule: P-71, P-74, P-76.
func TestClusterWithoutItsFirstNode(t *testing.T) {
	h, first, second := startCluster(t)
	first.crash()
	script, c := h.connect().send("EVAL return 0"), h.connect().useRESP3()
	require.Positive(t, h.refreshes.Load())
	for _, command := range []string{"INFO", "PUBLISH x hi", "SET a 1"} {
		c.roundTrip(second, command)
	}
	c.subscribe("x").expectMessage(second, "x")
	next := h.newServer()
	h.route(next, second)
	next.expect("EVAL return 0").reply(ok)
	script.expect(ok)
	h.connect().roundTrip(next, "INFO")
}

// Rule: P-78.
func TestSlotWithoutAnOwner(t *testing.T) {
	h, s := start(t, cluster)
	h.update(clusterOf([]engine.Node{h.node(s)}, func(slot int) int { return slot*2/slots.Count - 1 }))
	c := h.connect().send("GET b")
	h.connect().roundTrip(s, "GET a")
	c.expectNothing()
	h.advance(holdTime)
	c.expect("-CLUSTERDOWN Hash slot not served\r\n")
}

// Rule: P-75.
func TestRepliesOfASupersededNodeAreDiscarded(t *testing.T) {
	h, first, second := startCluster(t)
	inFlight, answered := h.connect().send("SET b 0"), h.connect().useRESP3().send("GET a", "SET c 0")
	first.expect("SET b 0")
	slow := second.expect("GET a")
	h.holdWrites(first, second)
	first.expect("SET c 0").reply(ok)
	waiting, next := h.connect().send("SET b 1"), h.newServer()
	former := h.node(first)
	former.Standby, former.Writes = true, engine.WritesHeld
	h.update(clusterOf([]engine.Node{h.node(next), h.node(second), former}, func(slot int) int { return slot * 2 / slots.Count }))
	next.expect("SET b 1").reply(ok)
	waiting.expect(ok)
	inFlight.expect(closed)
	slow.reply(null)
	answered.expect(null, closed)
}

// Rule: P-44, P-73.
func TestTransactionFollowsItsSlot(t *testing.T) {
	h, first, second := startCluster(t)
	first.scripted["SET"] = moved(slotOfB, second)
	c := h.connect().send("MULTI", "PING", "SET b 1", "EXEC")
	second.expect("EXEC PING; SET b 1").reply(array(ok, ok))
	c.expect(ok, queued, queued, array(ok, ok))
	c.send("WATCH b", "MULTI", "SET b 1", "EXEC").expect(ok, ok, queued, nullArray)
	c.send("UNWATCH").expect(ok)
	c.roundTrip(first, "GET b")
}

// The confirmation of the proxy's own SUNSUBSCRIBE looks like a node's notice that the slot has moved.
//
// Rule: P-73.
func TestShardChannelReturnsBeforeItsEndIsConfirmed(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().useRESP3()
	c.send("SSUBSCRIBE b").next()
	first.intercept("sunsubscribe")
	former := h.node(first)
	former.Standby = true
	h.update(clusterOf([]engine.Node{h.node(h.newServer()), h.node(second), former}, func(slot int) int { return slot * 2 / slots.Count }))
	ending := first.expectRetry("sunsubscribe b")
	h.route(first, second)
	require.Equal(t, 2, first.count("ssubscribe b"))
	ending.proceed()
	c.roundTrip(first, "GET b")
	require.Equal(t, 2, first.count("ssubscribe b"))
}

// Rule: P-73.
func TestShardChannelFollowsItsSlot(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("SSUBSCRIBE a b")
	c.expect(confirmation("ssubscribe", "a", 1), confirmation("ssubscribe", "b", 2))
	c.expect(first.subscriber("ssubscribe b").push("smessage", "b", "hi"))
	old := second.subscriber("ssubscribe a")
	second.scripted["ssubscribe a"] = moved(slotOfA, first)
	old.out = append(old.out, old.subscribe("sunsubscribe", []string{"a"})...)
	h.route(first)
	h.advance(sweepTime)
	c.expect(first.subscriber("ssubscribe a").push("smessage", "a", "hi"))
}

// Rule: P-73.
func TestKeyspaceNotificationsComeFromAllMasters(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("PSUBSCRIBE *")
	c.expect(confirmation("psubscribe", "*", 1))
	for _, s := range []*server{first, second} {
		c.expect(s.subscriber("psubscribe *").push("pmessage", "*", "__keyspace@0__:a", "set"))
	}
	second.subscriber("psubscribe *").push("pmessage", "*", "x", "hi")
	c.expect(first.subscriber("psubscribe *").push("pmessage", "*", "x", "hi"))
	c.expectNothing()
}

// scan is a client's SCAN in progress.
type scan struct {
	*client
	command, cursor string
}

// step checks that s gets its own cursor, replies with the next one, and reports whether the scan is over.
func (sc *scan) step(s *server, own, next string) bool {
	sc.t.Helper()
	sc.send(sc.command + " " + sc.cursor + " COUNT 5")
	s.expect(sc.command + " " + own + " COUNT 5").reply(array(bulk(next), array(bulk("key"))))
	v := decode(sc.next())
	require.Equal(sc.t, "key", v.Elems[1].Elems[0].Str)
	sc.cursor = v.Elems[0].Str
	return sc.cursor == "0"
}

// Rule: P-49, P-73.
func TestScanVisitsAllMasters(t *testing.T) {
	h, first, second := startCluster(t)
	sc := &scan{h.connect(), "SCAN", "0"}
	require.False(t, sc.step(first, "0", "77"))
	require.False(t, sc.step(first, "77", "0"))
	require.False(t, sc.step(second, "0", "9"))
	h.route(second, first) // keys have moved to a master that was already scanned
	require.False(t, sc.step(first, "0", "0"))
	require.False(t, sc.step(second, "0", "9"))
	require.True(t, sc.step(second, "9", "0"))
}

// Rule: P-73.
func TestScanVisitsTheTargetOfAMigrationLast(t *testing.T) {
	h, first, second := startCluster(t)
	h.routeWith(func(n *engine.Node) { n.Importing = true }, first, second)
	sc := &scan{h.connect(), "SCAN", "0"}
	require.False(t, sc.step(second, "0", "0"))
	require.True(t, sc.step(first, "0", "0"))

	h.routeWith(func(n *engine.Node) { n.Importing, n.Migrating = true, true }, first, second)
	require.False(t, sc.step(first, "0", "0"))
	require.False(t, sc.step(second, "0", "0"))
	require.True(t, sc.step(first, "0", "0"))
}

// Rule: P-73.
func TestScanEndsOnlyAfterTheTopologyIsConfirmed(t *testing.T) {
	requests := make(chan func(), 1)
	h, first, second := startCluster(t, func(o *engine.Options) { o.Confirm = func(done func()) { requests <- done } })
	scanToTheEnd := func() *client {
		sc := &scan{h.connect(), "SCAN", "0"}
		require.False(t, sc.step(first, "0", "0"))
		sc.send("SCAN " + sc.cursor)
		second.expect("SCAN 0").reply(array(bulk("0"), array()))
		sc.expectNothing()
		return sc.client
	}

	c := scanToTheEnd()
	(<-requests)()
	c.expect(array(bulk("0"), array()))

	scanToTheEnd().close()
	h.settle()
	(<-requests)()

	c = scanToTheEnd()
	h.routeWith(func(n *engine.Node) { n.Importing = true }, first, second)
	(<-requests)()
	require.NotEqual(t, "0", decode(c.next()).Elems[0].Str)
}

// Rule: P-49, P-73.
func TestScanInFlightAtAFailoverStartsAgain(t *testing.T) {
	h, s := start(t, cluster)
	c := h.connect().send("SCAN 0")
	s.expect("SCAN 0")
	s.crash()
	next := h.newServer()
	h.route(next)
	next.expect("SCAN 0").reply(array(bulk("0"), array()))
	require.NotEqual(t, "0", decode(c.next()).Elems[0].Str)
}

// Rule: P-49.
func TestCursorOfAnotherServerStartsAgain(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		sc := &scan{h.connect(), "HSCAN a", "0"}
		require.False(t, sc.step(s, "0", "77"))
		sc.client = h.connect() // a pool may continue on another connection
		require.False(t, sc.step(s, "77", "12"))
		next := h.switchOver(s)
		require.False(t, sc.step(next, "12", "0"))
		require.False(t, sc.step(next, "0", "5"))
		h.routeWith(func(n *engine.Node) { n.Incarnation = "restarted" }, next)
		require.False(t, sc.step(next, "5", "0"))
		require.True(t, sc.step(next, "0", "0"))
	})
}

// Rule: P-49, P-63.
func TestScanStaysOnItsReplica(t *testing.T) {
	h := newHarness(t, replica)
	first, second := h.newServer(), h.newServer()
	h.route(first, second)
	sc := &scan{h.connect(), "SCAN", "0"}
	require.False(t, sc.step(second, "0", "77"))
	sc.client = h.connect()
	require.True(t, sc.step(second, "77", "0"))
	sc.roundTrip(first, "GET a")
}

// Rule: P-73.
func TestCommandsForAllMastersWaitForTheTopology(t *testing.T) {
	h := newHarness(t, cluster)
	counter, scanner := h.connect().send("DBSIZE"), h.connect().send("SCAN 0")
	first, second := h.newServer(), h.newServer()
	first.scripted["SCAN"] = array(bulk("0"), array())
	first.scripted["DBSIZE"], second.scripted["DBSIZE"] = integer(2), integer(3)
	h.route(first, second)
	counter.expect(integer(5))
	require.NotEqual(t, "0", decode(scanner.next()).Elems[0].Str)
}

// Rule: P-77.
func TestAskingPrecedesItsCommandInFrontOfOneShard(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	c.send("ASKING").expect(ok)
	s.intercept("ASKING")
	c.send("GET a")
	require.Same(t, s.expect("ASKING").reply(ok).conn, s.expect("GET a").reply(null).conn)
	c.expect(null)
	c.roundTrip(s, "GET a")
}

// Rule: P-73.
func TestSubkeyNotificationsComeFromAllMasters(t *testing.T) {
	h, _, second := startCluster(t)
	c := h.connect().send("PSUBSCRIBE __subkeyspace@0__:*", "SUBSCRIBE __subkeyevent@0__:hset")
	c.expect(confirmation("psubscribe", "__subkeyspace@0__:*", 1), confirmation("subscribe", "__subkeyevent@0__:hset", 2))
	subscriber := second.subscriber("psubscribe __subkeyspace@0__:*")
	require.NotNil(t, subscriber)
	require.Same(t, subscriber, second.subscriber("subscribe __subkeyevent@0__:hset"))
	c.expect(subscriber.push("pmessage", "__subkeyspace@0__:*", "__subkeyspace@0__:a", "hset|1:f"))
}

// A write that follows the reply must cause an invalidation, whichever master executes it.
//
// Rule: P-73.
func TestBroadcastTrackingIsConfirmedByEveryMaster(t *testing.T) {
	const tracking = "CLIENT TRACKING ON BCAST"
	h, first, second := startCluster(t)
	second.intercept(tracking)
	c := h.connect().useRESP3().send(tracking, "GET a")
	pending := second.expect(tracking)
	require.Equal(t, 1, first.count(tracking))
	c.expectNothing()
	pending.proceed()
	second.expect("GET a").reply(null)
	c.expect(ok, null)
}

// Rule: P-73.
func TestReplyThatAskingLeftUntrackedIsInvalidated(t *testing.T) {
	h, first, second := startCluster(t)
	first.scripted["CLIENT CACHING"], second.scripted["CLIENT CACHING"] = ok, ok
	c := h.connect().useRESP3().send("CLIENT TRACKING ON OPTIN", "CLIENT CACHING YES", "GET a")
	second.expect("GET a").reply("-ASK " + slotOfA + " " + first.addr + "\r\n")
	first.expect("GET a").reply(bulk("1"))
	c.expect(ok, ok, bulk("1"))
	c.expectContains("invalidate")
}

// Rule: P-49.
func TestScanNoticesARestartBeforeTheTopology(t *testing.T) {
	for _, info := range []string{bulk("# Server\r\nrun_id:second\r\n"), noPerm} {
		each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
			h.routeWith(func(n *engine.Node) { n.Incarnation = s.addr }, s)
			sc := &scan{h.connect(), "SCAN", "0"}
			require.False(t, sc.step(s, "0", "77"))
			s.disconnect() // the process is still the same
			require.False(t, sc.step(s, "77", "12"))
			s.scripted["INFO"] = info
			s.disconnect()
			require.False(t, sc.step(s, "12", "0"))
			require.False(t, sc.step(s, "0", "5"))
			require.True(t, sc.step(s, "5", "0"))
		})
	}
}
