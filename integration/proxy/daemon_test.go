package proxy

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var served = regexp.MustCompile(`Proxy app: process (\d+) serves `)

// childOf is the process that serves the address of a Sentinel, or 0.
func childOf(s *testbed.Sentinel) int {
	pid := 0
	for _, m := range served.FindAllStringSubmatch(s.Tail(1<<20), -1) {
		pid, _ = strconv.Atoi(m[1])
	}
	return pid
}

// A Sentinel runs a proxy from lines that Redis Sentinel has left unchanged, and clients write through
// it. If the proxy process is killed, a new one takes over, and no client that connects meanwhile is
// refused. If the Sentinel is killed, the proxy exits.
//
// Rule: P-1, P-2, P-3.
func TestAddressOfASentinel(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	l := prepare(t)
	d := &door{l.sentinel.Process, "127.0.0.1:" + strconv.Itoa(l.bed.Port())}
	lines := "#gosentinel proxy app listen " + d.addr + "\n#gosentinel proxy app master mm\n#gosentinel proxy app hold " + longest + "\n"
	file, err := l.sentinel.File()
	require.NoError(t, err)
	l.sentinel.Pass = "hush"
	require.NoError(t, os.WriteFile(l.sentinel.Conf, []byte(lines+file+"requirepass hush\n"), 0o600))
	l.sentinel.Kind = testbed.Original
	l.up(t)
	require.True(t, l.sentinel.Stop(patience))
	written, err := l.sentinel.File()
	require.NoError(t, err)
	require.Contains(t, written, "sentinel myid", "it has not written its file")
	require.True(t, strings.HasPrefix(written, lines), written)

	l.sentinel.Kind = testbed.Ours
	require.NoError(t, l.sentinel.Up())
	fixture.Until(t, patience, func() error { return connects(d) })
	c := d.client(t)
	require.Equal(t, "OK", text(t, c, "SET", "key", "1"))

	first := childOf(l.sentinel)
	require.NotZero(t, first)
	require.NoError(t, syscall.Kill(first, syscall.SIGKILL))
	_, err = c.Receive()
	require.Error(t, err, "the connection was that of the process")
	fixture.Until(t, patience, func() error {
		c = d.client(t) // it fails the test if it is refused
		_, err := c.Do("SET", "key", "2")
		return err
	})
	require.Equal(t, "2", text(t, c, "GET", "key"))
	second := childOf(l.sentinel)
	require.NotEqual(t, first, second)

	l.sentinel.Kill()
	_, err = c.Receive()
	require.Error(t, err)
	fixture.Until(t, patience, func() error {
		if err := connects(d); !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Errorf("the address is still there: %v", err)
		}
		// A process that has exited but has not been reaped has no arguments.
		if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", second)); len(args) > 0 {
			return fmt.Errorf("process %d is still there", second)
		}
		return nil
	})
}

// connects returns nil if the address accepts a connection.
func connects(d *door) error {
	c, err := testbed.DialTimeout(d.addr, "", 10*time.Second)
	if err == nil {
		err = c.Close()
	}
	return err
}
