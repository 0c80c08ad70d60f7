package property

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

const (
	pace = 50 * time.Millisecond
	// clientTimeout bounds how long a connection to a lost host can hide that writes have resumed.
	clientTimeout = 2 * time.Second
	// verdictAfter is how long a fault stays in place while writes do not resume. It leaves the checker
	// enough samples to measure more than limit.
	verdictAfter = limit + 5*time.Second
)

// group is a default group from init with host names, under the workload.
type group struct {
	*site.Machines
	t      *testing.T
	random *rand.Rand
	truth  *truth
	app    *workload.Application
	probes []*probe
	// master and replicas have the roles from the start of the round. The replicas are in a seeded order.
	master   *site.Host
	replicas []*site.Host
}

func startGroup(t *testing.T, server testbed.Programs, seed uint64) *group {
	options := site.Options{HostNames: true, DefaultStopTimeout: true, ServerLines: []string{"loadmodule " + buildModule(t)}}
	g := &group{t: t, random: rand.New(rand.NewPCG(seed, 0))}
	g.Machines = site.GenerateMachines(t, fixture.BedOf(t, server), options, site.Hardware{})
	// Hosts of both kinds can then lead a failover.
	for _, k := range g.random.Perm(hosts)[1:] {
		g.ResolveOwnNameToLoopback(g.Hosts[k])
	}
	t.Cleanup(g.keepLogs)
	g.Launch()
	g.AwaitHealthy()

	g.truth = &truth{hosts: g.Hosts}
	var sampler sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	sampler.Go(func() { g.truth.run(ctx) })
	t.Cleanup(func() {
		stop()
		sampler.Wait()
	})
	for k, h := range g.Hosts {
		g.startProbe(client{name: "the proxy of " + g.NameOf(h), host: k, embedded: true}, h.ProxyAddr)
	}
	var connections atomic.Int64
	g.app = workload.Start(func() (*testbed.Client, error) {
		h := g.Hosts[connections.Add(1)%hosts]
		return h.Dial(h.ProxyAddr, "app", clientTimeout)
	}, pace)
	t.Cleanup(g.app.Stop)
	g.settle()
	return g
}

func buildModule(t *testing.T) string {
	gcc, err := exec.LookPath("gcc")
	fixture.Needs(t, err == nil, "gcc")
	module := filepath.Join(t.TempDir(), "filter.so")
	out, err := exec.Command(gcc, "-shared", "-fPIC", "-o", module, "testdata/failing_module.c").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return module
}

// keepLogs copies the whole logs to the directory of the flag -logs.
func (g *group) keepLogs() {
	if *logDir == "" {
		return
	}
	dir := filepath.Join(*logDir, g.Bed.Programs.Release.String())
	require.NoError(g.t, os.MkdirAll(dir, 0o755))
	logs, err := filepath.Glob(filepath.Join(g.Bed.Dir, "*", "log"))
	require.NoError(g.t, err)
	for _, path := range logs {
		text, err := os.ReadFile(path)
		require.NoError(g.t, err)
		require.NoError(g.t, os.WriteFile(filepath.Join(dir, filepath.Base(filepath.Dir(path))+".log"), text, 0o644))
	}
}

func (g *group) index(h *site.Host) int { return slices.Index(g.Hosts, h) }

func (g *group) startProbe(c client, proxyAddr string) *probe {
	c.from = time.Now()
	p := &probe{client: c, Writer: testbed.StartWriter(testbed.WriterOptions{
		Key: fmt.Sprint("probe:", len(g.probes)), Pace: pace,
		Connect: func() (*testbed.Client, error) { return g.Hosts[c.host].Dial(proxyAddr, "app", clientTimeout) },
	})}
	g.t.Cleanup(p.Abort)
	g.truth.follow(p.Writer)
	g.probes = append(g.probes, p)
	return p
}

// poll waits for a condition, and reports whether it became true in time.
func poll(patience time.Duration, condition func() bool) bool {
	deadline := time.Now().Add(patience)
	for !condition() {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(samplePeriod)
	}
	return true
}

// hold keeps the faults in place for a minimum time, and then until writes have resumed or the checker can tell that they do not.
func (g *group) hold(minimum time.Duration) {
	time.Sleep(minimum)
	begin := time.Now()
	poll(verdictAfter, func() bool { return g.servedSince(begin) > 0 })
}

// servedSince returns the number of clients to which the group owes service, or 0 if one of them has had none since a time.
func (g *group) servedSince(begin time.Time) (served int) {
	samples := g.truth.since(begin)
	if len(samples) == 0 {
		return 0
	}
	for _, p := range g.probes {
		if !samples[len(samples)-1].owes(p.history()) {
			continue
		}
		if len(p.AcknowledgedSince(begin)) == 0 {
			return 0
		}
		served++
	}
	return served
}

// settle waits until the group can take the next fault, and assigns the roles for it. It also shows
// that the samples can meet the precondition, without which the checker would accept any run.
func (g *group) settle() {
	g.AwaitHealthy()
	g.master, g.replicas = g.Roles()
	for _, h := range g.replicas {
		address := g.NameOf(h) + h.ServerAddr[len(h.IP):]
		g.Await(func() error {
			out, err := g.master.Command("wait", site.Name, address).CombinedOutput()
			if err != nil {
				return fmt.Errorf("the group cannot do without %s: %s", address, out)
			}
			return nil
		})
	}
	g.random.Shuffle(len(g.replicas), func(a, b int) { g.replicas[a], g.replicas[b] = g.replicas[b], g.replicas[a] })
	begin := time.Now()
	g.Await(func() error {
		if g.servedSince(begin) != hosts {
			return errors.New("a healthy group does not meet the precondition, or does not serve every client")
		}
		return nil
	})
}

// requireNoLoss checks every write that has been acknowledged so far.
func (g *group) requireNoLoss() {
	require.NoError(g.t, g.app.AwaitProgress(workload.Round, site.Patience))
	require.NoError(g.t, g.app.Verify(site.Patience))
	c, err := g.master.Connect()
	require.NoError(g.t, err)
	defer c.Close()
	for _, p := range g.probes {
		lost, err := p.Lost(c)
		require.NoError(g.t, err)
		require.Empty(g.t, lost, "acknowledged writes through %s are lost", p.name)
	}
}

// play runs one round, and checks it from its first fault until the group is healthy again.
func (g *group) play(r round) {
	begin := time.Now()
	g.t.Logf("%s %s begins; the master is on %s", begin.Format(time.StampMilli), r, g.NameOf(g.master))
	// A group that never recovers ends the test, and still gets its verdict.
	defer g.judge(r, begin)
	end := r.condition.begin(g)
	r.event.run(g)
	end()
	g.settle()
	g.requireNoLoss()
}

func (g *group) judge(r round, begin time.Time) {
	samples := g.truth.since(begin)
	var worst pause
	for _, p := range g.probes {
		longest := longestPause(samples, p.history())
		if longest.length() > worst.length() {
			worst = longest
		}
		if longest.length() > limit {
			g.t.Errorf("%s: %s acknowledged no write for %.1f s from %s, although the precondition held; %s",
				r, p.name, longest.length().Seconds(), longest.from.Format(time.StampMilli), p.errorsIn(longest))
		}
	}
	// A long outage that the checker has excused deserves a look too.
	outage := g.app.Since(begin).LongestPause
	if max(worst.length(), outage) > limit {
		g.t.Logf("the ground truth:\n%s", timeline(samples))
	}
	g.t.Logf("%s: longest pause %.1f s under the precondition and %.1f s for the workload, in a round of %.0f s",
		r, worst.length().Seconds(), outage.Seconds(), time.Since(begin).Seconds())
}

// errorsIn describes the first and the last failure of a pause.
func (p *probe) errorsIn(during pause) string {
	failures := slices.DeleteFunc(p.Failures(), func(a testbed.Attempt) bool { return a.End.Before(during.from) || a.End.After(during.to) })
	if len(failures) == 0 {
		return "the client got no error"
	}
	return fmt.Sprintf("first error: %v; last error: %v", failures[0].Err, failures[len(failures)-1].Err)
}
