package restarts

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// storedGroup is supervised servers with append-only files, and three Sentinels.
type storedGroup struct {
	t            *testing.T
	servers      []*stored
	sentinels    []*testbed.Sentinel
	sentinelPort int // of the first
}

func startStoredGroup(t *testing.T, bed *testbed.Bed, servers, syncReplicas int) *storedGroup {
	g, ports := &storedGroup{t: t}, []int{bed.Port(), bed.Port(), bed.Port()}
	g.sentinelPort = ports[0]
	for range servers {
		g.servers = append(g.servers, superviseStored(t, bed, ports[0], "yes"))
	}
	first := g.servers[0]
	for _, port := range ports {
		sentinel, err := bed.Sentinel(fmt.Sprint("sentinel", port), testbed.SentinelOptions{Kind: testbed.Ours, Port: port, Lines: []string{
			"sentinel monitor " + name + " 127.0.0.1 " + first.port + " 2",
			"sentinel down-after-milliseconds " + name + " 3000",
			"sentinel failover-timeout " + name + " 6000",
			"#gosentinel sync-replicas " + name + " " + strconv.Itoa(syncReplicas),
			"#gosentinel auth-pass-file " + name + " " + first.secret,
			"#gosentinel sentinel-pass-file " + first.secret,
			"user default on nopass &* +@all",
		}})
		require.NoError(t, err)
		g.sentinels = append(g.sentinels, sentinel)
	}
	return g
}

// master waits until the running servers are ready, and returns their master.
func (g *storedGroup) master(running ...*stored) *stored {
	g.t.Helper()
	var servers []*supervised
	for _, s := range running {
		servers = append(servers, s.supervised)
	}
	master := masterOf(g.t, servers)
	for _, s := range running {
		if s.supervised == master {
			return s
		}
	}
	return nil
}

// whileSentinelsAreDown stands for an outage of all hosts.
func (g *storedGroup) whileSentinelsAreDown(do func()) {
	for _, s := range g.sentinels {
		s.Kill()
	}
	do()
	for _, s := range g.sentinels {
		require.NoError(g.t, s.Start())
	}
}

// awaitSynced waits until the supervisor has recorded more than size bytes.
func (s *stored) awaitSynced(size int64) {
	fixture.Until(s.t, patience, func() error {
		var synced struct{ Size int64 }
		text, _ := os.ReadFile(filepath.Join(s.dir, "appendonly.aof.synced"))
		if json.Unmarshal(text, &synced) != nil || synced.Size <= size {
			return fmt.Errorf("the synced length is %q", text)
		}
		return nil
	})
}

// The lost write changes no key count.
//
// Rule: SY-32.
func TestShortenedFileOverwritesNoCompleteCopy(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	for label, c := range map[string]struct {
		servers, syncReplicas int
		want                  string
	}{"synchronous": {3, 1, "new"}, "asynchronous": {2, 0, "new"}, "lone server": {1, 0, "old"}} {
		t.Run(label, func(t *testing.T) {
			t.Parallel()
			fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
				g := startStoredGroup(t, fixture.BedOf(t, server), c.servers, c.syncReplicas)
				master := g.master(g.servers...)
				master.do("SET", "k", "old")
				master.do("PING") // the append-only file is written before the next reply
				path := lastAppendOnly(t, master.dir)
				before, err := os.Stat(path)
				require.NoError(t, err)
				size := before.Size()
				master.do("SET", "k", "new")
				master.awaitSynced(size)
				for _, s := range g.servers {
					s.do("EVAL", "assert(redis.call('GET', KEYS[1]) == 'new')", "1", "k")
					s.awaitInfo("aof_rewrite_in_progress", "0")
				}
				g.whileSentinelsAreDown(func() {
					for _, s := range g.servers {
						s.crash(s.pid())
					}
					require.NoError(t, os.Truncate(path, size))
					for _, s := range g.servers {
						require.NoError(t, s.Start())
					}
				})
				require.Equal(t, c.want, g.master(g.servers...).do("GET", "k"))
				require.Len(t, master.files("shortened-*"), 1)
			})
		})
	}
}
