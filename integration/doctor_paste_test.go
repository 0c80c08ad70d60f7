package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// repair waits until doctor reports exactly these checks, which are sorted and separated by
// commas, and pastes their fixes.
func (o *operator) repair(want string, args ...string) {
	o.t.Helper()
	o.paste(o.finds(want, want, args...))
}

// finds waits until the findings of the selected checks are those wanted, and returns their fixes.
func (o *operator) finds(want, selected string, args ...string) (fixes string) {
	o.t.Helper()
	fixture.Until(o.t, 2*time.Minute, func() error {
		var checks []string
		if checks, fixes = o.doctor(append(args, "--check", selected)...); strings.Join(checks, ",") != want {
			return fmt.Errorf("doctor finds %v, not %q:\n%s", checks, want, fixes)
		}
		return nil
	})
	return fixes
}

func send(t *testing.T, r *testbed.Redis, command string) {
	t.Helper()
	_, err := r.Do(strings.Fields(command)...)
	require.NoError(t, err, command)
}

// The fixes for Sentinels that are locked out of the servers and of each other.
//
// Rule: O-74.
func TestDoctorFixesCredentials(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 2 * time.Second})
	const password = `it's $a "secret"`
	for _, r := range c.Redis {
		_, err := r.Do("CONFIG", "SET", "masterauth", password)
		require.NoError(t, err)
		_, err = r.Do("CONFIG", "SET", "requirepass", password)
		require.NoError(t, err)
		r.Pass = password
		send(t, r, "CLIENT KILL TYPE normal")
	}
	for _, s := range c.Sentinels {
		_, err := s.Do("ACL", "SETUSER", "default", "resetpass", ">"+password)
		require.NoError(t, err)
		s.Pass = password
		_, err = s.Do("CLIENT", "KILL", "TYPE", "normal")
		require.NoError(t, err)
	}
	o := operatorOf(t, c.Sentinels[0])
	o.env = []string{"REDISCLI_AUTH=" + password, "AUTH_PASS=" + password, "SENTINEL_PASS=" + password}
	const checks = "peer-auth,sentinel-auth"
	o.repair(checks)
	o.finds("", checks)
	o.sees("masters ready: 1 of 1", "status")
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1:]...)
}

// The fixes that copy a master and its options between Sentinels.
//
// Rule: O-74.
func TestDoctorFixesSentinels(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	hook := filepath.Join(bed.Dir, "it's a hook")
	require.NoError(t, os.WriteFile(hook, []byte("#!/bin/sh\n"), 0o755))
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: []string{`sentinel notification-script mm "` + hook + `"`}})
	other, err := bed.Redis("other", testbed.RedisOptions{})
	require.NoError(t, err)
	lists := fmt.Sprintf("gosentinel-candidate %s avoid gosentinel-failover-limit 3 60000 rename-command SLAVEOF REPLICAOF", c.Redis[1].Addr())
	for i, s := range c.Sentinels {
		commands := []string{fmt.Sprintf("MONITOR other %s %d 2", other.Host, other.Port), "SET other gosentinel-max-lag 1mb " + lists, "SET mm parallel-syncs 2 " + lists}
		if i == 2 {
			commands = []string{"SET mm parallel-syncs 2 gosentinel-candidate " + c.Redis[2].Addr() + " never rename-command CONFIG hidden", "CONFIG SET resolve-hostnames yes"}
		}
		for _, command := range commands {
			_, err := s.Do(strings.Fields("SENTINEL " + command)...)
			require.NoError(t, err, command)
		}
	}
	send(t, c.Redis[1], "CONFIG SET replica-serve-stale-data no")
	require.NoError(t, os.Chmod(hook, 0o644))

	o := operatorOf(t, c.Sentinels[0])
	const checks = "disagree-settings,full-parallel,scripts"
	o.repair(checks)
	o.finds("", checks)
	o.sees("mm: up, ready", "explain", "mm")
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[2])
}

// The fixes for synchronous mode, and for a user whose permissions cannot be tested.
//
// Rule: O-74, O-124.
func TestDoctorFixesServers(t *testing.T) {
	t.Parallel()
	w := newWard(t, fixture.Bed(t))
	do(w, "SENTINEL SET mm gosentinel-sync-replicas 1", w.sentinels...)
	// The activation closes the master's client connections, including those of this test (SY-17).
	fixture.Until(t, time.Minute, func() error {
		v, err := w.sentinels[0].Do("SENTINEL", "SYNC", "mm")
		if err != nil {
			return err
		}
		state := reply.FieldsOf(v)["state"]
		if state != "active" {
			return fmt.Errorf("synchronous mode is %s", state)
		}
		return nil
	})
	o := operatorOf(t, w.sentinels[0])
	o.env = []string{"REDISCLI_INSTANCE_AUTH=" + wardPass, "AUTH_PASS=" + guardPass}
	o.options = append(o.options, "--config", w.sentinels[0].Conf)
	do(w, "ACL SETUSER sentinel resetchannels &__sentinel__:hello", w.redis...)
	do(w, "ACL SETUSER sentinel -multi -slaveof", w.redis[1])
	do(w, "ACL DELUSER sentinel", w.redis[2])
	do(w, "CONFIG SET repl-backlog-size 16384", w.redis...)
	stop := w.write()
	o.repair("backlog,sentinel-acl,sentinel-auth")
	stop()
	o.repair("sync-acl")
	o.finds("", "sentinel-acl,sentinel-auth,sync-acl,sync-state")
	w.redis[0].Kill()
	acceptsWrites(t, w.redis[1:]...)
}

// The commands that status prints for a dead host of a group without supervisors.
//
// Rule: O-142.
func TestStatusAdviceRemovesADeadHost(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 3 * time.Second})
	c.Redis[2].Kill()
	c.Sentinels[2].Kill()
	o := operatorOf(t, c.Sentinels[0])
	for _, kind := range []string{"sentinel", "replica"} {
		out := o.sees("`gosentinel forget "+kind, "status")
		command := regexp.MustCompile("`gosentinel (forget " + kind + " [^`]*)`").FindStringSubmatch(out)[1]
		// forget refuses while a loaded machine makes the other Sentinel or the master look down.
		fixture.Until(t, 2*time.Minute, func() error {
			result, err := o.command(strings.Fields(command)...).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%s: %w: %s", command, err, result)
			}
			return nil
		})
	}
	o.sees("masters ready: 1 of 1", "status")
}
