package proxy

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// slotOfB is the slot of the hash tag {b}.
const slotOfB = 3300

// Redirections, Pub/Sub and client-side caching work across shards as they do on one server.
//
// Rule: P-44, P-72, P-73.
func TestClusterActsAsOneServer(t *testing.T) {
	t.Parallel()
	runCases(
		faultCase{"redirections", redirectionsAreFollowed},
		faultCase{"sharded channels", shardedChannels},
		faultCase{"keyspace notifications", notificationsFromAllShards},
		faultCase{"client-side caching", cachingAcrossShards},
		faultCase{"broadcast tracking", broadcastTrackingAcrossShards},
	)(t, deployCluster(t, [3]int{}))
}

// moveSlotOfB moves the slot between the first shard and the second.
func moveSlotOfB(t *testing.T, d *deployment, from, to int) {
	t.Helper()
	require.NoError(t, testbed.MoveSlot(slotOfB, d.shards[from][0], d.shards[to][0], d.masters()))
}

// With unknown-endpoint a redirection has no host. With hostname it has "?", until the node announces one.
func redirectionsAreFollowed(t *testing.T, d *deployment) {
	endpointTypes := []string{"ip", "unknown-endpoint", "hostname"}
	if d.before(7, 0) {
		endpointTypes = endpointTypes[:1]
	}
	source, target, slot := d.shards[0][0], d.shards[1][0], strconv.Itoa(slotOfB)
	for _, endpointType := range endpointTypes {
		t.Run(endpointType, func(t *testing.T) {
			if endpointType != "ip" {
				d.configure(t, "cluster-preferred-endpoint-type", endpointType)
			}
			c, key := d.connect(t), "{b}"+endpointType
			onServer(t, target, "CLUSTER SETSLOT", slot, "IMPORTING", onServer(t, source, "CLUSTER MYID"))
			onServer(t, source, "CLUSTER SETSLOT", slot, "MIGRATING", onServer(t, target, "CLUSTER MYID"))
			dialWire(t, source.Addr()).expectError("ASK ", "GET", key)
			require.Equal(t, "1, 2, 2", c.pipeline("INCR "+key, "INCR "+key, "GET "+key))
			c.expect("3", "EVAL", "return redis.call('INCR', KEYS[1])", "1", key)
			require.Equal(t, "OK, QUEUED, [4]", c.stepwise("MULTI", "INCR "+key, "EXEC"))
			moveSlotOfB(t, d, 0, 1)
			c.expect("5", "INCR", key)
			moveSlotOfB(t, d, 1, 0)
			c.expect("6", "INCR", key)
		})
	}
}

func shardedChannels(t *testing.T, d *deployment) {
	c, publisher := d.connect(t), d.connect(t)
	if d.before(7, 0) {
		c.expectError("ERR unknown command", "SSUBSCRIBE {b}")
		c.expect("PONG", "PING")
		return
	}
	c.send("SSUBSCRIBE", shardTags...)
	c.expectNext("[ssubscribe {b} 1]", "[ssubscribe {c} 2]", "[ssubscribe {a} 3]")
	delivered := func() {
		t.Helper()
		for _, channel := range shardTags {
			publisher.expect("1", "SPUBLISH", channel, "hello")
			c.expectNext("[smessage " + channel + " hello]")
		}
	}
	delivered()
	for from := range 2 {
		moveSlotOfB(t, d, from, 1-from)
		awaitSubscribers(t, d.shards[1-from][0], "SHARDNUMSUB", "{b}", 1)
		delivered()
	}
	publisher.expect("[{a} 1]", "PUBSUB SHARDNUMSUB {a}")
	c.expect("[sunsubscribe {a} 2]", "SUNSUBSCRIBE {a}")
	publisher.expect("0", "SPUBLISH {a} hello")
}

func notificationsFromAllShards(t *testing.T, d *deployment) {
	d.configure(t, "notify-keyspace-events", "KE$")
	events, keys, everything, writer := d.connect(t), d.connect(t), d.connect(t), d.connect(t)
	events.do("SUBSCRIBE __keyevent@0__:set")
	keys.do("PSUBSCRIBE __keyspace@0__:*")
	everything.do("PSUBSCRIBE *")
	// Every node gets a published message, and the subscriber must see it once.
	writer.expect("1", "PUBLISH news hello")
	everything.expectNext("[pmessage * news hello]")
	for _, key := range shardTags {
		writer.expect("OK", "SET", key, "v")
		events.expectNext("[message __keyevent@0__:set " + key + "]")
		keys.expectNext("[pmessage __keyspace@0__:* __keyspace@0__:" + key + " set]")
		everything.expectNext("[pmessage * __keyspace@0__:"+key+" set]", "[pmessage * __keyevent@0__:set "+key+"]")
	}
	for _, c := range []*wireClient{events, keys, everything} {
		c.expect("[pong ]", "PING")
	}
}

func cachingAcrossShards(t *testing.T, d *deployment) {
	d = d.withProxy(t, "--threads", "1") // knows the slots' current owners, so it sends no invalidation for an earlier move
	c, optIn, writer := d.connect(t), d.connect(t), d.connect(t)
	c.stepwise("HELLO 3", "CLIENT TRACKING ON")
	optIn.stepwise("HELLO 3", "CLIENT TRACKING ON OPTIN")
	for _, tag := range shardTags {
		key := tag + "cached"
		c.expect("nil", "GET", key)
		require.Equal(t, "nil, OK, nil", optIn.pipeline("GET "+tag+"uncached", "CLIENT CACHING YES", "GET "+key))
		writer.pipeline("SET "+tag+"uncached v", "SET "+key+" v")
		c.expectNext("[invalidate [" + key + "]]")
		optIn.expectNext("[invalidate [" + key + "]]")
	}
	// The key does not exist, so no node has a reason to report it when its slot moves.
	c.expect("nil", "GET {b}moving")
	moveSlotOfB(t, d, 0, 1)
	defer moveSlotOfB(t, d, 1, 0)
	writer.expect("OK", "SET {b}moving v")
	require.Contains(t, []string{"[invalidate nil]", "[invalidate [{b}moving]]"}, c.read())
}

func broadcastTrackingAcrossShards(t *testing.T, d *deployment) {
	c, writer := d.connect(t), d.connect(t)
	c.do("HELLO 3")
	c.expect("OK", "CLIENT TRACKING ON BCAST PREFIX shared:")
	for _, tag := range shardTags {
		awaitInvalidation(c, "shared:"+tag, func() { writer.expect("OK", "SET", "shared:"+tag, "v") })
	}
}
