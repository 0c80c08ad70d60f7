package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// With one thread, all clients of a user share server connections. None of them can delay or
// disconnect the others more than it could on a server.
//
// Rule: P-42, P-79, P-90, P-92.
func TestOneClientDoesNotHarmOthers(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, runCases(
		faultCase{"write then read", pipelineWrittenBeforeReading},
		faultCase{"write then read, mixed", mixedPipelineWrittenBeforeReading},
		faultCase{"slow reader", slowReader},
		faultCase{"slow subscriber", slowSubscriber},
		faultCase{"huge value", hugeValue},
		faultCase{"proto-max-bulk-len", oversizedRequest("proto-max-bulk-len")},
		faultCase{"client-query-buffer-limit", oversizedRequest("client-query-buffer-limit")},
		faultCase{"client-output-buffer-limit", oversizedReply},
		faultCase{"malformed requests", malformedRequests},
		faultCase{"connection modes", connectionModes},
		faultCase{"CLIENT PAUSE WRITE", pausedWrites},
		faultCase{"pipeline across a pause", pipelineAcrossPause},
		faultCase{"SCRIPT KILL", killScript},
	))
}

// Blocking libraries such as redis-py send a whole pipeline before they read. Both directions here
// exceed the kernel's buffers and the backlog at which the proxy pauses a client.
func pipelineWrittenBeforeReading(t *testing.T, d *deployment) {
	const rounds, reads = 100, 999
	c, key, value := d.connect(t).shrinkBuffers(), "{b}"+strings.Repeat("k", 250), strings.Repeat("v", 300)
	c.expect("OK", "SET", key, value)
	round := append(bytes.Repeat(encodeCommand("GET", key), reads), encodeCommand("INCR {c}rounds")...)
	for range rounds {
		require.NoError(t, c.write(round))
	}
	for i := range rounds {
		for range reads {
			if got := c.read(); got != value {
				require.Equal(t, value, got)
			}
		}
		c.expectNext(strconv.Itoa(i + 1))
	}
}

// These commands make the proxy wait for earlier replies, change connections, or stream a request.
func mixedPipelineWrittenBeforeReading(t *testing.T, d *deployment) {
	const rounds = 5
	c, value := d.connect(t).shrinkBuffers(), strings.Repeat("v", 2<<20)
	for range rounds {
		c.send("SET {b}mixed", value)
		c.sendAll("GET {b}mixed", "SELECT 0", "RPUSH {a}mixed v", "BLPOP {a}mixed 0", "WATCH {b}mixed", "MULTI", "GETDEL {b}mixed", "EXEC")
	}
	for range rounds {
		c.expectNext("OK")
		require.True(t, c.read() == value)
		c.expectNext("OK", "1", "[{a}mixed v]", "OK", "OK", "QUEUED")
		require.True(t, c.read() == "["+value+"]")
	}
}

// When a pause ends, Valkey 9.1 leaves a partly read command alone until more input arrives.
func pipelineAcrossPause(t *testing.T, d *deployment) {
	const writes = 30
	for _, dedicated := range []bool{false, true} {
		c := d.connect(t)
		if c.expect("OK", "SET {b}paused v"); dedicated {
			c.do("WAIT 0 0")
		}
		onServer(t, d.master(), "CLIENT PAUSE 400 WRITE")
		require.NoError(t, c.write(bytes.Repeat(encodeCommand("SET {b}paused", strings.Repeat("v", 1900)), writes)))
		c.expectNext(slices.Repeat([]string{"OK"}, writes)...)
	}
}

func slowReader(t *testing.T, d *deployment) {
	const requests = 200
	progresses := startBystander(t, d)
	c, value := d.connect(t).shrinkBuffers(), strings.Repeat("v", 200_000)
	onServer(t, d.master(), "SET {b}large", value)
	require.NoError(t, c.write(bytes.Repeat(encodeCommand("GET {b}large"), requests)))
	require.True(t, c.read() == value)
	for range 10 {
		progresses()
	}
	for range requests - 1 {
		require.True(t, c.read() == value)
	}
}

// A subscriber that does not read is closed, as on a server, and does not silently miss messages.
func slowSubscriber(t *testing.T, d *deployment) {
	d.configure(t, "client-output-buffer-limit", "pubsub 1mb 0 0")
	progresses := startBystander(t, d)
	slow, fast, publisher, message := d.connect(t).shrinkBuffers(), d.connect(t), d.connect(t), strings.Repeat("m", 10_000)
	slow.do("SUBSCRIBE feed")
	fast.do("SUBSCRIBE feed")
	for sent, receivers := 0, "2"; receivers == "2"; sent += len(message) {
		require.Less(t, sent, 1<<27, "the slow subscriber is never closed")
		receivers = publisher.do("PUBLISH feed", message)
		require.True(t, fast.read() == "[message feed "+message+"]")
	}
	progresses()
	slow.expectClosed()
}

func hugeValue(t *testing.T, d *deployment) {
	progresses := startBystander(t, d)
	c, value := d.connect(t).shrinkBuffers(), strings.Repeat("0123456789", 2<<20)
	request := encodeCommand("SET {b}huge", value)
	require.NoError(t, c.write(request[:len(request)/2]))
	progresses()
	require.NoError(t, c.write(request[len(request)/2:]))
	c.expectNext("OK")
	c.sendAll("GET {b}huge", "DEL {b}huge")
	progresses()
	require.True(t, c.read() == value)
	c.expectNext("1")
}

// The server closes a connection on which a request exceeds the setting.
func oversizedRequest(setting string) func(*testing.T, *deployment) {
	return func(t *testing.T, d *deployment) {
		d.configure(t, setting, "1mb")
		progresses := startBystander(t, d)
		for _, command := range []string{"SET {b}oversized", "ECHO", "SISMEMBER {b}oversized"} {
			require.Regexp(t, `^(-ERR |\(closed\))`, d.connect(t).try(command, strings.Repeat("v", 2<<20)), command)
			progresses()
		}
		d.connect(t).expect("0", "EXISTS {b}oversized")
	}
}

func oversizedReply(t *testing.T, d *deployment) {
	// Small elements, because Valkey does not count large values against the limit.
	onServer(t, d.master(), "RPUSH {b}oversized-reply", slices.Repeat([]string{strings.Repeat("v", 1000)}, 2000)...)
	d.configure(t, "client-output-buffer-limit", "normal 1mb 0 0")
	progresses := startBystander(t, d)
	for range 5 {
		require.Regexp(t, `^(-ERR |\(closed\))`, d.connect(t).try("LRANGE {b}oversized-reply 0 -1"))
		progresses()
	}
}

// Servers differ in which of these they accept. The sender gets a reply or a protocol error.
func malformedRequests(t *testing.T, d *deployment) {
	progresses := startBystander(t, d)
	for _, request := range []string{
		"*3\r\n$3\r\nSET\r\n$4\r\n{b}m\r\n$1\r\nvXX",
		"*3\r\n$3\r\nSET\n\r$4\r\n{b}m\r\n$1\r\nv\r\n",
		"*3\rX$3\r\nSET\r\n$4\r\n{b}m\r\n$1\r\nv\r\n",
		"*3\r\n$3\rXSET\r\n$4\r\n{b}m\r\n$1\r\nv\r\n",
		"*3\r\n$3\r\nSET\r\n$4\r\n{b}m\r\n$-1\r\n",
		"*3\r\n$3\r\nSET\r\n$4\r\n{b}m\r\n:1\r\n",
		"*0\r\n*-1\r\n\r\nSET {b}m v\n",
		"SET {b}m \"v\r\n",
	} {
		// The other client's write follows on the same server connection.
		c, other := d.connect(t), d.connect(t)
		require.Equal(t, "OK, OK", c.do("SET {b}m v")+", "+other.do("SET {b}m v"))
		require.NoError(t, c.write([]byte(request)))
		other.expect("OK", "SET {b}m v")
		require.Regexp(t, "^(OK$|-ERR Protocol error)", c.read(), "%q", request)
		progresses()
	}
}

func connectionModes(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	other := d.login(t, user)
	modes := []string{"SCRIPT DEBUG YES", "SCRIPT DEBUG SYNC", "CLIENT TRACKING ON", "CLIENT NO-EVICT ON", "CLIENT NO-TOUCH ON", "READONLY", "MONITOR"}
	for _, mode := range modes {
		c := d.login(t, user)
		require.Regexp(t, "^(OK$|-ERR )", c.do(mode), mode)
		other.expect("1", "EVAL return(1) 1 {b}k")
		c.conn.Close()
		for _, r := range d.masters() {
			awaitConnections(t, r, 0, func(c map[string]string) bool { return c["user"] == user && c["flags"] != "N" })
		}
		require.Equal(t, "OK, OK, QUEUED, [1]", other.stepwise("WATCH {b}k", "MULTI", "EVAL return(1) 1 {b}k", "EXEC"), mode)
	}
}

func pausedWrites(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	reader, admin := d.login(t, user), dialWire(t, d.master().Addr())
	paused := map[*wireClient]string{d.login(t, user): "SET {b}paused new", d.login(t, user): "EVAL return'OK' 1 {b}paused"}
	reader.expect("OK", "SET {b}paused old")
	if !d.cluster {
		admin = d.login(t, user) // CLIENT UNPAUSE must also get past the paused writes
	}
	admin.expect("OK", "CLIENT PAUSE 600000 WRITE")
	defer onServer(t, d.master(), "CLIENT UNPAUSE")
	for c, command := range paused {
		c.send(command)
	}
	fixture.Until(t, replyPatience, func() error {
		for _, c := range parseClientList(onServer(t, d.master(), "CLIENT LIST")) {
			if c["user"] == user && strings.Contains(c["flags"], "b") {
				return nil
			}
		}
		return errors.New("no write has reached the server")
	})
	reader.expect("old", "GET {b}paused")
	require.Equal(t, "OK, QUEUED, [old]", reader.pipeline("MULTI", "GET {b}paused", "EXEC"))
	d.login(t, user).expect("PONG", "PING")
	admin.expect("OK", "CLIENT UNPAUSE")
	for c := range paused {
		c.expectNext("OK")
	}
}

func killScript(t *testing.T, d *deployment) {
	d.configure(t, "lua-time-limit", "20")
	shard := len(d.shards) - 1 // not the one that gets commands without keys
	master, key := d.shards[shard][0], shardTags[shard]
	kills := map[string][]string{"SCRIPT KILL": {"EVAL", "while true do end", "1", key}}
	if !d.before(7, 0) {
		onServer(t, master, "FUNCTION LOAD", "#!lua name=spin\nredis.register_function('spin', function() while true do end end)")
		kills["FUNCTION KILL"] = []string{"FCALL", "spin", "1", key}
	}
	for kill, spin := range kills {
		d := d.withProxy(t, "--threads", "1") // has no connection for reads yet
		operator, worker := d.addUser(t, ""), d.login(t, d.addUser(t, ""))
		runner, other, server := d.connect(t), d.connect(t), dialWire(t, master.Addr())
		defer server.do(kill) // after a failure, so that the cleanup can reach the server
		runner.send(spin[0], spin[1:]...)
		fixture.Until(t, replyPatience, func() error {
			if got := server.do("PING"); !strings.HasPrefix(got, "-BUSY") {
				return fmt.Errorf("PING returns %s", got)
			}
			return nil
		})
		other.expectError("BUSY", "GET", key)
		// This needs a new server connection, which the busy server does not let the proxy verify.
		worker.expectError("BUSY", "BLPOP", key, "0")
		// The proxy has no connection yet for the operator's user.
		d.login(t, operator).expect("OK", kill)
		require.Contains(t, runner.read(), "killed")
		other.eventually("OK", "SET", key, "v")
	}
}
