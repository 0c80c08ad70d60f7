package conformance

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var (
	firstSeed    = flag.Uint64("seed", 1, "seed of the first round; 0 takes it from the clock")
	rounds       = flag.Uint64("rounds", 2, "rounds without a switchover, per topology")
	switchovers  = flag.Uint64("switchovers", 2, "rounds with a switchover, per topology")
	sessionCount = flag.Int("sessions", 8, "concurrent sessions in a round, at most 100")
	episodeCount = flag.Int("episodes", 24, "episodes in a session")
	only         = flag.String("only", "", "play only pipelines and these episodes, such as watch,scan")
	threads      = flag.Int("threads", 3, "threads of the proxy that serves odd seeds; even seeds use one")
	shown        = flag.Int("history", 40, "requests that a failure prints")
	patience     = flag.Duration("patience", time.Minute, "how long a reply or a switchover may take")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *firstSeed == 0 {
		*firstSeed = uint64(time.Now().UnixMilli() % 1e9)
	}
	os.Exit(fixture.Main(m))
}

// Rule: P-43, P-44, P-46, P-47, P-48, P-49, P-52, P-53, P-61, P-79.
func TestSentinelMaster(t *testing.T) { conform(t, sentinelMaster) }

// Rule: P-63, P-64, P-65.
func TestReadOnlyEndpoint(t *testing.T) { conform(t, readOnlyEndpoint) }

// Rule: P-44, P-46.
func TestOneShard(t *testing.T) { conform(t, oneShard) }

// Rule: P-71, P-72, P-73.
func TestCluster(t *testing.T) { conform(t, wholeCluster) }

// conform runs the rounds of one topology. The same seeds give the same sessions, up to the
// point where a switchover makes a request fail.
func conform(t *testing.T, deploy func(*testing.T, *testbed.Bed) *deployment) {
	t.Parallel()
	bed := fixture.Bed(t)
	reference, err := bed.Redis("reference", testbed.RedisOptions{Lines: serverLines()})
	require.NoError(t, err)
	d := deploy(t, bed)
	patient := [2]subject{d.proxy(t, bed, 1, time.Minute), d.proxy(t, bed, *threads, time.Minute)}
	// This proxy fails requests during a switchover, which tests its claim that they were not executed.
	impatient := d.proxy(t, bed, 1, time.Millisecond)

	var steady, held, failed tally
	for round := range *rounds + *switchovers {
		seed, switches := *firstSeed+round, round >= *rounds
		var sessions []*session
		for i := range *sessionCount {
			sub := patient[seed%2]
			if switches && i%4 == 3 {
				sub = impatient
			}
			sessions = append(sessions, newSession(sub, reference.Addr(), 100*seed+uint64(i)))
		}
		var change func() error
		repeat := "-rounds 1 -switchovers 0"
		fixture.Until(t, *patience, d.ready)
		if switches {
			change, repeat = func() error { return d.change(seed) }, "-rounds 0 -switchovers 1"
		}
		if err := playRound(sessions, change); err != nil {
			t.Fatalf("%v\nto repeat the round on %s: -run '^%s$' -seed %d %s", err, bed.Programs.Release, t.Name(), seed, repeat)
		}
		for _, s := range sessions {
			switch {
			case !switches:
				steady.add(s.tally)
			case s.impatient:
				failed.add(s.tally)
			default:
				held.add(s.tally)
				s.requireBounds(t)
			}
		}
		if !switches {
			checkHangUps(t, patient[seed%2], reference, seed)
		}
		for _, r := range append(d.masters(), reference) {
			_, err := r.Do("FLUSHALL")
			require.NoError(t, err)
		}
	}
	t.Logf("without a switchover: %+v; with %d: %+v; with a hold of 1 ms: %+v", steady, *switchovers, held, failed)
}

// requireBounds limits what one switchover may cost a session whose requests wait for it.
// Each client has one request or one piece of state that it can lose.
func (s *session) requireBounds(t *testing.T) {
	t.Helper()
	clients := len(s.clients) + 1
	require.LessOrEqual(t, s.closed, clients, "connections of session %d that one switchover closed", s.seed)
	failed := 0
	for _, n := range s.errors {
		failed += n
	}
	require.LessOrEqual(t, failed, clients, "requests of session %d that one switchover made fail: %v", s.seed, s.errors)
}
