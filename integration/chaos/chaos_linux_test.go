package chaos

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/tier"
)

var (
	totalFaults = flag.Int("faults", 0, "run random schedules with at least this many faults in total")
	firstSeed   = flag.Uint64("seed", 0, "seed of the random schedules; 0 takes the time")
	roundTrip   = flag.Duration("delay", 0, "round trip between any two hosts")
	logDir      = flag.String("logs", "", "absolute directory in which to keep the logs of each group")
)

func TestMain(m *testing.M) { os.Exit(netns.Main(m)) }

// result is what one group went through.
type result struct {
	verdict
	server   string
	faults   map[string]int
	outcomes map[outcome]int
	outage   time.Duration // the longest without an acknowledged write, including faults that must stop the group
	failover time.Duration // the longest from a tolerated fault until both proxies serve
	recovery time.Duration // the longest from a repair until both proxies serve
	loads    int           // restarts in which a server with persistence loaded its files
	blocks   int           // failovers to an upgraded server that too few replicas could follow
}

func (r *result) faultCount() (n int) {
	for _, count := range r.faults {
		n += count
	}
	return n
}

// finish stops the clients and checks their history.
func (g *group) finish() *result {
	r := &g.result
	g.clients.stop()
	require.NoError(g.t, g.clients.readBack())
	err := g.clients.application.Verify(2 * patience)
	if err != nil {
		r.violations = append(r.violations, err.Error())
	}
	r.outcomes = map[outcome]int{}
	for _, history := range g.clients.keys {
		r.check(history)
		for _, o := range history {
			r.outcomes[o.outcome]++
		}
	}
	var from time.Time
	r.outage, from = g.clients.longestOutage()
	g.t.Logf("%d faults, operations %v, %d violations, %d lost writes, longest outage %v from %s",
		r.faultCount(), r.outcomes, len(r.violations), r.lost, r.outage.Round(time.Millisecond), from.Format(clockFormat))
	for _, n := range g.nodes() {
		assert.True(g.t, n.Running(), "%s has exited", n.Name)
	}
	return r
}

func (r *result) assertSafe(t *testing.T) {
	assert.Zero(t, r.lost, "acknowledged writes are lost")
	for _, violation := range r.violations[:min(3, len(r.violations))] {
		t.Error(violation)
	}
}

func faultNamed(name string) fault {
	return faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })]
}

// Rule: SY-3, SY-5, SY-8, SY-10, SY-11.
func TestShortSchedules(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	for i, schedule := range [][]string{
		{"stall all, then crash", "empty restart", "planned failover"},
		{"stall some, then crash", "restart Sentinels", "pause server"},
		{"minority with master", "one-way partition", "isolate server"},
	} {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) {
			t.Parallel()
			g := newGroup(t, setup{programs: fixture.Programs, k: 1, seed: uint64(i)})
			for _, name := range schedule {
				g.run(faultNamed(name))
			}
			g.finish().assertSafe(t)
		})
	}
}

// Rule: P-44, P-46.
func TestPopWhoseReplyIsLostRunsOnce(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := newGroup(t, setup{programs: fixture.Programs, k: 1})
	g.losePopReply()
	g.finish().assertSafe(t)
}

// The control shows that the faults lose writes without the mode, and that both checks notice.
func TestAsynchronousModeFailsTheChecks(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := newGroup(t, setup{programs: fixture.Programs})
	g.survive(faultNamed("stall all, then crash"))
	r := g.finish()
	require.Positive(t, r.lost)
	require.Contains(t, strings.Join(r.violations, "\n"), "is Illegal")
}

// Rule: SY-3, SY-4, SY-5, SY-6, SY-7, SY-8, SY-10, SY-13, SY-15, SY-16.
func TestRandomSchedules(t *testing.T) {
	tier.OnRequest(t)
	if *totalFaults == 0 {
		t.Skip("make chaos runs this test")
	}
	seed := *firstSeed
	if seed == 0 {
		seed = uint64(time.Now().Unix())
	}
	t.Logf("-seed %d", seed)
	var mu sync.Mutex
	var results []*result
	t.Cleanup(func() { t.Log("\n" + table(results)) })
	record := func(r *result) {
		mu.Lock()
		defer mu.Unlock()
		results = append(results, r)
	}
	all := plans()
	share := (*totalFaults + len(all) - 1) / len(all)
	for i, p := range all {
		t.Run(fmt.Sprintf("%d-%s", i+1, p), func(t *testing.T) {
			t.Parallel()
			s := setup{programs: fixture.Server(t, p.server), k: p.k, seed: seed + uint64(i), persistence: p.persistence}
			if p.upgradeTo == "" {
				record(runRandomSchedule(t, s, share))
				return
			}
			s.upgradeTo = fixture.Server(t, p.upgradeTo)
			runUpgrades(t, s, share, record)
		})
	}
}

// plan describes one of the groups of make chaos.
type plan struct {
	server, upgradeTo string
	k                 int
	persistence       persistence
}

func (p plan) String() string {
	if p.upgradeTo != "" {
		return fmt.Sprintf("%s-to-%s-k%d", p.server, p.upgradeTo, p.k)
	}
	return fmt.Sprintf("%s-k%d-%s", p.server, p.k, p.persistence.name)
}

func plans() (all []plan) {
	for _, server := range []string{"redis-7.0", "redis-8", "valkey-9"} {
		all = append(all,
			plan{server: server, k: 1, persistence: inMemory},
			plan{server: server, k: 2, persistence: inMemory},
			plan{server: server, k: 1, persistence: snapshots},
			plan{server: server, k: 1, persistence: everySecond},
			plan{server: server, k: 2, persistence: always},
			// A master that keeps its role forces a full sync on all replicas, so no second server may be lost.
			plan{server: server, k: 1, persistence: alwaysKeepingRole},
		)
	}
	for _, target := range []string{"redis-8", "valkey-9"} {
		all = append(all, plan{server: "redis-7.0", upgradeTo: target, k: 1}, plan{server: "redis-7.0", upgradeTo: target, k: 2})
	}
	return all
}

// runRandomSchedule runs each procedure once, in random order, and random rounds after each.
func runRandomSchedule(t *testing.T, s setup, faultCount int) *result {
	s.spareHosts = 2
	g := newGroup(t, s)
	procedures := []func(){
		g.restartAll,
		g.losePopReply,
		func() { g.replaceMember(true) },
		func() { g.replaceMember(false) },
	}
	if g.persistence.enabled() {
		procedures = append(procedures, g.restartFromFiles)
	}
	for done, i := range g.random.Perm(len(procedures)) {
		procedures[i]()
		for g.result.faultCount()*len(procedures) < faultCount*(done+1) {
			g.randomRound()
		}
	}
	r := g.finish()
	r.assertSafe(t)
	return r
}

// randomRound takes a healthy group through one to three faults and their repair.
func (g *group) randomRound() {
	var chosen []fault
	for range []int{1, 1, 2, 2, 3}[g.random.IntN(5)] {
		chosen = append(chosen, faults[g.random.IntN(len(faults))])
	}
	if len(chosen) == 1 && chosen[0].tolerated {
		g.survive(chosen[0])
	} else {
		g.overlap(chosen...)
	}
}

// table has one column for each server, and one for all.
func table(results []*result) string {
	byServer := map[string][]*result{}
	for _, r := range results {
		byServer[r.server] = append(byServer[r.server], r)
	}
	columns := append(slices.Sorted(maps.Keys(byServer)), "all")
	byServer["all"] = results
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "measure\t%s\n", strings.Join(columns, "\t"))
	row := func(name string, combine func(n int, r *result) int) {
		fmt.Fprint(w, name)
		for _, column := range columns {
			value := 0
			for _, r := range byServer[column] {
				value = combine(value, r)
			}
			fmt.Fprintf(w, "\t%d", value)
		}
		fmt.Fprintln(w)
	}
	injected := map[string]int{}
	for _, r := range results {
		maps.Copy(injected, r.faults)
	}
	for _, name := range slices.Sorted(maps.Keys(injected)) {
		row(name, func(n int, r *result) int { return n + r.faults[name] })
	}
	row("all faults", func(n int, r *result) int { return n + r.faultCount() })
	row("restarts that loaded persisted data", func(n int, r *result) int { return n + r.loads })
	row("blocked until an upgrade", func(n int, r *result) int { return n + r.blocks })
	row("operations checked", func(n int, r *result) int { return n + r.checked })
	row("unknown outcomes", func(n int, r *result) int { return n + r.outcomes[unknown] })
	row("refused operations", func(n int, r *result) int { return n + r.outcomes[refused] })
	row("violations", func(n int, r *result) int { return n + len(r.violations) })
	row("lost writes", func(n int, r *result) int { return n + r.lost })
	row("longest outage (ms)", func(n int, r *result) int { return max(n, int(r.outage.Milliseconds())) })
	row("longest after a tolerated fault (ms)", func(n int, r *result) int { return max(n, int(r.failover.Milliseconds())) })
	row("longest after a repair (ms)", func(n int, r *result) int { return max(n, int(r.recovery.Milliseconds())) })
	w.Flush()
	return text.String()
}
