package versions

import (
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

func TestMain(m *testing.M) {
	flag.Parse()
	fixture.UseAllServers()
	os.Exit(fixture.Main(m))
}

// start starts a Sentinel of the given kind with these configuration lines.
func start(t *testing.T, bed *testbed.Bed, kind testbed.Kind, lines ...string) *testbed.Sentinel {
	t.Helper()
	s, err := bed.Sentinel(kind.String(), testbed.SentinelOptions{Kind: kind, Lines: lines})
	require.NoError(t, err)
	return s
}

// switchTo makes s rewrite its file, and restarts it from that file as another kind.
func switchTo(t *testing.T, s *testbed.Sentinel, kind testbed.Kind) {
	t.Helper()
	must(t, s, "SENTINEL FLUSHCONFIG")
	s.Kill()
	s.Kind = kind
	require.NoError(t, s.Up())
}

type doer interface {
	Do(args ...string) (resp.Value, error)
}

func must(t *testing.T, to doer, command string) resp.Value {
	t.Helper()
	v, err := to.Do(strings.Fields(command)...)
	require.NoError(t, err, command)
	return v
}

// try returns the text of an error reply, or "" with any other reply.
func try(t *testing.T, to doer, args ...string) (v resp.Value, refusal string) {
	t.Helper()
	v, err := to.Do(args...)
	if reply, ok := errors.AsType[testbed.ReplyError](err); ok {
		return v, string(reply)
	}
	require.NoError(t, err, "%q", args)
	return v, ""
}

func dial(t *testing.T, to interface {
	Dial() (*testbed.Client, error)
}) *testbed.Client {
	t.Helper()
	c, err := to.Dial()
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// problem is a part of the JSON output of check-config.
type problem struct {
	Line                    int
	Severity, Code, Message string
}

func checkConfig(t *testing.T, lines []string, flags ...string) (problems []problem) {
	t.Helper()
	cmd := exec.Command(fixture.Programs.Ours, append([]string{"check-config", "-o", "json", "-"}, flags...)...)
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	out, _ := cmd.Output() // the exit status only summarizes the problems
	require.NoError(t, json.Unmarshal(out, &problems), "%s", out)
	return problems
}
