package bestcopy

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var (
	setNames    = flag.String("sets", "sample", "comma-separated sets to run: sample, base, matrix, pair, unequal, sentinels, synchronous, restores, retired or all")
	namePattern = flag.String("scenarios", "", "run only the scenarios whose names match this regular expression")
	serverName  = flag.String("server", "", "run every selected scenario on this server, such as redis-6.2 or valkey")
	withPeer    = flag.Bool("peer", false, "also run each scenario under Valkey's Sentinel")
	concurrency = flag.Int("groups", 30, "number of groups that run concurrently")
	logDir      = flag.String("logs", "", "absolute directory for the table and the logs of failing scenarios")
)

const (
	peerName = "valkey-9.1"
	// recoveryLimit is how long a group has to converge after its last process has returned.
	recoveryLimit = time.Minute
)

// matrixServers are the servers that are tested in addition to the default one.
var matrixServers = []string{"redis-6.2", "redis-8.8", "valkey-9.1"}

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

// trial is one scenario on one server.
type trial struct {
	scenario
	server     testbed.Programs
	gosentinel run
	peer       *run // nil if the peer does not run
}

// run is the result of a trial under one Sentinel implementation.
type run struct {
	outcome
	err      error // the scenario could not be run or measured
	injected bool  // the fault has begun
	logs     string
}

func (r run) String() string {
	if r.err != nil {
		return "error"
	}
	return r.outcome.String()
}

// TestBestCopyServes runs the selected scenarios, by default the sample, and prints the results.
func TestBestCopyServes(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	require.Positive(t, *concurrency, "-groups")
	trials := selectTrials(t)
	require.NotEmpty(t, trials, "the flags select no scenario")

	// Without a peer there is no comparison to keep fair, so a busy machine gets more time.
	limit := patience
	var peerProgram string
	if *withPeer {
		limit = recoveryLimit
		peerProgram = fixture.Server(t, peerName).Original
	}
	slots := make(chan struct{}, *concurrency)
	var running sync.WaitGroup
	launch := func(work func()) {
		slots <- struct{}{}
		running.Go(func() {
			work()
			<-slots
		})
	}
	for _, tr := range trials {
		launch(func() { tr.gosentinel = play(tr.scenario, tr.server, testbed.Ours, limit) })
		if *withPeer {
			launch(func() { tr.peer = playPeer(tr.scenario, tr.server, peerProgram, limit) })
		}
	}
	running.Wait()
	report(t, trials)
}

// selectTrials applies the flags. Unless -server is given, the sample and the base set run on the
// default server, and the scenarios of the other sets are distributed over the servers.
func selectTrials(t *testing.T) []*trial {
	pattern, err := regexp.Compile(*namePattern)
	require.NoError(t, err, "-scenarios")
	sets := strings.Split(*setNames, ",")
	if *setNames == "all" {
		sets = []string{"base", "matrix", "pair", "unequal", "sentinels", "synchronous", "restores", "retired"}
		if *serverName != "" {
			sets = slices.DeleteFunc(sets, func(set string) bool { return set == "matrix" })
		}
	}
	var trials []*trial
	for _, set := range sets {
		scenarios := scenariosOf(set)
		require.NotEmpty(t, scenarios, "-sets: there is no set %q", set)
		servers := serversOf(t, set)
		for _, s := range scenarios {
			// A hash keeps a scenario on its server when others are added.
			hash := sha256.Sum256([]byte(s.name()))
			server := servers[int(hash[0])%len(servers)]
			if !pattern.MatchString(s.name()) {
				continue
			}
			s.redis6 = server.Release.Is("redis-6.2")
			trials = append(trials, &trial{scenario: s, server: server})
		}
	}
	return trials
}

func scenariosOf(set string) []scenario {
	return slices.DeleteFunc(allScenarios(), func(s scenario) bool {
		switch set {
		case "sample":
			return !slices.Contains(sample, s.name())
		case "matrix":
			return s.set != "base"
		}
		return s.set != set
	})
}

func serversOf(t *testing.T, set string) []testbed.Programs {
	if *serverName != "" {
		return []testbed.Programs{fixture.Server(t, *serverName)}
	}
	var servers []testbed.Programs
	if set != "matrix" {
		servers = append(servers, fixture.Programs)
	}
	if set == "sample" || set == "base" {
		return servers
	}
	for _, name := range matrixServers {
		if !fixture.Programs.Release.Is(name) {
			servers = append(servers, fixture.Server(t, name))
		}
	}
	return servers
}

// play runs a scenario in a testbed of its own.
func play(s scenario, programs testbed.Programs, kind testbed.Kind, limit time.Duration) (result run) {
	bed, err := testbed.New(programs)
	if err != nil {
		return run{err: err}
	}
	g := newGroup(bed, s.groupOptions(kind))
	defer func() {
		result.logs += g.logs()
		err := bed.Close()
		if result.err == nil {
			result.err = err
		}
	}()
	servers, err := s.prepare(g)
	if err != nil {
		return run{err: fmt.Errorf("before the fault: %w", err)}
	}
	result.injected = true
	result.logs = fmt.Sprintf("The fault began at %s, when the master was %s.\n", time.Now().Format("15:04:05.000"), servers[theMaster].Name)
	result.err = s.inject(g, servers)
	if result.err != nil {
		return result
	}
	g.hasOperator = s.sentinels == allLoseFiles
	result.outcome, result.err = g.finalState(limit)
	if result.err == nil && result.writes > s.best() {
		result.err = fmt.Errorf("%d writes survived, but the scenario expects at most %d", result.writes, s.best())
	}
	if result.err == nil && kind == testbed.Ours && result.up {
		result.err = s.checkLossReport(g, result.writes)
	}
	return result
}

// checkLossReport compares the finding lost-writes with the writes that have survived.
//
// Rule: D-17.
func (s scenario) checkLossReport(g *group, survived int) error {
	written, text := slices.Max(slices.Collect(maps.Keys(g.checkpoints))), g.LostWrites()
	// Sentinels that restart with the servers have no position to compare. A synchronous group knows its cold starts.
	isWitnessed := !s.fault.stopsSentinels && s.sentinels == ""
	canKnow := isWitnessed || g.options.synchronous
	switch {
	case survived < written && text == "" && canKnow:
		return fmt.Errorf("%d of %d writes survived, but no Sentinel reports lost-writes", survived, written)
	case survived == written && text != "" && !strings.Contains(text, "may have lost"):
		return fmt.Errorf("no write was lost, but a Sentinel reports: %s", text)
	}
	return nil
}

// playPeer runs a scenario under the peer. The peer is not under test, so a group that it fails
// to prepare is replaced once.
func playPeer(s scenario, programs testbed.Programs, peerProgram string, limit time.Duration) *run {
	programs.Original = peerProgram
	result := play(s, programs, testbed.Original, limit)
	if !result.injected {
		result = play(s, programs, testbed.Original, limit)
	}
	return &result
}
