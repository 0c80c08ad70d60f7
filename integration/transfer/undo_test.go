package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

const fillScript = "for i = 1, 1000 do redis.call('SET', ARGV[1] .. i, i) end"

// undo runs the command that a restore has printed last.
func (g group) undo(output string) {
	_, command, found := strings.Cut(output, "To undo it: ")
	require.True(g.t, found, output)
	g.paste(command)
}

// Rule: M-42.
func TestHangupFinishesAndRepeatKeepsTheUndo(t *testing.T) {
	eachGroup(t, func(t *testing.T, g group) {
		send := func(signal syscall.Signal) fault {
			return fault{inject: func(_ *site.Host, command *exec.Cmd) { require.NoError(t, command.Process.Signal(signal)) }}
		}
		source := g.server("source")
		do(t, source, "EVAL", fillScript, "0", "first")
		first := do(t, source, "DEBUG", "DIGEST")
		g.interrupt(steps[1], send(syscall.SIGHUP), g.restoreOf(read(t, snapshotOf(t, source))))
		require.Equal(t, "master", g.Hosts[0].Info()["role"])
		g.AwaitHealthy()

		do(t, source, "EVAL", fillScript, "0", "second")
		second := g.restoreOf(read(t, snapshotOf(t, source)))
		g.interrupt(steps[1], send(syscall.SIGINT), second)
		g.undo(g.run(second...))
		require.Equal(t, first, g.Hosts[0].Admin("DEBUG", "DIGEST").Str)
	})
}

// Rule: M-42.
func TestUndoHasEveryAcknowledgedWrite(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		g.run("backup", site.Name, g.path("empty.rdb"))
		c, err := h.Dial(h.ServerAddr, "app", site.Patience)
		require.NoError(t, err)
		defer c.Close()
		// The restore closes this connection, so every acknowledged write precedes it.
		acknowledged := make(chan int, 1)
		go func() {
			for n := 0; ; n++ {
				_, err := c.Do("INCR", "writes")
				if err != nil {
					acknowledged <- n
					return
				}
			}
		}()
		// The snapshot takes longer than one pause lasts, so the pause must be renewed.
		const snapshotTime = 33 * time.Second
		h.Admin("CONFIG", "SET", "rdb-key-save-delay", fmt.Sprint(snapshotTime.Microseconds()))
		output := g.run("restore", site.Name, g.path("empty.rdb"), "--yes")
		h.Admin("CONFIG", "SET", "rdb-key-save-delay", "0")
		g.undo(output)
		require.Equal(t, fmt.Sprint(<-acknowledged), h.Admin("GET", "writes").Str)
	})
}

// Rule: M-42.
func TestRestoreListenerNeedsALoginWithoutMasterauth(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, DownAfter: fixture.LongDownAfter})
	master := c.Redis[0]
	setting := func(name string) string {
		v, _ := master.Do("CONFIG", "GET", name) // the restore closes connections
		return strings.Join(testbed.Texts(v), " ")
	}
	restore := exec.Command(bed.Programs.Ours, "restore", c.Name, "-", "--yes", "--sentinel", c.Sentinels[0].Addr())
	restore.Stdin, restore.Stderr = bytes.NewReader(commands("SET k v")), t.Output()
	do(t, c.Redis[1], "CONFIG", "SET", "key-load-delay", "3000000") // keeps the listener open
	require.NoError(t, restore.Start())
	defer restore.Process.Kill()
	var address []string
	fixture.Until(t, site.Patience, func() error {
		address = strings.Fields(setting("replicaof"))
		if len(address) < 3 {
			return errors.New("the master does not follow the command yet")
		}
		return nil
	})
	request := func(args ...string) string {
		out, _ := exec.Command(bed.Programs.CLI, append([]string{"-h", address[1], "-p", address[2]}, args...)...).CombinedOutput()
		return string(out)
	}
	require.Contains(t, request("PING"), "NOAUTH")
	require.Regexp(t, "reset|closed|pipe", request("PING", strings.Repeat("x", 100_000)))
	require.NoError(t, restore.Wait())
	require.Equal(t, "masterauth masteruser ", setting("masterauth")+setting("masteruser"))
}
