package transfer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/reply"
)

// Rule: M-87.
func TestKeysOverwriteOnlyWithReplace(t *testing.T) {
	l := newGroup(t, 0)
	master := l.master()
	master.do("MSET", "cart:1", "new", "cart:later", "new")
	in := l.aof("MSET cart:1 old cart:2 old other old "+fillMarker+" 1", "EXPIRE cart:2 9000", "SET cart:gone 1 PXAT 1", "SELECT 2", "SET cart:1 two", "SELECT 40", "SET far 1")
	l.refuses("no unexpired key", matching("crat:*"), in)
	l.refuses("database 40", matching("*"), in)

	require.EqualValues(t, 1, l.restores(in.Path, Selection{Pattern: "cart:*", Database: 2}).Keys)
	require.ElementsMatch(t, []string{"cart:1", "cart:later"}, master.keys())
	r := l.restores(in.Path, matching("cart:*"))
	require.Equal(t, Restore{Master: "m", Keys: 1, KeptKeys: 2, ExpiredKeys: 1}, r)
	require.Contains(t, l.output(), "copies 1 key from the input to m, which keeps serving. It keeps 2 existing keys")
	require.Equal(t, "new", master.do("GET", "cart:1").Str)
	require.InDelta(t, 8900, master.do("TTL", "cart:2").Int, 100)

	r = l.restores(in.Path, Selection{Pattern: "*", Replace: true})
	require.Equal(t, Restore{Master: "m", Keys: 3, ReplacedKeys: 2, ExpiredKeys: 1}, r)
	require.Equal(t, "old", master.do("GET", "cart:1").Str)
	require.ElementsMatch(t, []string{"cart:1", "cart:2", "cart:later", "other"}, master.keys())
	require.Empty(t, l.takeCalls())
}

// Rule: M-87.
func TestKeysAreCountedAfterwards(t *testing.T) {
	l := newGroup(t, 0)
	in := l.aof("MSET kept 1 deleted 1", "SET brief 1 PX 3000") // from the load, so that it outlasts the copy
	l.at("copied", func() {
		l.master().do("DEL", "deleted")
		l.until(func() bool { return l.master().do("EXISTS", "brief").Int == 0 })
	})
	require.Equal(t, Restore{Master: "m", Keys: 1, ExpiredKeys: 1, RemovedKeys: 1}, l.restores(in.Path, matching("*")))
}

// Rule: M-87.
func TestKeyThatExpiresDuringThePromptIsCounted(t *testing.T) {
	l := newGroup(t, 0)
	const lifetime = 3 * time.Second // the load takes up to a second more, and the check follows it
	in := l.aof("SET kept 1", fmt.Sprint("SET brief 1 PX ", lifetime.Milliseconds()))
	l.at("This copies", func() { time.Sleep(lifetime) })
	require.Equal(t, Restore{Master: "m", Keys: 1, ExpiredKeys: 1}, l.restores(in.Path, matching("*")))
}

// Rule: M-87.
func TestKeysFitOnlyIfEnoughCanBeEvicted(t *testing.T) {
	l := newGroup(t, 0)
	master := l.master()
	fill := func(prefix, count string) {
		master.do("EVAL", "for i = 1, ARGV[2] do redis.call('SETRANGE', ARGV[1] .. i, 50000, 'x') if ARGV[1] == 'page' then redis.call('EXPIRE', 'page' .. i, 9000) end end", "0", prefix, count)
	}
	fill("order", "60")
	fill("page", "5")
	in := l.aof("SETRANGE a 1000000 x")
	limit := func(policy string) {
		master.do("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", fmt.Sprint(master.info().Number("used_memory")+400_000))
	}
	limit("volatile-lru")
	l.refuses("too little memory", matching("*"), in)
	master.do("CONFIG", "SET", "maxmemory", "0")
	fill("page", "80")
	limit("noeviction")
	l.refuses("too little memory", matching("*"), in)
	limit("volatile-lru")
	require.EqualValues(t, 1, l.restores(in.Path, matching("*")).Keys)
	require.Regexp(t, "(?s)it may evict keys.*has evicted", l.output())
	limit("noeviction")
	l.refuses("too little memory", matching("*"), l.aof("SETRANGE barely 300000 x"))
	l.at("This copies", func() { master.do("CONFIG", "SET", "maxmemory", "1") })
	_, err := l.restoreWith(t.Context(), matching("*"), l.aof("SET small 1"))
	require.ErrorContains(t, err, "has reached maxmemory")
	limit("allkeys-lru")
	l.refuses("too little memory", matching("*"), l.aof("SETRANGE b 50000000 x"))
}

// Rule: M-87.
func TestKeysNeedTheSameServingMaster(t *testing.T) {
	l := newGroup(t, 1)
	in := l.aof("SET a 1")
	l.script("SYNC", reply.Fields{"state": "blocked", "reason": "too few members"})
	l.refuses("synchronous mode is blocked", matching("*"), in)
	l.script("SYNC", reply.Fields{"state": "active", "replicas": "2"})
	l.refuses("1 replica connected and needs 2", matching("*"), in)
	l.script("SYNC", reply.Fields{"replicas": "1"})

	fails := func(reason, trigger string, fault func()) {
		l.master().do("DEL", "a")
		l.at(trigger, fault)
		_, err := l.restoreWith(t.Context(), matching("*"), in)
		require.ErrorContains(t, err, reason)
		require.ErrorContains(t, err, "incomplete")
		require.ErrorContains(t, err, "consumed meanwhile")
	}
	fails("a failover has begun", "copied", func() { l.script("MASTER", reply.Fields{"flags": "master,failover_in_progress"}) })
	fails("cannot write the key", "This copies", func() { l.master().do("ACL", "SETUSER", "default", "-restore") })
	l.master().do("ACL", "SETUSER", "default", "+restore")
	fails("no longer the master", "copied", func() { l.master().do("REPLICAOF", "127.0.0.1", "1") })
	l.refuses("is a replica at the moment", matching("*"), in)
}

// Rule: M-87.
func TestOnlyReplicasInSyncConfirm(t *testing.T) {
	s := &server{info: reply.Fields{
		"connected_slaves": "5",
		"slave0":           "port=1,state=online,offset=10,lag=0", "slave1": "port=2,state=online,offset=9,lag=1",
		"slave2": "port=3,state=online,offset=10,lag=60", "slave3": "port=4,state=send_bulk,offset=10,lag=0", "slave4": "port=0,state=online,offset=10,lag=0",
	}}
	inSync, confirmed := s.countReplicas(10)
	require.Equal(t, [2]int64{2, 1}, [2]int64{inSync, confirmed})
}

// Rule: M-87.
func TestLargeKeySuspendsFailoverOnlyWhileItLoads(t *testing.T) {
	l := newGroup(t, 0)
	master := l.master()
	in := l.aof("SETRANGE large 9000000 x", "SET small 1")
	restores := func(calls string) {
		t.Helper()
		master.do("FLUSHALL")
		require.EqualValues(t, 2, l.restores(in.Path, matching("*")).Keys)
		require.Regexp(t, `will serve no client for about .* the key "large"`, l.output())
		require.Equal(t, calls, l.takeCalls())
	}
	restores("MAINTENANCE ON, MAINTENANCE OFF")
	l.restores(in.Path, matching("*"))
	require.Empty(t, l.takeCalls(), "an existing key is not loaded")

	l.script("MAINTENANCE", reply.Fields{"maintenance": "yes", "remaining-ms": "3600000"})
	restores("")
	l.script("MAINTENANCE", nil)
	restores("")
	master.do("FLUSHALL")
	l.script("MASTER", reply.Fields{"down-after-milliseconds": "1"})
	l.refuses("could cause a failover.*raise down-after-milliseconds", matching("*"), in)

	master.do("CONFIG", "SET", "proto-max-bulk-len", "1mb", "rdbcompression", "no")
	source := l.start("source")
	source.do("SETRANGE", "large", "9000000", "x")
	l.refuses("raise proto-max-bulk-len", matching("*"), Input{Path: l.file("large.rdb", source.snapshot())})
}

// Rule: M-87.
func TestMasterThatDiesDuringALargeKeyIsReplaced(t *testing.T) {
	l := newGroup(t, 0)
	g, o := l.open(), &owner{server: &server{}}
	errDied := fmt.Errorf("connection reset")
	require.ErrorIs(t, g.withoutFailover(t.Context(), o, time.Second, func() error { return errDied }), errDied)
	require.Equal(t, "MAINTENANCE ON, MAINTENANCE OFF", l.takeCalls())

	ctx, interrupt := context.WithCancel(t.Context())
	require.NoError(t, g.withoutFailover(ctx, o, time.Second, func() error { interrupt(); return nil }))
	require.Equal(t, "MAINTENANCE ON", l.takeCalls(), "the master is still loading the key")

	l.script("MAINTENANCE", reply.Fields{"refuses": "yes", "maintenance": "no", "effective": "no"})
	err := g.withoutFailover(t.Context(), o, time.Minute, func() error { return errDied })
	require.ErrorContains(t, err, "could cause a failover")
	_, err = g.checkStall(t.Context(), &owner{server: &server{}, longestStall: time.Second, nodeTimeout: 2 * time.Second})
	require.ErrorContains(t, err, "raise cluster-node-timeout")
}
