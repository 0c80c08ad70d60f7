package restarts

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

const failoverTimeout = 6 * time.Second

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
			fmt.Sprint("sentinel failover-timeout ", name, " ", failoverTimeout.Milliseconds()),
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

// followAdvice waits until an asynchronous group has stopped for the master's shortened file, and applies one of its remedies.
func (g *storedGroup) followAdvice(program string, master *stored, keepsMaster bool) {
	var advice []string
	fixture.Until(g.t, patience, func() error {
		advice = regexp.MustCompile("`gosentinel (failover [^`]+)`.* delete (\\S+) in its directory").FindStringSubmatch(g.sentinels[0].Tail(1 << 20))
		if advice == nil {
			return errors.New("the Sentinel has named no remedy")
		}
		return nil
	})
	if keepsMaster {
		require.NoError(g.t, os.Remove(filepath.Join(master.dir, advice[2])))
		time.Sleep(failoverTimeout) // a missing master would no longer be awaited
		master.crash(master.pid())
		time.Sleep(3 * time.Second) // the length of the repair
		require.NoError(g.t, master.Start())
		return
	}
	replica := g.servers[slices.IndexFunc(g.servers, func(s *stored) bool { return s != master })]
	advice[1] = strings.Replace(advice[1], "HOST:PORT", "127.0.0.1:"+replica.port, 1)
	out, err := exec.Command(program, append(strings.Fields(advice[1]), "--yes", "--sentinel", fmt.Sprint("127.0.0.1:", g.sentinelPort))...).CombinedOutput()
	require.NoError(g.t, err, string(out))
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
	}{"synchronous": {3, 1, "new"}, "asynchronous": {2, 0, "new"}, "asynchronous, master kept": {2, 0, "old"}, "lone server": {1, 0, "old"}} {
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
				if c.servers == 2 {
					g.followAdvice(server.Ours, master, c.want == "old")
				}
				require.Equal(t, c.want, g.master(g.servers...).do("GET", "k"))
				require.Len(t, master.files("shortened-*"), 1)
			})
		})
	}
}
