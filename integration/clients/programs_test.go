package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// resume is how long a client may take to write again once all Sentinels name
// the new master. Each client waits for at most 1 s between two attempts.
const resume = 30 * time.Second

// program is the path of a program, without which the test is skipped.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	fixture.Needs(t, err == nil, name)
	return path
}

// start runs a program until the Bed is closed.
func start(t testing.TB, bed *testbed.Bed, name string, argv ...string) *testbed.Process {
	t.Helper()
	p, err := bed.Program(name, argv...)
	require.NoError(t, err)
	return p
}

// byHand fails over by command, to which words are added, and returns the new
// master when the old one follows it.
func byHand(t testing.TB, c *testbed.Cluster, old *testbed.Redis, words ...string) *testbed.Redis {
	t.Helper()
	fixture.Until(t, 30*time.Second, func() error { // the last failover may still be in progress
		_, err := c.Sentinels[0].Do(append([]string{"SENTINEL", "FAILOVER", c.Name}, words...)...)
		return err
	})
	now, err := c.Agree(old, 30*time.Second)
	require.NoError(t, err)
	fixture.Until(t, 30*time.Second, func() error { return old.Follows(now.Addr()) })
	return now
}

// node runs a program with a package of npm.
func node(pkg, script string) func(*testing.T) []string {
	return func(t *testing.T) []string {
		return []string{nodeWith(t, pkg), testdata(script)}
	}
}

// pythonWith returns the system's own interpreter, which has the system's packages;
// another may come first in PATH.
func pythonWith(t *testing.T, pkg string) string {
	_, err := os.Stat("/usr/lib/python3/dist-packages/" + pkg)
	fixture.Needs(t, err == nil, "python3-"+pkg)
	return "/usr/bin/python3"
}

func python(script string) func(*testing.T) []string {
	return func(t *testing.T) []string {
		return []string{pythonWith(t, "redis"), testdata(script)}
	}
}

func php(script string) func(*testing.T) []string {
	return func(t *testing.T) []string {
		path := program(t, "php")
		fixture.Needs(t, exec.Command(path, "-r", "new RedisSentinel('127.0.0.1', 1);").Run() == nil, "php-redis")
		return []string{path, testdata(script)}
	}
}

func ruby(script string) func(*testing.T) []string {
	return func(t *testing.T) []string {
		path := program(t, "ruby")
		fixture.Needs(t, exec.Command(path, "-e", "require 'redis'").Run() == nil, "ruby-redis")
		return []string{path, testdata(script)}
	}
}

// testdata is the full path of a file there: programs run in other folders.
func testdata(name string) string { return must(filepath.Abs(filepath.Join("testdata", name))) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
