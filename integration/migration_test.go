package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
)

// Redis 8 hides the imported keys of a promoted replica, even from redis-cli --cluster fix.
//
// Rule: CL-40, CL-60, CL-82.
func TestFailoverDuringAMigration(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for shard, end := range []string{"source", "target"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, "redis-8"))}
			c := f.openSlot()
			master, replica := c.Shard(shard)[0], c.Shard(shard)[1]
			name := must(c.Names())[shard]
			operatorOf(t, f.sentinels[0]).sees("1 slot in migration", "status")
			_, err := f.sentinels[0].Do("SENTINEL", "FAILOVER", name)
			require.ErrorContains(t, err, "is being migrated")

			// Redis 8 leaves imported keys out of DBSIZE, so a later write shows that the replica has them.
			conn := must(master.Dial())
			defer conn.Close()
			conn.Timeout = 2 * time.Minute
			must(conn.Do("FUNCTION", "FLUSH"))
			require.EqualValues(t, 1, must(conn.Do("WAIT", "1", "60000")).Int)
			master.Kill()
			fixture.Until(t, time.Minute, replica.IsMaster)
			operatorOf(t, f.sentinels[0]).sees("interrupted by a failover", "status")
			operatorOf(t, f.sentinels[0]).sees("would hide the keys", "forget", "replica", "drx", master.Addr())
			f.endFinding("", "interrupted by a failover of its "+end)

			// The former end must not take the slot or its shard back.
			require.NoError(t, master.Up())
			fixture.Until(t, time.Minute, func() error { return master.Follows(replica.Addr()) })
			fixture.Until(t, time.Minute, f.recovered)
		})
	}
}

// Valkey's former target would return with a new epoch, and erase its shard.
//
// Rule: CL-64.
func TestFinishMigrationWaitsForAFormerTarget(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, "valkey-9"))}
	c := f.openSlot()
	target, replica := c.Shard(1)[0], c.Shard(1)[1]
	fixture.Until(t, time.Minute, func() error {
		if must(replica.Do("DBSIZE")).Int == 0 {
			return errors.New("the replica lacks the moved key")
		}
		return nil
	})
	target.Kill()
	fixture.Until(t, time.Minute, replica.IsMaster)
	operatorOf(t, f.sentinels[0]).sees(target.Addr()+" is down", "finish-migration", "drx", "--yes")
	require.NoError(t, target.Up())
	fixture.Until(t, time.Minute, func() error { return target.Follows(replica.Addr()) })
	f.endFinding("", "finish-migration")
}

// With most keys on the target, redis-cli --cluster fix can lose the others.
//
// Rule: CL-64.
func TestFinishMigrationKeepsEveryKey(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for server, lines := range map[string][]string{"redis-6.2": nil, "redis-8": nil, "valkey-9": {"cluster-databases 2"}} {
		t.Run(server, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, server)), nodeLines: lines}
			c := f.openSlot()
			source, target := c.Shard(0)[0], c.Shard(1)[0]
			tag := "{" + c.Tag(0) + "}"
			slot := fmt.Sprint(must(source.Do("CLUSTER", "KEYSLOT", tag)).Int)
			// A promoted replica is in this state, and accepts writes to a key that has moved.
			must(source.Do("CLUSTER", "SETSLOT", slot, "STABLE"))
			binary := tag + "a \"b\" \\\n\x00\xff"
			must(source.Do("MSET", tag+"moved", "newer", binary, "binary"))
			for k := range 60 {
				must(source.Do("SET", fmt.Sprint(tag, k), "1"))
				if k < 40 {
					must(source.Do("MIGRATE", target.Host.IP, fmt.Sprint(target.Port), fmt.Sprint(tag, k), "0", "60000"))
				}
			}
			if lines != nil {
				must(doInDatabase(source, "SET", tag, "second"))
			}
			// Only the command's own login, with the permissions from the guide, may deliver keys.
			for _, node := range c.Nodes {
				must(node.Do("ACL", "SETUSER", "mover", "on", ">secret", "~*", "+cluster", "+info", "+select", "+migrate", "+restore-asking"))
			}
			must(target.Do("ACL", "SETUSER", "default", "-restore-asking"))
			password := filepath.Join(t.TempDir(), "password")
			require.NoError(t, os.WriteFile(password, []byte("secret"), 0o600))
			o := operatorOf(t, f.sentinels[0])
			finish := []string{"finish-migration", "drx", "--yes", "--instance-user", "mover", "--instance-pass-file", password}

			o.sees("slot "+slot+" to "+target.Addr(), "finish-migration", "drx", "--dry-run")
			require.NotContains(t, must(source.Do("CLUSTER", "NODES")).Str, "->-")
			o.sees("NOPERM", finish[:3]...)
			o.sees(fmt.Sprintf("have the key %q", tag+"moved"), finish...)
			o.sees("now belongs to "+target.Addr(), append(finish, "--replace")...)
			require.EqualValues(t, 63, must(target.Do("CLUSTER", "COUNTKEYSINSLOT", slot)).Int)
			require.Equal(t, "newer", must(target.Do("GET", tag+"moved")).Str)
			require.Equal(t, "binary", must(target.Do("GET", binary)).Str)
			if lines != nil {
				require.Equal(t, "second", must(doInDatabase(target, "GET", tag)).Str)
			}
			o.sees("No node reports an open slot", finish...)

			// The slot moves back, and only the old owner has received the last step.
			must(target.Do("FLUSHALL"))
			must(source.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", target.ID))
			must(target.Do("CLUSTER", "SETSLOT", slot, "NODE", source.ID))
			out, err := o.command(finish...).CombinedOutput()
			require.NoError(t, err, "%s", out)
			// Valkey finishes this move automatically at the old owner's next gossip message, which can arrive first.
			if server != "valkey-9" {
				require.Contains(t, string(out), "now belongs to "+source.Addr())
			}
			must(source.Do("SET", tag, "returned"))
			o.sees("No node reports an open slot", finish...)
		})
	}
}

// The target closes the connection, so the source reports only an I/O error.
//
// Rule: CL-64.
func TestFinishMigrationNamesAKeyThatIsTooLarge(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		f := &faulty{t: t, bed: fixture.BedOf(t, server), nodeLines: []string{"rdbcompression no", "proto-max-bulk-len 1mb", "client-query-buffer-limit 2mb"}}
		c := f.openSlot()
		source, target := c.Shard(0)[0], c.Shard(1)[0]
		tag := "{" + c.Tag(0) + "}"
		slot := fmt.Sprint(must(source.Do("CLUSTER", "KEYSLOT", tag)).Int)
		must(source.Do("CLUSTER", "SETSLOT", slot, "STABLE"))
		large := tag + "large\n\x1b[2J"
		for range 30 {
			must(source.Do("RPUSH", large, strings.Repeat("x", 100_000)))
		}
		for k := range 200 {
			must(source.Do("SET", fmt.Sprint(tag, k), "1"))
		}
		o := operatorOf(t, f.sentinels[0])
		o.sees("to "+target.Addr(), "finish-migration", "drx", "--dry-run")
		finish := []string{"finish-migration", "drx", "--yes"}

		must(target.Do("ACL", "SETUSER", "default", "-config"))
		o.sees("fits its proto-max-bulk-len", finish...)
		must(target.Do("ACL", "SETUSER", "default", "+config"))
		out, err := o.command(finish...).CombinedOutput()
		require.Error(t, err)
		text := strings.Join(strings.Fields(string(out)), " ")
		require.Contains(t, text, fmt.Sprintf("the key %q", large))
		require.Contains(t, text, "exceeds the target's proto-max-bulk-len")
		require.NotContains(t, text, "safe to repeat")
		for _, command := range regexp.MustCompile("CONFIG SET [^`]*").FindAllString(text, -1) {
			for _, node := range c.Shard(1) {
				must(node.Do(strings.Fields(command)...))
			}
		}
		out, err = o.command(finish...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.EqualValues(t, 30, must(target.Do("LLEN", large)).Int)
		require.EqualValues(t, 203, must(target.Do("CLUSTER", "COUNTKEYSINSLOT", slot)).Int)
		calls := regexp.MustCompile(`cmdstat_migrate:calls=(\d+)`).FindStringSubmatch(must(source.Do("INFO", "commandstats")).Str)
		migrations, _ := strconv.Atoi(calls[1])
		require.Less(t, migrations, 100, "small keys move in batches")
	})
}

// A target can reject keys for some seconds after a failover.
//
// Rule: CL-64.
func TestFinishMigrationWaitsUntilTheTargetAcceptsKeys(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, "redis-8"))}
	c := f.openSlot()
	target := c.Shard(1)[0]
	o := operatorOf(t, f.sentinels[0])
	o.sees("to "+target.Addr(), "finish-migration", "drx", "--dry-run")
	awaitReply := func(text string, command ...string) {
		fixture.Until(t, time.Minute, func() error {
			if !strings.Contains(must(target.Do(command...)).Str, text) {
				return fmt.Errorf("%q is not in the reply to %v", text, command)
			}
			return nil
		})
	}
	ownSlot := fmt.Sprint(must(target.Do("CLUSTER", "KEYSLOT", c.Tag(1))).Int)
	must(target.Do("CLUSTER", "DELSLOTS", ownSlot))
	awaitReply("cluster_state:fail", "CLUSTER", "INFO")
	must(target.Do("CONFIG", "RESETSTAT"))

	var out strings.Builder
	finish := o.command("finish-migration", "drx", "--yes")
	finish.Stdout, finish.Stderr = &out, &out
	require.NoError(t, finish.Start())
	t.Cleanup(func() { _ = finish.Process.Kill() })
	awaitReply("cmdstat_restore-asking:", "INFO", "commandstats")
	must(target.Do("CLUSTER", "ADDSLOTS", ownSlot))
	require.NoError(t, finish.Wait(), &out)
	require.Contains(t, out.String(), "moved 1 key")
	fixture.Until(t, time.Minute, f.recovered)
}

func doInDatabase(node *testbed.Node, command ...string) (resp.Value, error) {
	conn := must(node.Dial())
	defer conn.Close()
	must(conn.Do("SELECT", "1"))
	return conn.Do(command...)
}

// Rule: P-73.
func TestProxyLoadsFunctionsOnAMasterWithoutSlots(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "redis-8"))
	c := must(bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}, {1}}, Apart: true, NodeTimeout: time.Minute}))
	owner, added := c.Nodes[0], c.Nodes[1]
	must(owner.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383"))
	bus := must(added.Do("CONFIG", "GET", "cluster-port")).Elems[1].Str
	must(owner.Do("CLUSTER", "MEET", added.Host.IP, fmt.Sprint(added.Port), bus))
	proxy := fmt.Sprint("127.0.0.1:", bed.Port())
	fixture.ProxyWith(t, bed, "proxy", proxy, "--cluster", owner.Addr())
	fixture.Until(t, time.Minute, func() error {
		_, err := testbed.Do(proxy, "", "FUNCTION", "LOAD", "REPLACE", "#!lua name=shop\nredis.register_function('price', function() return 7 end)")
		if len(must(added.Do("FUNCTION", "LIST")).Elems) == 0 {
			return fmt.Errorf("the new master has no function: %v", err)
		}
		return err
	})
}
