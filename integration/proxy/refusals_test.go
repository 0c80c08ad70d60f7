package proxy

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// whileFull runs test while the master of {b} accepts no further connection. The client's reads and
// writes already have a shared one.
func whileFull(t *testing.T, d *deployment, test func(c *wireClient)) (direct *wireClient) {
	c, direct := d.withProxy(t, "--threads", "1").connect(t), dialWire(t, d.master().Addr())
	require.Equal(t, "OK, 100", c.stepwise("SET {b}balance 100", "GET {b}balance"))
	limit := strings.Trim(strings.TrimPrefix(direct.do("CONFIG GET maxclients"), "[maxclients "), "]")
	direct.expect("OK", "CONFIG SET maxclients 1")
	defer direct.expect("OK", "CONFIG SET maxclients "+limit)
	test(c)
	return direct
}

// The clients pipeline as StackExchange.Redis and redis-py do, and so cannot act on a refusal.
//
// Rule: P-121.
func TestRefusedStateCommands(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, runCases(
		faultCase{"large transaction", func(t *testing.T, d *deployment) {
			var replies string
			direct := whileFull(t, d, func(c *wireClient) {
				replies = c.pipeline(slices.Concat([]string{"MULTI"}, slices.Repeat([]string{"RPUSH {b}orders order-00000000"}, 1000), []string{"EXEC"})...)
			})
			require.True(t, strings.HasPrefix(replies, "OK, "+strings.Repeat("QUEUED, ", 1000)), "%.200s", replies)
			direct.expect(map[bool]string{true: "1000", false: "0"}[strings.HasSuffix(replies, " 1000]")], "LLEN {b}orders")
		}},
		faultCase{"WATCH", func(t *testing.T, d *deployment) {
			whileFull(t, d, func(c *wireClient) {
				require.Equal(t, "OK, 100", c.pipeline("WATCH {b}balance", "GET {b}balance"))
				c.expect("20", "DECRBY {b}balance 80")
				require.Regexp(t, "^OK, QUEUED, -EXECABORT .*max number of clients", c.pipeline("MULTI", "DECRBY {b}balance 80", "EXEC"))
			}).expect("20", "GET {b}balance")
		}},
		faultCase{"SELECT", func(t *testing.T, d *deployment) {
			var client *wireClient
			direct := whileFull(t, d, func(c *wireClient) {
				client = c
				c.sendAll("SELECT 1", "SET {b}balance session")
				if d.cluster {
					require.Equal(t, "-ERR DB index is out of range", c.read())
					require.Equal(t, connectionClosed, c.readOrClosed())
					return
				}
				c.expectNext("OK", "-ERR max number of clients reached")
			})
			if !d.cluster {
				client.eventually("OK", "SET {b}balance session")
				require.Equal(t, "OK, session, OK", direct.stepwise("SELECT 1", "GET {b}balance", "SELECT 0"))
			}
			direct.expect("100", "GET {b}balance")
		}},
	))
}

// Valkey 9.2 runs the first withdrawal and not the second. Older servers discard both.
//
// Rule: P-122.
func TestConditionalExec(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{1}, func(t *testing.T, d *deployment) {
		withdrawal := []string{"MULTI", "DECRBY {b}balance 80", "EXEC IFEQ {b}balance 100"}
		withdrawTwice := func(c *wireClient, send func(...string) string) []string {
			c.expect("OK", "SET {b}balance 100")
			return []string{send(withdrawal...), send(withdrawal...), c.do("GET {b}balance")}
		}
		c, direct := d.connect(t), dialWire(t, d.master().Addr())
		if d.cluster {
			for _, send := range []func(...string) string{c.stepwise, c.pipeline} {
				require.Regexp(t, "^(OK, QUEUED, -EXECABORT [^|]*\\|){2}100$", strings.Join(withdrawTwice(c, send), "|"))
			}
			return
		}
		want := withdrawTwice(direct, direct.stepwise)
		require.Equal(t, want, withdrawTwice(c, c.stepwise))
		require.Equal(t, want, withdrawTwice(c, c.pipeline))
		require.Equal(t, want, withdrawTwice(c, func(commands ...string) string {
			queued := c.stepwise(commands[:2]...)
			d.switchover(t)
			return queued + ", " + c.do(commands[2])
		}))
	})
}
