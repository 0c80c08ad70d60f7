package differential

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

var (
	seedList     = flag.String("seeds", "5", "the seeds to compare, such as 1-100 or 17,49; the default is a short one")
	concurrency  = flag.Int("pairs", 16, "number of comparisons that run concurrently, each with two groups")
	logDir       = flag.String("logs", "", "absolute directory for the report and the logs of runs in which gosentinel was worse")
	keepAll      = flag.Bool("keep", false, "keep the logs of all runs")
	longVariants = flag.Bool("long", false, "also run the regression tests that take over a minute")
)

func TestMain(m *testing.M) { os.Exit(netns.Main(m)) }

func needsTools(t *testing.T) {
	t.Helper()
	netns.Needs(t)
	fixture.NeedsRedis(t)
	for _, program := range []string{"nft", "haproxy"} {
		_, err := exec.LookPath(program)
		fixture.Needs(t, err == nil, program)
	}
}

func serverNamed(t *testing.T, name string) testbed.Programs {
	if name == defaultServer {
		return fixture.Programs
	}
	return fixture.Server(t, name)
}

func selectedSeeds(t *testing.T) (seeds []int) {
	for part := range strings.SplitSeq(*seedList, ",") {
		bounds := strings.SplitN(part, "-", 2)
		first, err := strconv.Atoi(bounds[0])
		require.NoError(t, err, "-seeds")
		last, err := strconv.Atoi(bounds[len(bounds)-1])
		require.NoError(t, err, "-seeds")
		require.LessOrEqual(t, first, last, "-seeds")
		for seed := first; seed <= last; seed++ {
			if !slices.Contains(seeds, seed) {
				seeds = append(seeds, seed)
			}
		}
	}
	return seeds
}

func TestNoWorseThanPeer(t *testing.T) {
	t.Parallel()
	needsTools(t)
	fixture.NeedsOriginal(t)
	fixture.Admit(t)
	compareSeeds(t, selectedSeeds(t), planOf, *logDir, newSlots(t))
}

func newSlots(t *testing.T) chan struct{} {
	require.Positive(t, *concurrency, "-pairs")
	return make(chan struct{}, *concurrency)
}

// compareSeeds runs the plans of the seeds, and writes the report and logs to dir unless that is "".
func compareSeeds(t *testing.T, seeds []int, planOf func(seed int) plan, dir string, slots chan struct{}) {
	r := &runner{t: t, planOf: planOf, dir: dir, diskLibrary: fixture.SlowDiskLibrary(t), servers: map[int]testbed.Programs{}, slots: slots}
	for _, seed := range seeds {
		r.servers[seed] = serverNamed(t, planOf(seed).server)
		if planOf(seed).has(stepClock) && r.clocks.binary == "" {
			r.clocks = offsetClocks{fixture.OffsetClockBinary(t), fixture.OffsetClockLibrary(t)}
		}
	}

	results := make([]series, len(seeds))
	var running sync.WaitGroup
	for k, seed := range seeds {
		r.slots <- struct{}{}
		running.Go(func() { results[k] = r.decide(seed) })
		// Starting a group takes much more CPU time than running it.
		time.Sleep(time.Second)
	}
	running.Wait()

	report := summary(seeds, results)
	for k, runs := range results {
		if len(runs) > 0 && runs[0].limit.extra > 0 {
			report += fmt.Sprintf("Known limit in seed %d: %s, for at most %v longer than with the peer\n", seeds[k], runs[0].limit.cause, outageMargin+runs[0].limit.extra)
		}
	}
	t.Log("\n" + report)
	for k, runs := range results {
		assert.False(t, runs.fails(), "seed %d: gosentinel was clearly worse in %d of %d runs", seeds[k], runs.recurrences(), len(runs))
		for number, run := range runs {
			report += "\n" + r.describe(seeds[k], number+1, run)
		}
	}
	if dir != "" {
		require.NoError(t, os.MkdirAll(dir, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "report.txt"), []byte(report), 0o644))
	}
}

func (r *runner) describe(seed, number int, run comparison) string {
	return fmt.Sprintf("Seed %d, run %d: %v\n%s", seed, number, r.planOf(seed), table(run))
}

type runner struct {
	t           *testing.T
	planOf      func(seed int) plan
	dir         string
	diskLibrary string
	clocks      offsetClocks
	servers     map[int]testbed.Programs // by seed
	slots       chan struct{}            // holds one element per running pair
}

// decide runs a seed until it has a verdict. The caller takes the slot for the first run,
// so that repeats do not queue behind all remaining seeds.
func (r *runner) decide(seed int) (runs series) {
	for runs.runsNeeded() > 0 {
		batch := make(series, runs.runsNeeded())
		errs := make([]error, len(batch))
		var running sync.WaitGroup
		for k := range batch {
			if len(runs) > 0 {
				r.slots <- struct{}{}
			}
			running.Go(func() {
				batch[k], errs[k] = r.compare(seed, len(runs)+k+1)
				<-r.slots
			})
		}
		running.Wait()
		if err := errors.Join(errs...); err != nil {
			r.t.Errorf("seed %d has no verdict: %v", seed, err)
			return runs
		}
		runs = append(runs, batch...)
	}
	return runs
}

func (r *runner) compare(seed, number int) (comparison, error) {
	var p pair
	defer func() { assert.NoError(r.t, p.close()) }()
	result, err := p.run(r.planOf(seed), r.servers[seed], r.newSide)
	if plan := r.planOf(seed); plan.option == nil && !plan.isCluster {
		result.limit = knownLimits[seed]
	}
	heading := r.describe(seed, number, result)
	if err != nil {
		heading = fmt.Sprintf("Seed %d, run %d failed: %v\n", seed, number, err)
	}
	r.t.Log(heading)
	wanted := *keepAll || err != nil || len(result.symptoms()) > 0
	if wanted && r.dir != "" {
		result.logs = filepath.Join(r.dir, fmt.Sprintf("seed%d-run%d", seed, number))
		assert.NoError(r.t, p.saveLogs(result.logs, heading))
	}
	return result, err
}
