package proxy

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// waysToWrite cover each kind of server connection that can carry a client's write.
var waysToWrite = []struct {
	name, rules string
	write       func(c *wireClient, d *deployment)
}{
	{"SET", "", func(c *wireClient, _ *deployment) { c.expect("OK", "SET {b}k v") }},
	{"user without channels", "resetchannels -@dangerous", func(c *wireClient, _ *deployment) { c.expect("OK", "SET {b}k v") }},
	{"large SET", "", func(c *wireClient, _ *deployment) { c.expect("OK", "SET {b}k", strings.Repeat("v", 100<<10)) }},
	{"script", "", func(c *wireClient, _ *deployment) {
		c.expect("OK", "EVAL", "return redis.call('SET', KEYS[1], 'v')", "1", "{b}k")
	}},
	{"BLPOP", "", func(c *wireClient, d *deployment) {
		onServer(c.t, d.master(), "RPUSH {b}jobs job")
		c.expect("[{b}jobs job]", "BLPOP {b}jobs 0")
	}},
	{"pipelined EXEC", "", func(c *wireClient, _ *deployment) {
		require.Equal(c.t, "OK, QUEUED, [OK]", c.pipeline("MULTI", "SET {b}k v", "EXEC"))
	}},
	{"WATCH and EXEC", "", func(c *wireClient, _ *deployment) {
		require.Equal(c.t, "OK, OK, QUEUED, [OK]", c.stepwise("WATCH {b}k", "MULTI", "SET {b}k v", "EXEC"))
	}},
	{"SET and another login", "", func(c *wireClient, _ *deployment) {
		c.expect("OK", "SET {b}k v")
		c.expect("OK", "AUTH default any")
	}},
}

// confirmation is WAIT or WAITAOF for one replica.
type confirmation struct{ command, yes, no string }

func confirmations(d *deployment) []confirmation {
	all := []confirmation{{"WAIT 1", "1", "0"}}
	if !d.before(7, 2) {
		all = append(all, confirmation{"WAITAOF 0 1", `\[[01] 1\]`, `\[[01] 0\]`})
	}
	return all
}

func (w confirmation) confirms(c *wireClient) {
	c.t.Helper()
	require.Regexp(c.t, "^"+w.yes+"$", c.do(w.command, "0"), w.command)
}

// denies accepts an error too: the proxy may have lost the connection that carried the write.
func (w confirmation) denies(c *wireClient, timeout string) {
	c.t.Helper()
	require.Regexp(c.t, "^("+w.no+"|-ERR gosentinel: cannot confirm .*)$", c.do(w.command, timeout), w.command)
}

// appendOnly lets WAITAOF succeed.
var appendOnly = []string{"appendonly yes", "appendfsync always"}

func pauseProcess(t *testing.T, r *testbed.Redis) (resume func()) {
	r.Signal(syscall.SIGSTOP)
	resume = func() { r.Signal(syscall.SIGCONT) }
	t.Cleanup(resume)
	return resume
}

// WAIT and WAITAOF confirm a client's writes exactly if a replica has them.
//
// Rule: P-52.
func TestWaitConfirmsOnlyReplicatedWrites(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{1, 1, 0}, func(t *testing.T, d *deployment) {
		d.replicate(t)
		for _, w := range confirmations(d) {
			t.Run(w.command, func(t *testing.T) { waitCoversEveryWayToWrite(t, d, w) })
		}
		t.Run("does not delay other clients", func(t *testing.T) { waitDelaysNoOtherClient(t, d) })
		if d.cluster {
			t.Run("several shards", func(t *testing.T) { waitCoversEveryShard(t, d) })
		}
	}, appendOnly...)
}

// A replica reports an fsync only once a second, so all clients share one pause.
func waitCoversEveryWayToWrite(t *testing.T, d *deployment, w confirmation) {
	var users []string
	for _, way := range waysToWrite {
		users = append(users, d.addUser(t, way.rules))
	}
	resume := pauseProcess(t, d.shards[0][1])
	var clients []*wireClient
	for i, way := range waysToWrite {
		t.Log(way.name)
		user := users[i]
		alone, contended := d.login(t, user), d.login(t, user)
		way.write(alone, d)
		require.Regexp(t, "^"+w.no+"$", alone.do(w.command, "10"))
		way.write(contended, d)
		// Another client competes for the connection that carried the write.
		d.login(t, user).send("BLPOP {b}nothing 0")
		d.awaitBlocked(t, user, 1)
		w.denies(contended, "10")
		clients = append(clients, alone, contended)
	}
	resume()
	for _, c := range clients {
		w.confirms(c)
	}
}

func waitDelaysNoOtherClient(t *testing.T, d *deployment) {
	resume := pauseProcess(t, d.shards[0][1])
	c := d.connect(t)
	c.sendAll("SET {b}k v", "WAIT 1 0", "GET {b}k")
	c.expectNext("OK")
	d.awaitBlocked(t, "default", 1)
	startBystander(t, d)
	resume()
	c.expectNext("1", "v")
}

func waitCoversEveryShard(t *testing.T, d *deployment) {
	for _, w := range confirmations(d) {
		for lagging := range 2 {
			behind, ahead := "SET "+shardTags[lagging]+"k v", "SET "+shardTags[1-lagging]+"k v"
			resume := pauseProcess(t, d.shards[lagging][1])
			c := d.connect(t)
			c.expect("OK", ahead)
			w.confirms(c)
			for _, writes := range [][]string{{behind}, {behind, ahead}, {ahead, behind}} {
				c = d.connect(t)
				c.pipeline(writes...)
				w.denies(c, "20")
			}
			resume()
			w.confirms(c)
		}
		c := d.connect(t)
		c.pipeline("SET {a}k v", "SET {b}k v") // the third shard has no replica
		w.denies(c, "20")
	}
}

// The new master's replicas do not count for a write that was lost with the former master.
//
// Rule: P-46, P-52.
func TestWaitAfterCrash(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{2, 0, 0}, func(t *testing.T, d *deployment) {
		d.replicate(t)
		onServer(t, d.master(), "ACL SETUSER default -psync -sync")
		onServer(t, d.master(), "CLIENT KILL TYPE replica")
		var lost, lostThenWritten []*wireClient
		for range confirmations(d) {
			lost, lostThenWritten = append(lost, d.connect(t)), append(lostThenWritten, d.connect(t))
		}
		for _, c := range slices.Concat(lost, lostThenWritten) {
			c.expect("OK", "SET {b}lost v")
		}
		d.master().Kill()
		if d.cluster {
			onServer(t, d.shards[0][1], "CLUSTER FAILOVER TAKEOVER")
		} else {
			fixture.Until(t, patience, func() error {
				_, err := d.sentinel.Do("SENTINEL", "FAILOVER", "mm")
				return err
			})
		}
		for i, w := range confirmations(d) {
			c := d.connect(t)
			require.Equal(t, "OK, nil", c.stepwise("SET {b}k v", "GET {b}lost"))
			w.confirms(c)

			w.denies(lost[i], "500")
			lostThenWritten[i].expect("OK", "SET {b}k v")
			w.denies(lostThenWritten[i], "500")
			lost[i].expect("OK", "SET {b}k v")
			w.confirms(lost[i])
		}
	}, appendOnly...)
}
