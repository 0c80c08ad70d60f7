package synchronous

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// exchange is a connection on which a test can see whether a single byte of a reply has arrived.
type exchange struct {
	net.Conn
	t *testing.T
}

func (p *proxy) exchange(t *testing.T) exchange {
	t.Helper()
	c, err := net.DialTimeout("tcp", p.addr, patience)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return exchange{c, t}
}

// send pipelines commands, which are separated by "; ".
func (e exchange) send(commands string) exchange {
	e.t.Helper()
	var raw []byte
	for command := range strings.SplitSeq(commands, "; ") {
		raw = resp.AppendCommand(raw, strings.Split(command, " ")...)
	}
	_, err := e.Write(raw)
	require.NoError(e.t, err)
	return e
}

func (e exchange) expect(want string) exchange {
	e.t.Helper()
	e.SetReadDeadline(time.Now().Add(patience))
	got := make([]byte, len(want))
	_, err := io.ReadFull(e, got)
	require.True(e.t, string(got) == want, "got %.200q, want %.200q (%v)", got, want, err)
	return e
}

func (e exchange) expectNothing(what string) {
	e.t.Helper()
	e.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
	got := make([]byte, 100)
	n, err := e.Read(got)
	require.ErrorIs(e.t, err, os.ErrDeadlineExceeded, "%s: received %q", what, got[:n])
}

func (e exchange) expectClosed() {
	e.t.Helper()
	e.SetReadDeadline(time.Now().Add(patience))
	got, err := io.ReadAll(e)
	require.NotErrorIs(e.t, err, os.ErrDeadlineExceeded)
	require.Empty(e.t, string(got))
}

// Servers differ in when WAIT blocks and in how they report missing permissions.
//
// Rule: SY-3.
func TestGroupCommit(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g := pair(t, fixture.BedOf(t, server))
		p := g.proxy(t, "--threads", "3")
		t.Run("replies wait for a replica", func(t *testing.T) { repliesWait(t, g, p) })
		t.Run("only members confirm", func(t *testing.T) { onlyMembersConfirm(t, g, p) })
		t.Run("missing permissions", func(t *testing.T) { missingPermissions(t, g) })
	})
}

func repliesWait(t *testing.T, g *group, p *proxy) {
	master, large := g.Redis[0], strings.Repeat("x", 1<<20)
	largeReply := fmt.Sprintf("$%d\r\n%s\r\n", len(large), large)
	do(t, p, "MSET", "large", large, "consumed", large)
	cases := []struct {
		e               exchange
		commands, reply string
	}{
		{p.exchange(t), "SET plain 1", "+OK\r\n"},
		{p.exchange(t), "INCR pipeline; PING; GET pipeline; INCR pipeline", ":1\r\n+PONG\r\n$1\r\n1\r\n:2\r\n"},
		{p.exchange(t).send("MULTI; INCR queued").expect("+OK\r\n+QUEUED\r\n"), "EXEC", "*1\r\n:1\r\n"},
		{p.exchange(t).send("WATCH watched; MULTI; INCR watched").expect("+OK\r\n+OK\r\n+QUEUED\r\n"), "EXEC", "*1\r\n:1\r\n"},
		{p.exchange(t), "EVAL return(redis.call('incr',KEYS[1])) 1 script", ":1\r\n"},
		{p.exchange(t), "BRPOPLPUSH jobs popped 0", "$3\r\njob\r\n"},
		{p.exchange(t), "GET large", largeReply},
		{p.exchange(t), "GETSET consumed small", largeReply},
		{p.exchange(t), "GET unreplicated", "$1\r\n1\r\n"},
		{p.exchange(t).send("MULTI; GET unreplicated").expect("+OK\r\n+QUEUED\r\n"), "EXEC", "*1\r\n$1\r\n1\r\n"},
	}
	resume := pause(t, g.Redis[1])
	do(t, master, "SET", "unreplicated", "1")
	for _, c := range cases {
		c.e.send(c.commands)
	}
	do(t, master, "RPUSH", "jobs", "job")
	awaitKeys(t, master, "plain", "pipeline", "queued", "watched", "script", "popped")
	awaitBarriers(t, master)
	for _, c := range cases {
		c.e.expectNothing(c.commands)
	}
	require.Equal(t, "PONG", do(t, p, "PING").Str, "it shows no data")
	resume()
	for _, c := range cases {
		c.e.expect(c.reply)
	}
}

func onlyMembersConfirm(t *testing.T, g *group, p *proxy) {
	master := g.Redis[0]
	backup, err := g.bed.Redis("backup", testbed.RedisOptions{Master: master, Lines: []string{"replica-priority 0"}})
	require.NoError(t, err)
	awaitKeys(t, backup, "plain")
	p.awaitWritable(t)
	e := p.exchange(t)
	resume := pause(t, g.Redis[1])
	e.send("SET backed-up 1")
	awaitKeys(t, backup, "backed-up")
	direct, err := master.Dial()
	require.NoError(t, err)
	defer direct.Close()
	direct.Timeout = patience
	do(t, direct, "SET", "direct", "1")
	require.EqualValues(t, 1, do(t, direct, "WAIT", "1", "0").Int, "the backup satisfies WAIT")
	awaitBarriers(t, master)
	e.expectNothing("SET")
	resume()
	e.expect("+OK\r\n")
}

func missingPermissions(t *testing.T, g *group) {
	master := g.Redis[0]
	grant := func(rules ...string) {
		needed := []string{"ACL", "SETUSER", "proxy", "reset", "on", ">secret", "resetchannels", "+info", "+publish", "+wait", "&__gosentinel__:sync"}
		do(t, master, append(needed, rules...)...)
	}
	for _, c := range []struct{ rule, refused string }{
		{"-info", "INFO"}, {"-publish", "PUBLISH"}, {"resetchannels", "PUBLISH"}, {"-wait", "WAIT"}, {"<secret", "the login with WRONGPASS"},
	} {
		grant(c.rule)
		p := g.proxy(t, "--master-user", "proxy", "--master-pass", "secret")
		for _, command := range [][]string{{"SET", "denied", "1"}, {"GET", "plain"}} {
			_, err := p.Do(command...)
			require.ErrorContains(t, err, "NOPERM gosentinel: synchronous mode cannot confirm commands, because the master refused "+c.refused, c.rule)
		}
		require.Zero(t, do(t, master, "EXISTS", "denied").Int, c.rule)
		grant()
		p.awaitWritable(t)
		p.Kill()
	}
}

// Rule: SY-3.
func TestWithoutConfirmation(t *testing.T) {
	t.Parallel()
	g := pair(t, fixture.Bed(t))
	readOnly := g.address()
	master, p := g.Redis[0], g.proxy(t, "--hold", "1500", "--read-only-listen", readOnly)
	p.awaitWritable(t)
	write, busy, read, watcher := p.exchange(t), p.exchange(t), p.exchange(t), p.client(t)
	do(t, watcher, "WATCH", "refused")
	resume := pause(t, g.Redis[1])
	do(t, master, "SET", "unreplicated", "1")
	write.send("SET unknown 1")
	busy.send("SET unknown-too 1")
	read.send("GET unreplicated")
	awaitKeys(t, master, "unknown", "unknown-too")

	refused := func(reason string) {
		t.Helper()
		err := awaitError(t, watcher, reason, "GET", "refused")
		require.Regexp(t, "^NOREPLICAS ", err)
		_, err = watcher.Do("SET", "refused", "1")
		require.Regexp(t, "^NOREPLICAS .*; command not executed$", err)
		do(t, watcher, "MULTI")
		do(t, watcher, "SET", "refused", "1")
		_, err = watcher.Do("EXEC")
		require.Regexp(t, "^NOREPLICAS .*; command not executed$", err)
		require.Zero(t, do(t, master, "EXISTS", "refused").Int)
	}
	fixture.Logged(t, p.Process, "replication has stalled")
	refused("replication has stalled")
	// Those refusals took several hold times. Executed commands keep their replies, and a pipeline has no gap.
	busy.send("INCR behind")
	awaitBarriers(t, master)
	write.expectNothing("SET")
	read.expectNothing("GET")
	resume()
	write.expect("+OK\r\n")
	busy.expect("+OK\r\n:1\r\n")
	read.expect("$1\r\n1\r\n")
	g.Redis[1].Kill()
	p.exchange(t).send("GET probe") // it may be executed before the proxy notices
	awaitBarriers(t, master)
	refused("needs 1 member replica, and the master has 0")
	require.Equal(t, "1", do(t, &proxy{addr: readOnly}, "GET", "unknown").Str, "the read-only endpoint is not synchronous")

	require.NoError(t, g.Redis[1].Up())
	p.awaitWritable(t)
	require.EqualValues(t, 1, do(t, watcher, "INCR", "refused").Int, "the refused transactions have left no state")
}

// Rule: SY-3.
func TestProxySettings(t *testing.T) {
	t.Parallel()
	g := pair(t, fixture.Bed(t))
	master := g.Redis[0]

	t.Run("hold 0 leaves time for a barrier", func(t *testing.T) {
		p := g.proxy(t, "--hold", "0")
		p.awaitWritable(t)
		require.Equal(t, "1", do(t, g.Redis[1], "GET", "writable").Str)
	})
	t.Run("held replies count towards the memory limits", func(t *testing.T) {
		do(t, master, "SET", "medium", strings.Repeat("x", 32<<10))
		for _, limit := range []string{"client-buffer-limit", "total-buffer-limit"} {
			p := g.proxy(t, "--"+limit, "1mb")
			p.awaitWritable(t)
			e := p.exchange(t)
			resume := pause(t, g.Redis[1])
			do(t, master, "INCR", "unreplicated")
			e.send(strings.Repeat("GET medium; ", 100) + "PING").expectClosed()
			fixture.Logged(t, p.Process, "closing a client that exceeds "+limit)
			resume()
		}
	})
	t.Run("the barrier's connection closes", func(t *testing.T) {
		do(t, master, "ACL", "SETUSER", "killed", "on", ">secret", "&*", "+@all")
		p := g.proxy(t, "--master-user", "killed", "--master-pass", "secret")
		p.awaitWritable(t)
		e := p.exchange(t)
		resume := pause(t, g.Redis[1])
		e.send("SET interrupted 1")
		awaitKeys(t, master, "interrupted")
		require.Positive(t, do(t, master, "CLIENT", "KILL", "USER", "killed").Int)
		awaitBarriers(t, master)
		e.expectNothing("SET")
		resume()
		e.expect("+OK\r\n")
	})
	t.Run("a reload changes the login", func(t *testing.T) { reloadLogin(t, g) })
}

func reloadLogin(t *testing.T, g *group) {
	master, addr, file := g.Redis[0], g.address(), filepath.Join(g.bed.Dir, "proxy.conf")
	do(t, master, "ACL", "SETUSER", "weak", "on", ">first", "+info")
	do(t, master, "ACL", "SETUSER", "strong", "on", ">first", "&*", "+@all")
	configure := func(user, password string) {
		text := fmt.Sprintf("listen %s\nmaster mm\nsentinel %s\nmaster-user %s\nmaster-pass %s\n", addr, g.Sentinels[0].Addr(), user, password)
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	configure("weak", "first")
	process, err := g.bed.Program(g.proxyName(), g.bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)
	p := &proxy{process, addr}
	awaitError(t, p, "refused PUBLISH", "SET", "key", "1")
	configure("strong", "first")
	p.Signal(syscall.SIGHUP)
	p.awaitWritable(t)

	do(t, master, "ACL", "SETUSER", "strong", ">second", "<first")
	do(t, master, "CLIENT", "KILL", "USER", "strong")
	awaitError(t, p, "WRONGPASS", "GET", "key")
	configure("strong", "second")
	p.Signal(syscall.SIGHUP)
	p.awaitWritable(t)
}
