package restarts

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// Rule: M-120.
func TestShellReachesEachProcessOfAGroup(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Start(t, fixture.Bed(t), site.Options{})
	master, replicas := s.Roles()
	h := replicas[0]
	run := func(input string, args ...string) (string, int) {
		cmd := h.Command(append([]string{"cli"}, args...)...)
		cmd.Stdin = strings.NewReader(input)
		out, _ := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), cmd.ProcessState.ExitCode()
	}
	expect := func(status int, want, input string, args ...string) {
		t.Helper()
		out, actual := run(input, args...)
		require.Regexp(t, want, out, args)
		require.Equal(t, status, actual, args)
	}
	expect(1, "neither redis-cli nor valkey-cli", "", "PING")
	client, err := exec.LookPath("redis-cli")
	fixture.Needs(t, err == nil, "redis-cli")
	require.NoError(t, os.Symlink(client, filepath.Join(h.Dir, "redis-cli")))

	expect(0, "^OK$", "a b\n", "-x", "SET", "k")
	require.Equal(t, "a b\n", master.Admin("GET", "k").Str)
	expect(0, "^admin\nmaster", "ACL WHOAMI\nROLE\n", site.Name)
	expect(0, "^k$", "", site.Name, "--scan")
	expect(1, "^ERR value is not an integer", "", "-e", "INCR", "k")
	expect(0, "^slave", "", site.Name, "--server", replicas[1].IP, "ROLE")
	expect(0, "^sentinel", "", "--to-sentinel", master.IP, "ROLE")
	expect(1, `does not monitor a master named "FLUSHALL"`, "", "FLUSHALL", "--server", master.ServerAddr)
	expect(1, "no server is on", "", "--server", "elsewhere", "PING")
	checkProcessList(t, h)

	for _, each := range s.Hosts {
		each.Sentinel.Kill()
	}
	expect(3, "give --server HOST:PORT", "", "PING")
	expect(0, "^PONG$", "", "--server", master.ServerAddr, "PING")
}

func checkProcessList(t *testing.T, h *site.Host) {
	cmd := h.Command("cli")
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	fmt.Fprintln(input, "PING")
	reply, err := bufio.NewReader(output).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "PONG\n", reply)
	list, err := exec.Command("ps", "-ww", "-o", "args=", "-p", fmt.Sprint(cmd.Process.Pid)).Output()
	require.NoError(t, err)
	require.Contains(t, string(list), "redis-cli -h")
	require.NotContains(t, string(list), h.Password("admin"))
	input.Close()
	require.NoError(t, cmd.Wait())
}
