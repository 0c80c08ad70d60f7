package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/sim"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

var twinNames = []string{"M", "T", "R"}

// storedTwins are twins whose simulated servers have a sim.Persistence.
type storedTwins struct {
	*twins
	release    testbed.Release
	fixedStart bool
	configs    map[string][]byte // as at the first start
	ids        [2][]string       // the replication IDs seen so far: simulated, real
}

var persistenceLines = map[sim.Persistence]string{
	sim.NoPersistence: `save ""`,
	sim.Snapshots:     "save 3600 1",
	sim.AppendOnly:    "appendonly yes",
}

func newStoredTwins(t *testing.T, server testbed.Programs, persistence sim.Persistence, fixedStart bool) *storedTwins {
	bed := fixture.BedOf(t, server)
	tw := &storedTwins{
		twins:   &twins{t: t, world: sim.New(sim.Options{ExactReplication: true}), real: map[string]*testbed.Redis{}},
		release: server.Release, fixedStart: fixedStart, configs: map[string][]byte{},
	}
	for _, name := range twinNames {
		lines := []string{"repl-ping-replica-period 3600", persistenceLines[persistence]}
		r, err := bed.Redis(name, testbed.RedisOptions{Master: tw.real["M"], Lines: lines})
		require.NoError(t, err)
		tw.real[name] = r
		tw.configs[name], err = os.ReadFile(r.Conf)
		require.NoError(t, err)
		o := sim.InstanceOptions{
			Addr: sim.Addr{IP: r.Host, Port: r.Port}, Empty: true, NoPings: true,
			Persistence: persistence, FixedStart: fixedStart, Redis6: server.Release.Before(7, 0),
		}
		if name != "M" {
			o.Master = tw.twin("M").Addr()
		}
		tw.world.AddInstance(o)
	}
	return tw
}

// step applies one line of a script to both, and waits until they report the same.
func (tw *storedTwins) step(line string) {
	verb, name, _ := strings.Cut(line, " ")
	switch verb {
	case "kill":
		tw.real[name].Kill()
		tw.twin(name).Crash()
	case "term":
		require.True(tw.t, tw.real[name].Stop(20*time.Second))
		tw.twin(name).Stop()
	case "wipe":
		tw.real[name].Kill()
		for _, file := range []string{"dump.rdb", "appendonly.aof", "appendonlydir"} {
			require.NoError(tw.t, os.RemoveAll(filepath.Join(filepath.Dir(tw.real[name].Conf), file)))
		}
		tw.twin(name).Wipe()
	case "start":
		if tw.fixedStart {
			require.NoError(tw.t, os.WriteFile(tw.real[name].Conf, tw.configs[name], 0o600))
		}
		require.NoError(tw.t, tw.real[name].Up())
		tw.twin(name).Start(false)
	case "save":
		v, err := tw.real[name].Do("SAVE")
		require.NoError(tw.t, err)
		require.Equal(tw.t, "OK", v.Str)
		tw.twin(name).Save()
	default:
		tw.twins.step(line)
	}
	tw.agree(line)
}

func (tw *storedTwins) agree(after string) {
	tw.world.Run(1500 * time.Millisecond)
	want, simIDs := tw.describe(tw.ids[0], func(name string) string { return tw.twin(name).Command("INFO").Str })
	tw.ids[0] = simIDs
	fixture.Until(tw.t, 20*time.Second, func() error {
		got, realIDs := tw.describe(tw.ids[1], func(name string) string {
			v, _ := tw.real[name].Do("INFO")
			return v.Str
		})
		if got != want {
			return fmt.Errorf("after %q\nreal:\n%s\nsimulated:\n%s", after, got, want)
		}
		tw.ids[1] = realIDs
		return nil
	})
}

// describe summarizes the INFO of the running servers. It numbers replication IDs in the order of their
// appearance in the script, and reduces offsets to their relations, because simulated commands have size 1.
func (tw *storedTwins) describe(known []string, info func(name string) string) (string, []string) {
	ids := slices.Clone(known)
	number := func(id string) int {
		if strings.Trim(id, "0") == "" {
			return 0
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
		return slices.Index(ids, id) + 1
	}
	var out strings.Builder
	firstOffset := map[string]string{}
	for _, name := range twinNames {
		if !tw.twin(name).Up() {
			continue
		}
		f := reply.InfoFields(info(name))
		keys, _, _ := strings.Cut(f["db0"], ",")
		fmt.Fprint(&out, name, " ", keys)
		for _, key := range []string{"role", "master_port", "master_link_status", "connected_slaves", "aof_enabled"} {
			fmt.Fprintf(&out, " %s=%s", key, f[key])
		}
		// A real server that is still writing a file in the background has not settled.
		writing := f["aof_rewrite_in_progress"] == "1" || f["aof_rewrite_scheduled"] == "1" || f["rdb_bgsave_in_progress"] == "1"
		fmt.Fprintf(&out, " writing=%t", writing)
		id, offset := f["master_replid"], f["master_repl_offset"]
		if firstOffset[id] == "" {
			firstOffset[id] = offset
		}
		fmt.Fprintf(&out, " ids=%d/%d same-offset=%t", number(id), number(f["master_replid2"]), offset == firstOffset[id])
		fmt.Fprintf(&out, " no-second=%t never-linked=%t", f["second_repl_offset"] == "-1", f["master_link_down_since_seconds"] == "-1")
		fmt.Fprintf(&out, " backlog=%s", f["repl_backlog_active"])
		fmt.Fprintf(&out, " resumable=%t", f["slave_repl_offset"] == offset)
		// Later servers also move the offset when they load or write an append-only file.
		if tw.release.Before(7, 2) {
			const onePing = "14" // a master can send one shortly after its start, whatever the period
			fmt.Fprintf(&out, " zero-offset=%t zero-aof=%t", offset == "0" || offset == onePing, f["aof_current_size"] == "0")
		}
		fmt.Fprintln(&out)
	}
	return out.String(), ids
}

func (tw *storedTwins) compareSettings() {
	words := func(v resp.Value) (out []string) {
		for _, e := range v.Elems {
			out = append(out, e.Str)
		}
		return out
	}
	for _, setting := range []string{"save", "appendonly"} {
		v, err := tw.real["M"].Do("CONFIG", "GET", setting)
		require.NoError(tw.t, err)
		require.Equal(tw.t, words(v), words(tw.twin("M").Command("CONFIG", "GET", setting)))
	}
}

// restartScripts have steps separated by commas. Each starts after one write has reached all servers.
var restartScripts = []struct {
	name       string
	fixedStart bool
	steps      string
}{
	{"detached replicas continue", false, `R SLAVEOF 127.0.0.1 0, T SLAVEOF T, M SET b 2, T SLAVEOF R, R SLAVEOF M, T SLAVEOF M,
		M SLAVEOF 127.0.0.1 0, M SLAVEOF NO ONE`},
	{"the master restarts", false, `save M, M SET b 2, R SLAVEOF 127.0.0.1 0, T SLAVEOF 127.0.0.1 0, kill M, start M, M SET c 3,
		term M, start M, T SLAVEOF M, term M, start M, T SLAVEOF 127.0.0.1 0, wipe M, start M, R SLAVEOF M`},
	{"a restarted replica is promoted", false, `M SET b 2, kill M, term R, start R, kill T, start T, R SLAVEOF NO ONE, R SET c 3,
		R CONFIG REWRITE, T SLAVEOF R, T CONFIG REWRITE, kill R, kill T, start T, T SLAVEOF 127.0.0.1 0, T CONFIG REWRITE,
		start R, term T, start T`},
	{"fixed start options", true, `T SLAVEOF NO ONE, T CONFIG REWRITE, T SET b 2, R SLAVEOF T, M SLAVEOF T, M CONFIG REWRITE,
		term T, term M, start T, wipe R, start R, start M`},
}

// A simulated server reports what a real one does after each kind of restart.
func TestSimulatedRestartsMatchServers(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for persistence := range persistenceLines {
			for _, script := range restartScripts {
				t.Run(persistence.String()+"/"+script.name, func(t *testing.T) {
					t.Parallel()
					tw := newStoredTwins(t, server, persistence, script.fixedStart)
					tw.agree("the first start")
					tw.compareSettings()
					tw.step("M SET a 1")
					for line := range strings.SplitSeq(script.steps, ",") {
						tw.step(strings.TrimSpace(line))
					}
				})
			}
		}
	})
}
