package manual

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// errorReply matches the errors that redis-cli prints while it exits with 0.
var errorReply = regexp.MustCompile(`(?m)^(\(error\)|ERR|NOAUTH|NOPERM|WRONGPASS|NOQUORUM|NOGOODSLAVE|INPROG|READONLY|AUTH failed)`)

// prelude ends the background jobs with the shell, also if the test binary is killed.
// The pages use sleep only between polls, so a shorter one changes no outcome.
const prelude = `trap 'kill -KILL 0' EXIT
sleep() { kill -0 $PPID || exit; command sleep 0.2; }
`

// shell is one Bash session, like a reader's terminal: variables, functions, the
// working directory and background jobs last from one block to the next.
type shell struct {
	t     *testing.T
	dir   string
	input io.Writer
	reply *os.File
	lines *bufio.Reader
	count int
}

// newShell starts a session in the bed's directory, with the bed's programs on PATH
// under the names that the manual uses.
func newShell(t *testing.T, bed *testbed.Bed) *shell {
	s := &shell{t: t, dir: t.TempDir()}
	for name, path := range map[string]string{"gosentinel": bed.Programs.Ours, "redis-server": bed.Programs.Redis, "redis-cli": bed.Programs.CLI} {
		require.NoError(t, os.Symlink(path, filepath.Join(s.dir, name)))
	}
	cmd := exec.Command("bash")
	cmd.Dir = bed.Dir
	cmd.Env = []string{"PATH=" + s.dir + ":" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	reply, output, err := os.Pipe()
	require.NoError(t, err)
	defer output.Close()
	cmd.Stdout, s.reply, s.lines = output, reply, bufio.NewReader(reply)
	s.input, err = cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		// Neither error matters: the group may be gone, and Wait reports the signal.
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
		reply.Close()
	})
	_, err = io.WriteString(s.input, prelude)
	require.NoError(t, err)
	return s
}

// try runs a script up to its first failing command. An error reply is a failure too.
func (s *shell) try(script string) (string, error) {
	s.t.Helper()
	s.count++
	path := filepath.Join(s.dir, fmt.Sprint("script", s.count))
	require.NoError(s.t, os.WriteFile(path, []byte("trap 'failed=$?; trap - ERR; return' ERR\n"+script+"\n"), 0o600))
	_, err := fmt.Fprintf(s.input, "failed=0; source '%s' </dev/null >'%[1]s.out' 2>&1; trap - ERR; echo $failed\n", path)
	require.NoError(s.t, err)
	require.NoError(s.t, s.reply.SetReadDeadline(time.Now().Add(patience)))
	status, waitErr := s.lines.ReadString('\n')
	out, err := os.ReadFile(path + ".out")
	require.NoError(s.t, err)
	require.NoError(s.t, waitErr, "the script did not finish:\n%s\n%s", script, out)
	if status != "0\n" || errorReply.Match(out) {
		return string(out), fmt.Errorf("the script failed:\n%s\nexit status %s%s", script, status, out)
	}
	return string(out), nil
}

// run is try for a script that must succeed the first time.
func (s *shell) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	require.NoError(s.t, err)
	return out
}

// until repeats a script until it succeeds with output that matches pattern.
func (s *shell) until(script, pattern string) (out string) {
	s.t.Helper()
	want := regexp.MustCompile(pattern)
	require.NoError(s.t, testbed.Until(patience, func() (err error) {
		if out, err = s.try(script); err == nil && !want.MatchString(out) {
			return fmt.Errorf("the output of %s does not match %q:\n%s", script, pattern, out)
		}
		return err
	}))
	return out
}
