package proxy

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/wire/resp"
)

func TestSameAsTheServer(t *testing.T) {
	t.Parallel()
	runCases(
		faultCase{"CLIENT INFO flags", clientFlags},
		faultCase{"EXEC during a script", execDuringAScript},
		faultCase{"dead client behind BLPOP", deadClientBehindAPop},
	)(t, deployMaster(t, 0, "lua-time-limit 10"))
}

// Rule: P-61.
func clientFlags(t *testing.T, d *deployment) {
	for _, commands := range [][]string{
		{"PING"},
		{"CLIENT NO-EVICT on", "CLIENT NO-TOUCH on"},
		{"CLIENT NO-EVICT on", "CLIENT NO-TOUCH on", "CLIENT NO-EVICT off"},
		{"READONLY", "CLIENT NO-EVICT on", "CLIENT NO-TOUCH on", "CLIENT IMPORT-SOURCE on", "CLIENT TRACKING on BCAST", "WATCH w", "SET w 1"},
		{"READONLY", "READWRITE", "CLIENT TRACKING on BCAST", "CLIENT TRACKING off", "CLIENT TRACKING on PREFIX bcast", "CLIENT TRACKING on"},
		{"WATCH w"},
	} {
		flags := func(c *wireClient) string {
			c.stepwise(commands...)
			return parseClientList(c.do("CLIENT INFO"))[0]["flags"]
		}
		require.Equal(t, flags(dialWire(t, d.master().Addr())), flags(d.connect(t)), "%q", commands)
	}

	socket := filepath.Join(d.bed.Dir, "p.sock")
	onSocket := d.withProxy(t, "--listen", "unix:"+socket)
	conn := dialUnix(t, socket)
	_, err := conn.Write(resp.AppendCommand(nil, "CLIENT", "SETNAME", "local"))
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		return requireText(onSocket.connect(t).do("CLIENT LIST"), "name=local", " flags=U ")
	})
}

// Rule: P-44.
func execDuringAScript(t *testing.T, d *deployment) {
	play := func(addr string) (replies []string) {
		queuing, queued, late, script := dialWire(t, addr), dialWire(t, addr), dialWire(t, addr), dialWire(t, d.master().Addr())
		admin := dialWire(t, d.master().Addr())
		late.expect("PONG", "PING")
		queuing.expect("OK", "MULTI")
		queued.stepwise("MULTI", "INCR n")
		script.send("EVAL", "while true do end", "0")
		fixture.Until(t, patience, func() error { return requireText(admin.do("PING"), "-BUSY ") })
		replies = append(replies, queuing.stepwise("INCR n", "EXEC"), queued.do("EXEC"))
		replies = append(replies, late.do("MULTI"))
		late.do("INCR n") // the proxy may queue it without the server
		replies = append(replies, late.do("EXEC"))
		admin.expect("OK", "SCRIPT KILL")
		script.read()
		for _, c := range []*wireClient{queuing, queued, late} {
			c.eventually("nil", "GET n")
		}
		return replies
	}
	want := play(d.master().Addr())
	require.Contains(t, want[0], "EXECABORT Transaction discarded because of: BUSY")
	require.Equal(t, want, play(d.withProxy(t).addr))
}

// Rule: P-45.
func deadClientBehindAPop(t *testing.T, d *deployment) {
	user := d.addUser(t, "")
	for _, kilobytes := range []int{24, 16_000} {
		c, queue := d.login(t, user), "jobs"+strconv.Itoa(kilobytes)
		c.send("BLPOP", queue, "0")
		d.awaitBlocked(t, user, 1)
		write := encodeCommand("SET stale", strings.Repeat("x", 1000))
		require.NoError(t, c.write([]byte(strings.Repeat(string(write), kilobytes))))
		c.conn.Close()
		d.awaitBlocked(t, user, 0)
		require.Equal(t, "1, 1, 0", d.connect(t).stepwise("RPUSH "+queue+" job", "LLEN "+queue, "EXISTS stale"))
	}
}
