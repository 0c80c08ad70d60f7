package integration

import (
	"encoding/json"
	"errors"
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

// The group commands change real Sentinels, and name the Redis Sentinel that cannot follow.
//
// Rule: O-110, O-111, O-112, O-113, O-114.
func TestGroupCommands(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Original}, DownAfter: 20 * time.Second})
	run := func(want int, line string) string {
		t.Helper()
		status, out, errs := invoke(t, c.Sentinels[0], strings.Fields(line)...)
		require.Equal(t, want, status, "%s\n%s%s", line, out, errs)
		return out + errs
	}
	results := func(want int, line string) string {
		t.Helper()
		var report struct {
			Sentinels []struct{ Address, Result string }
		}
		require.NoError(t, json.NewDecoder(strings.NewReader(run(want, line+" --json"))).Decode(&report))
		words := make([]string, len(c.Sentinels))
		for _, r := range report.Sentinels {
			for i, s := range c.Sentinels {
				if s.Addr() == r.Address {
					words[i] = r.Result
				}
			}
		}
		return strings.Join(words, " ")
	}

	require.Equal(t, "changed changed changed", results(0, "config set mm down-after 25s"))
	for _, s := range c.Sentinels {
		state, err := s.State("mm")
		require.NoError(t, err)
		require.Equal(t, "25000", state["down-after-milliseconds"])
	}
	require.Equal(t, "unchanged unchanged unchanged", results(0, "config set mm down-after 25s"))
	require.Regexp(t, `down-after-milliseconds +25000 +runtime`, run(0, "config get mm"))
	run(0, "config diff mm")
	require.Equal(t, "changed changed skipped", results(5, "config set mm max-lag 1mb"))
	require.Regexp(t, `gosentinel-max-lag +1048576`, run(1, "config diff mm"))

	require.Contains(t, run(1, "config set mm auth-user missing auth-pass hunter2"), "rejects the new auth-pass")
	require.NotContains(t, run(0, "config set --global sentinel-pass hunter2")+run(0, "config get"), "hunter2")
	require.Equal(t, "unchanged unchanged unchanged", results(0, "config set --global sentinel-pass hunter2"))
	run(0, "config set --global sentinel-pass=")

	require.Equal(t, "changed changed skipped", results(5, "maintenance on mm --for 10m --force"))
	require.Regexp(t, c.Sentinels[1].Addr()+` +on `, run(0, "maintenance status"))
	require.Equal(t, "changed changed unchanged", results(0, "maintenance off mm"))
	require.Equal(t, "unchanged unchanged unchanged", results(0, "maintenance off --all"))

	master, err := c.Master()
	require.NoError(t, err)
	replica := c.Others(master)[1]
	fixture.Until(t, time.Minute, func() error {
		if _, out, _ := invoke(t, c.Sentinels[2], "status", "mm"); strings.Count(out, "streaming") != 2 || strings.Count(out, " B  ") != 2 {
			return errors.New(out)
		}
		return nil
	})
	require.Contains(t, run(1, "forget replica mm "+master.Addr()), "is the master")
	require.Contains(t, run(1, "forget sentinel mm "+c.Sentinels[2].Addr()), "still running")
	require.Contains(t, run(1, "forget replica mm "+replica.Addr()), "still a running replica")
	replica.Kill()
	run(5, "forget replica mm "+replica.Addr())
	require.Equal(t, "unchanged unchanged skipped", results(5, "forget replica mm "+replica.Addr()))
}

// Rule: O-60, G-13.
func TestFailoverDryRun(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours, testbed.Original}, DownAfter: 20 * time.Second})
	o := operatorOf(t, c.Sentinels[0])
	require.Contains(t, o.sees("the failover can start", "failover", "mm", "--coordinated", "--dry-run", "--yes"), "target: "+c.Redis[1].Addr())
	o.sees(`"to": "`+c.Redis[2].Addr(), "failover", "mm", "--dry-run", "--json", "--to", c.Redis[2].Addr())
	for i, want := range []string{"is not a replica of this master", "does not support --dry-run"} {
		status, _, errs := invoke(t, c.Sentinels[i], "failover", "mm", "--dry-run", "--yes", "--to", c.Redis[0].Addr())
		require.Equal(t, 1, status)
		require.Contains(t, errs, want)
	}
	state, err := c.Sentinels[0].State("mm")
	require.NoError(t, err)
	require.Equal(t, []string{"master", "0"}, []string{state["flags"], state["config-epoch"]})
}

// Rule: O-114, P-116.
func TestStatusListsProxies(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	address := func() string { return "127.0.0.1:" + strconv.Itoa(bed.Port()) }
	embedded, first, second := address(), address(), address()
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 20 * time.Second, Lines: []string{
		"#gosentinel proxy app listen " + embedded, "#gosentinel proxy app master mm", "user viewer on >secret &* +@all -sentinel|proxy",
	}})
	file := filepath.Join(bed.Dir, "proxy.conf")
	listenOn := func(address string) {
		require.NoError(t, os.WriteFile(file, []byte("master mm\nsentinel "+c.Sentinels[0].Addr()+"\nlisten "+address), 0o600))
	}
	listenOn(first)
	proxy, err := bed.Program("proxy", bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)
	o := operatorOf(t, c.Sentinels[0])
	require.Regexp(t, first+` +mm +read-write +- +standalone`, o.sees(first, "status", "mm"))
	listenOn(second)
	proxy.Signal(syscall.SIGHUP)
	require.NotContains(t, o.sees(second, "status", "mm"), first)
	o.sees(embedded, "status", "mm", "--user", "viewer", "-a", "secret")
	require.Equal(t, 1, strings.Count(o.sees(embedded, "status", "mm"), embedded))
}

// Rule: C-83.
func TestRequirePassAppliesWithAnACLFile(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	file := filepath.Join(bed.Dir, "users.acl")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	s, err := bed.Sentinel("sentinel1", testbed.SentinelOptions{Pass: "secret", Lines: []string{"aclfile " + file}})
	require.NoError(t, err)
	fixture.Logged(t, s.Process, "so 'requirepass' applies")
	for range 2 {
		_, err = testbed.Do(s.Addr(), "", "PING")
		require.ErrorContains(t, err, "NOAUTH")
		_, err = s.Do("ACL", "LOAD")
		require.NoError(t, err)
	}
}

// A read-only user needs neither CLIENT SETNAME nor PING.
//
// Rule: O-61.
func TestCommandLineWithMinimalACL(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	s, err := bed.Sentinel("sentinel1", testbed.SentinelOptions{Pass: "admin", Lines: []string{
		"user viewer on >secret +info +sentinel|masters +sentinel|sentinels",
		"sentinel monitor orders 127.0.0.1 " + strconv.Itoa(bed.Port()) + " 2",
	}})
	require.NoError(t, err)
	status, out, errs := invoke(t, s, "config", "get", "orders", "--user", "viewer", "-a", "secret")
	require.Zero(t, status, errs)
	require.Contains(t, out, "lacks +sentinel|settings")
	status, _, errs = invoke(t, s, "status", "--self", "--user", "viewer", "-a", "wrong")
	require.Equal(t, 3, status)
	require.Contains(t, errs, "WRONGPASS")
}
