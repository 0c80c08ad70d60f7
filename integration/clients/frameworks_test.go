package clients

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// framework is one configuration of a program in testdata/frameworks.
type framework struct {
	name     string
	commands [][]string
	run      func(e endpoint, idleFile string) func(context.Context, func(string)) // replaces commands for a Go framework
	env      []string
	streams  []string // the kinds of operation that must complete
	// lossy says that Redis itself drops its messages if a subscription ends, so it then only has to resume.
	lossy bool
}

func bullMQ(t *testing.T, prefix string) framework {
	return framework{
		name: "BullMQ", commands: [][]string{{nodeWith(t, "bullmq"), testdata("frameworks/bullmq.js")}},
		env: []string{"PREFIX=" + prefix}, streams: []string{"job", "event", "delayed", "flow", "getWorkers", "idle"},
	}
}

func socketIO(t *testing.T, bed *testbed.Bed, adapter string) framework {
	return framework{
		name: "socket.io-" + adapter, commands: [][]string{{nodeWith(t, "@socket.io/redis-adapter"), testdata("frameworks/socketio.js")}},
		env:     []string{"ADAPTER=" + adapter, fmt.Sprintf("PORTS=%d,%d", bed.Port(), bed.Port())},
		streams: []string{"a-to-b", "b-to-a", "fetchSockets"},
	}
}

// socketIOAdapters returns the adapters that the server supports.
func socketIOAdapters(t *testing.T, bed *testbed.Bed, cluster bool) []framework {
	all := []framework{socketIO(t, bed, "default")}
	if !bed.Programs.Release.Before(7, 0) {
		sharded := socketIO(t, bed, "sharded")
		// A demoted cluster master ends its shard subscriptions, and still accepts SPUBLISH.
		sharded.lossy = cluster
		all = append(all, sharded)
	}
	return all
}

func celery(t *testing.T, prefix string, streams ...string) framework {
	app := []string{pythonWith(t, "celery"), testdata("frameworks/celeryapp.py")}
	return framework{
		name: "Celery", commands: [][]string{append(app, "worker", "celery"), append(app, "worker", "idle"), append(app, streams...)},
		env: []string{"PREFIX=" + prefix}, streams: streams,
	}
}

func rq(t *testing.T) framework {
	app := []string{pythonWith(t, "rq"), testdata("frameworks/rqapp.py")}
	return framework{
		name: "RQ", commands: [][]string{append(app, "worker", "job"), append(app, "worker", "idle"), append(app, "producer")},
		streams: []string{"job", "idle"},
	}
}

func sidekiq(t *testing.T, namespace string) framework {
	app := testdata("frameworks/sidekiqapp.rb")
	return framework{
		name: "Sidekiq", commands: [][]string{{program(t, "sidekiq"), "-r", app, "-q", "default", "-q", "low"}, {program(t, "sidekiq"), "-r", app, "-q", "idle"}, {program(t, "ruby"), app}},
		env: []string{"PREFIX=" + namespace}, streams: []string{"job", "second-queue", "ProcessSet", "idle"},
	}
}

// nodeWith returns the path of Node.js, and skips the test if an npm package is missing.
func nodeWith(t *testing.T, pkg string) string {
	path := program(t, "node")
	fixture.Needs(t, exec.Command(path, "-e", "require.resolve('"+pkg+"')").Run() == nil, pkg+" (npm)")
	return path
}

func (f framework) named(name string) framework {
	f.name = name
	return f
}

func startFrameworks(t *testing.T, bed *testbed.Bed, proxy string, frameworks ...framework) (all []*workload) {
	t.Helper()
	for _, f := range frameworks {
		all = append(all, f.start(t, bed, f.name, endpoint{proxy: proxy}))
	}
	return all
}

// start runs the framework under a name that is unique in the bed.
func (f framework) start(t *testing.T, bed *testbed.Bed, name string, e endpoint) *workload {
	t.Helper()
	w := &workload{framework: f, idleFile: filepath.Join(bed.Dir, name+".idle"), started: position{}, done: map[operation]int{}, failed: map[operation]bool{}}
	if f.run != nil {
		w.runWithin(t, bed, name, f.run(e, w.idleFile))
	}
	for i, command := range f.commands {
		w.runProgram(t, bed, fmt.Sprint(name, "-", i+1), slices.Concat(e.env(), []string{"IDLE=" + w.idleFile}, f.env, command))
	}
	return w
}

// switchOverAndCrash checks that the frameworks do not notice a switchover and resume after each crash.
// The crashes do not overlap with the recovery, because a Celery 5.2 worker can stall if it loses a
// connection while it is reconnecting, with or without a proxy.
func switchOverAndCrash(t *testing.T, r *report, all []*workload, switchOver func(testing.TB), crashes ...func(testing.TB)) {
	type phase struct {
		name   string
		change func(testing.TB)
		check  func(*workload, testing.TB)
	}
	phases := []phase{
		{"startup", func(testing.TB) {}, (*workload).completesAll},
		{"switchover", switchOver, (*workload).survivesSwitchover},
	}
	for i, crash := range crashes {
		phases = append(phases, phase{fmt.Sprint("crash-", i+1), crash, (*workload).resumes})
	}
	for _, phase := range phases {
		phase.change(r.on(t))
		// A framework that has failed would only repeat its failure in the next phase.
		all = slices.DeleteFunc(all, func(w *workload) bool {
			return !r.run(t, phase.name+"/"+w.name, func(t testing.TB) { phase.check(w, t) })
		})
	}
}

// In cluster mode the job queues need a hash tag, and report CROSSSLOT without one. With it they
// behave as in master mode while each shard in turn has a switchover, and then a crash.
//
// Rule: P-44, P-48, P-61, P-73, P-74.
func TestFrameworksInClusterMode(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	bed, r := reportingBed(t)
	fixture.Needs(t, bed.HasNetwork(), "127.0.0.0/8")
	// Kombu 5.2 does not prefix the key "unacked" in WATCH, so the tag must select that key's slot.
	frameworks := append(socketIOAdapters(t, bed, true), bullMQ(t, "{bull}"), celery(t, "{unacked}", "task", "result", "requeue"), sidekiq(t, "{sidekiq}"))
	unsupported := []framework{
		bullMQ(t, "").named("BullMQ-default"),
		sidekiq(t, "").named("Sidekiq-default"),
		celery(t, "", "task").named("Celery-default"),
		celery(t, "{other}", "requeue").named("Celery-other-tag"),
		celery(t, "{unacked}chords", "chord").named("Celery-chord"),
	}
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{NodeTimeout: 3 * time.Second})
	require.NoError(r.on(t), err)
	proxy := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	fixture.ProxyWith(r.on(t), bed, "proxy", proxy, "--cluster", c.Nodes[0].Addr(), "--hold", "60000")

	for _, w := range startFrameworks(t, bed, proxy, unsupported...) {
		r.run(t, "CROSSSLOT/"+w.name, func(t testing.TB) { w.failsWith(t, "hash to the same slot") })
	}
	var crashes []func(testing.TB)
	for shard := range c.Shards() {
		crashes = append(crashes, func(t testing.TB) {
			c.Shard(shard)[1].Kill()
			fixture.Until(t, patience, c.Shard(shard)[0].IsMaster)
		})
	}
	switchOverAndCrash(t, r, startFrameworks(t, bed, proxy, frameworks...), func(t testing.TB) {
		for shard := range c.Shards() {
			require.NoError(t, testbed.TakeOver(c.Shard(shard)[1].Redis, c.Shard(shard)[0].Redis, patience))
		}
		require.NoError(t, c.Settle(patience))
	}, crashes...)
}

// A stall within the hold time causes no error. After a longer one, Sidekiq and BullMQ resume, and a
// Celery worker may need a restart.
//
// Rule: SY-3, SY-23.
func TestFrameworksWhileReplicasStall(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	bed, r := reportingBed(t)
	c := fixture.Cluster(r.on(t), bed, testbed.ClusterOptions{DownAfter: fixture.LongDownAfter, Lines: []string{"#gosentinel sync-replicas mm 1"}})
	proxy := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	const hold = 6500 * time.Millisecond // that of a group from init
	fixture.Proxy(r.on(t), bed, "proxy", proxy, c.Name, c.Sentinels, "--hold", hold.String())
	patientSidekiq := sidekiq(t, "")
	patientSidekiq.env = append(patientSidekiq.env, "NETWORK_TIMEOUT=60")
	all := startFrameworks(t, bed, proxy, bullMQ(t, ""), patientSidekiq, celery(t, "", "task", "result"))
	stall := func(length time.Duration) {
		for _, replica := range c.Redis[1:] {
			replica.Signal(syscall.SIGSTOP)
			defer replica.Signal(syscall.SIGCONT)
		}
		time.Sleep(length)
	}
	check := func(phase string, check func(*workload, testing.TB)) {
		for _, w := range all {
			r.run(t, phase+"/"+w.name, func(t testing.TB) { check(w, t) })
		}
	}
	check("startup", (*workload).completesAll)
	stall(5 * time.Second)
	check("short stall", (*workload).completesAll)
	stall(3 * hold)
	time.Sleep(hold) // a worker that has got an error shuts down slowly
	for _, worker := range all[2].processes[:2] {
		if !worker.Running() {
			t.Log("a Celery worker has exited")
			require.NoError(t, worker.Start())
		}
	}
	check("long stall", (*workload).resumes)
}
