package proxy

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// recentWrites create a key. Each server knows some of them.
var recentWrites = []string{
	"COPY {b}source $key",                // Redis 6.2
	"HSETEX $key FIELDS 1 field first",   // Redis 8.0, Valkey 9.0
	"MSETEX 1 $key first",                // Redis 8.4, Valkey 9.1
	"ZRANGESTORE $key {b}sorted 0 -1",    // Redis 6.2
	"BITOP DIFF $key {b}bits {b}nothing", // Redis 8.2
}

// recentReads are new commands, and older ones with new arguments.
var recentReads = []string{
	"HRANDFIELD {b}source",             // Redis 6.2
	"EXPIRETIME {b}source",             // Redis 7.0
	"ZINTERCARD 1 {b}sorted",           // Redis 7.0
	"ZRANK {b}sorted member WITHSCORE", // Redis 7.2
	"HTTL {b}source FIELDS 1 field",    // Redis 7.4, Valkey 9.0
	"DIGEST {b}bits",                   // Redis 8.4
}

// The proxy orders, classifies and queues every command that the server has, however recent.
//
// Rule: P-47.
func TestRecentCommands(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, func(t *testing.T, d *deployment) {
		c := d.connect(t)
		require.Equal(t, "1, 1, OK", c.pipeline("HSET {b}source field first", "ZADD {b}sorted 1 member", "SET {b}bits x"))
		runCases(
			faultCase{"order", recentWritesKeepTheirOrder},
			faultCase{"MULTI", recentCommandsInTransactions},
			faultCase{"reads", recentReadsAreReads},
		)(t, d)
		c.expectError("ERR unknown command", "UNKNOWN {a}k")
	})
}

// supported returns the commands that the server accepts, and its replies.
func supported(t *testing.T, d *deployment, commands []string) map[string]string {
	server, replies := dialWire(t, d.master().Addr()), map[string]string{}
	for _, command := range commands {
		server.do("DEL {b}probe")
		if got := server.do(strings.Replace(command, "$key", "{b}probe", 1)); !strings.HasPrefix(got, "-") {
			replies[command] = got
		}
	}
	require.NotEmpty(t, replies)
	return replies
}

func recentWritesKeepTheirOrder(t *testing.T, d *deployment) {
	for command, want := range supported(t, d, recentWrites) {
		for i := range 30 {
			c, key := d.connect(t), "{b}ordered"+strconv.Itoa(i)
			got := c.pipeline("DEL "+key, strings.Replace(command, "$key", key, 1), "EXPIRE "+key+" 1000", "PERSIST "+key, "DEL "+key)
			require.Equal(t, "0, "+want+", 1, 1, 1", got, command)
		}
	}
}

func recentCommandsInTransactions(t *testing.T, d *deployment) {
	c := d.connect(t)
	for command, want := range supported(t, d, recentReads) {
		require.Equal(t, "OK, QUEUED, ["+want+"]", c.pipeline("MULTI", command, "EXEC"), command)
		require.Equal(t, "OK, QUEUED, ["+want+"]", c.stepwise("MULTI", command, "EXEC"), command)
	}
}

// A read passes the read-only endpoint. In cluster mode, which has none, it passes a paused write.
func recentReadsAreReads(t *testing.T, d *deployment) {
	reads, c := supported(t, d, recentReads), d.connect(t)
	if d.cluster {
		onServer(t, d.master(), "CLIENT PAUSE 600000 WRITE")
		defer onServer(t, d.master(), "CLIENT UNPAUSE")
		d.connect(t).send("SET {b}paused v")
		d.awaitBlocked(t, "default", 1)
	} else {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(d.bed.Port()))
		d.withProxy(t, "--read-only-listen", addr)
		c = dialWire(t, addr)
		c.expectError("READONLY", "SET {b}k v")
	}
	for command, want := range reads {
		c.expect(want, command)
	}
}

// Rule: P-44, P-47, P-49, P-123.
func TestCommandsOfCurrentServersSurviveASwitchover(t *testing.T) {
	t.Parallel()
	release := fixture.Programs.Release
	t.Run(release.String(), func(t *testing.T) {
		if !release.Is("redis-8.12") && !release.Is("valkey-9.2") {
			tier.NotApplicable(t, "these commands need Redis 8.12 or Valkey 9.2")
		}
		useCurrentCommandsAcrossASwitchover(t, release.Is("redis"))
	})
}

func useCurrentCommandsAcrossASwitchover(t *testing.T, isRedis bool) {
	inBothModes(t, [3]int{1}, func(t *testing.T, d *deployment) {
		c := d.connect(t)
		if isRedis {
			c.expect("OK", "HIMPORT PREPARE fields f")
			list, sorted := d.connect(t), d.connect(t)
			list.send("BLMOVEM {b}list {b}to LEFT LEFT 600 EXACTLY 2 BULK")
			sorted.send("BZMOVE {b}sorted {b}ranks MIN 0 COUNT 2")
			d.awaitBlocked(t, "default", 2)
			d.switchover(t)
			require.Equal(t, "2, 1", c.stepwise("RPUSH {b}list x y", "ZADD {b}sorted 1 m"))
			list.expectNext("[x y]")
			sorted.expectNext("[[m 1]]")
			for _, key := range []string{"a", "b", "c"} { // one on each shard
				require.Equal(t, "OK, v, 1", c.stepwise("HIMPORT SET "+key+" fields v", "HGET "+key+" f", "BLESS SET "+key+" NO-EVICT"))
			}
			require.ElementsMatch(t, []string{"a", "b", "c"}, scanWith(t, c, "BLESS SCAN $cursor NO-EVICT"))
		} else {
			require.NotContains(t, c.do("PHSET {b}paths p FIELDS 1 f v"), "ERR")
			d.switchover(t)
			require.Equal(t, []string{"f", "v"}, scanWith(t, c, "PHSCAN {b}paths p $cursor"))
			require.Equal(t, []string{"p"}, scanWith(t, c, "PHPATHSCAN {b}paths $cursor"))
		}
	})
}

// scanWith returns the elements of a whole scan.
func scanWith(t *testing.T, c *wireClient, command string) (elements []string) {
	for cursor := "0"; ; {
		c.send(strings.Replace(command, "$cursor", cursor, 1))
		v, err := c.readValue()
		require.NoError(t, err)
		require.Len(t, v.Elems, 2, v.Str)
		elements = append(elements, testbed.Texts(v.Elems[1])...)
		if cursor = v.Elems[0].Str; cursor == "0" {
			return elements
		}
	}
}
