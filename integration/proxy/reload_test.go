package proxy

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// SIGHUP opens and closes listeners and disturbs no client. Invalid settings change nothing.
//
// Rule: P-6, P-8.
func TestReload(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	l.up(t)
	first, second := address(l.bed), address(l.bed)
	file := filepath.Join(l.bed.Dir, "proxy.conf")
	write := func(lines ...string) {
		t.Helper()
		text := "master mm\nhold 60000\nsentinel " + l.sentinel.Addr() + "\n" + strings.Join(lines, "\n") + "\n"
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	write("listen " + first)
	p, err := l.bed.Program("proxy", l.bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)
	reach := func(addr string, open bool) {
		t.Helper()
		fixture.Until(t, patience, func() error {
			c, err := testbed.DialTimeout(addr, "", 10*time.Second)
			if err == nil {
				defer c.Close()
			}
			if open != (err == nil) {
				return net.ErrClosed
			}
			return nil
		})
	}
	reach(first, true)
	stays := (&door{p, first}).client(t)
	text(t, stays, "SET", "key", "value")

	write("listen "+second, "nonsense 1")
	p.Signal(syscall.SIGHUP)
	fixture.Until(t, patience, func() error {
		if !strings.Contains(p.Tail(10000), "configuration reload failed; keeping the current settings") {
			return os.ErrNotExist
		}
		return nil
	})
	reach(first, true)

	write("listen " + second)
	p.Signal(syscall.SIGHUP)
	reach(second, true)
	reach(first, false)
	require.Equal(t, "value", text(t, stays, "GET", "key"))
	require.Equal(t, "value", text(t, (&door{p, second}).client(t), "GET", "key"))
}

func address(bed *testbed.Bed) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port())) }
