package transfer

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// An atomic migration leaves cluster commands in the source's file on Redis, and in the target's on Valkey.
//
// Rule: M-41, CL-82.
func TestRestoreAfterAnAtomicMigration(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"redis-8", "valkey-9"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, fixture.Server(t, name), [][]int{{0}, {1}}, "appendonly yes", "appendfsync always")
			source, target := c.master(0), c.master(1)
			const slot = "3300" // of {b}
			do(t, source, "MSET", "{b}moved", "old", "b", "old")
			do(t, source, "SET", "{}c{b}", "kept") // an empty first tag does not count
			do(t, source, "CONFIG", "SET", "rdb-key-save-delay", "2000000")
			if name == "valkey-9" {
				do(t, source, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", c.Shard(1)[0].ID)
			} else {
				do(t, target, "CLUSTER", "MIGRATION", "IMPORT", slot, slot)
			}
			awaitReply(t, c.Sentinels[0], "an atomic slot migration is running", "SENTINEL", "FINDINGS")
			awaitReply(t, target, "old", "GET", "b")
			awaitReply(t, source, "keys=1,", "INFO", "keyspace")
			do(t, source, "SET", "{}c{b}", "kept") // its reply proves that the deletion is in the file
			do(t, target, "SET", "b", "new")

			copies := t.TempDir()
			for _, node := range []*testbed.Redis{source, target} {
				require.NoError(t, os.CopyFS(filepath.Join(copies, node.Name), os.DirFS(filepath.Join(filepath.Dir(node.Conf), "appendonlydir"))))
				do(t, node, "FLUSHALL")
			}
			c.expect(0, `\b1 key\b`, "restore", filepath.Join(copies, source.Name), "--keys", "*", "--yes")
			c.expect(0, `\b2 keys\b`, "restore", filepath.Join(copies, target.Name), "--keys", "*", "--yes")
			awaitReply(t, source, "kept", "GET", "{}c{b}")
			awaitReply(t, target, "new", "GET", "b")
		})
	}
}

func awaitReply(t *testing.T, server testbed.Server, want string, command ...string) {
	t.Helper()
	fixture.Until(t, site.Patience, func() error {
		reply, err := server.Do(command...)
		if !strings.Contains(fmt.Sprint(reply), want) {
			return fmt.Errorf("%q returns %v, %v", command, reply, err)
		}
		return nil
	})
}
