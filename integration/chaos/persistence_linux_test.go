package chaos

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"
)

// persistence is how the servers of a group save their data.
type persistence struct {
	name   string
	lines  []string // for redis.conf
	loaded string   // what a server logs when it has loaded these files
	// keepsRole omits --replicaof, so that a master restarts as a master. It needs appendfsync always.
	keepsRole bool
}

const loadedAOF = "DB loaded from append only file"

var (
	inMemory          = persistence{name: "memory"}
	snapshots         = persistence{name: "rdb", lines: []string{"save 1 1"}, loaded: "DB loaded from disk"}
	everySecond       = persistence{name: "everysec", lines: appendOnly("everysec"), loaded: loadedAOF}
	always            = persistence{name: "always", lines: appendOnly("always"), loaded: loadedAOF}
	alwaysKeepingRole = persistence{name: "always-keeping-role", lines: appendOnly("always"), loaded: loadedAOF, keepsRole: true}
)

// appendOnly has a low threshold for rewrites, which the small workload would otherwise never reach.
func appendOnly(fsync string) []string {
	return []string{"appendonly yes", "appendfsync " + fsync, "auto-aof-rewrite-min-size 16kb"}
}

func (p persistence) enabled() bool { return p.loaded != "" }

func (n *node) file(name string) string { return filepath.Join(filepath.Dir(n.Log), name) }

// erase removes the data of a stopped server.
func (g *group) erase(server *node) {
	g.note("erase the files of %s", server.Name)
	require.NoError(g.t, os.RemoveAll(server.file("dump.rdb")))
	// A rewrite outlives its killed server and can create files in the directory.
	g.await("the removal of the append-only files", func() error { return os.RemoveAll(server.file("appendonlydir")) })
}

// loads counts how often a node has started from the files of the group's persistence.
func (g *group) loads(n *node) int {
	if !g.persistence.enabled() {
		return 0
	}
	return strings.Count(n.Tail(math.MaxInt64), g.persistence.loaded)
}

// restartFromFiles crashes the master twice. It returns from its files before the failover, then after it.
func (g *group) restartFromFiles() {
	for _, f := range []fault{
		{"restart from files", func(g *group) func() { return g.restartQuickly(g.master(), false) }, true},
		faultNamed("stall all, then crash"),
	} {
		g.await("the master to save its data", g.masterHasSaved)
		before := g.result.loads
		g.survive(f)
		require.Greater(g.t, g.result.loads, before, "the master did not log %q", g.persistence.loaded)
	}
}

func (g *group) masterHasSaved() error {
	master, err := g.actingMaster()
	if err != nil {
		return err
	}
	info, err := master.info()
	if err != nil {
		return err
	}
	if info["aof_enabled"] == "1" {
		return nil
	}
	if !strings.Contains(master.Tail(math.MaxInt64), "DB saved on disk") {
		return fmt.Errorf("%s has saved no snapshot", master.Name)
	}
	return nil
}
