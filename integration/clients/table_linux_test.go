package clients

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var (
	onlyApplications = flag.String("applications", "", "run only the table's applications that match this regular expression")
	onlyEvents       = flag.String("events", "", "run only the table's events that match this regular expression")
	runPeer          = flag.Bool("peer", false, "run TestTableWithPeer")
)

const (
	// popLead is how long the idle pops have waited when an event begins.
	popLead = 4 * time.Second
	// callSlack allows for a busy machine. It is below popLead, so a pop whose timeout restarts is late.
	callSlack = 2500 * time.Millisecond
)

type path string

const (
	sentinelPort path = "sentinel"
	externalPort path = "external"
	asyncProxy   path = "proxy"
	initProxy    path = "init"
)

func (p path) isDirect() bool { return p == sentinelPort || p == externalPort }

type event string

const (
	failback        event = "failback"
	switchover      event = "switchover"
	failoverFrom    event = "failover-from"
	replicaRestart  event = "replica-restart"
	applyRestart    event = "apply-restart"
	crash           event = "crash"
	hang            event = "hang"
	hangEnds        event = "hang-ends" // the second half of hang
	powerCut        event = "power-cut"
	replicaPowerCut event = "replica-power-cut" // a round of powerCut whose host has no master
	powerReturns    event = "power-returns"     // the second half of powerCut
)

// events begin with the failback, because it never undoes a planned switchover.
var events = []event{failback, switchover, failoverFrom, replicaRestart, applyRestart, crash, hang, powerCut}

// cause returns when the group has a master again.
func (e event) cause(t *testing.T, g group, master int) {
	replica := (master + 1) % 3
	switch e {
	case failback:
		g.failBackTo(replica)
	case switchover:
		g.switchOver()
	case failoverFrom:
		g.failOverFrom(master)
	case replicaRestart:
		g.restartServer(replica)
	case applyRestart:
		g.restartAll()
		return // any host can be the master now
	case crash:
		g.signal(master, syscall.SIGKILL)
	case hang:
		g.signal(master, syscall.SIGSTOP)
	}
	if e != replicaRestart {
		awaitOtherMaster(t, g, master)
	}
}

// allows returns what an event may do on a path, given the group's longest pause.
func (e event) allows(p path, pause time.Duration) allowed {
	if e == crash || e == hang {
		may := afterFault
		may.oneError = e == crash && p == asyncProxy
		return may
	}
	if e == replicaPowerCut {
		return allowed{} // like a direct client, an application notices nothing
	}
	if e == powerCut {
		// Some libraries send a request again when its connection closes before the reply.
		return allowed{repeated: true, reconnects: true}
	}
	// Only a proxy keeps connections open, and apply restarts the proxies too.
	closes := (p.isDirect() && e != replicaRestart) || e == applyRestart
	return allowed{reconnects: closes, call: popTimeout + pause + callSlack}
}

// row is an application.
type row struct {
	name      string
	proxyOnly bool // redis-cli has no Sentinel mode, and socket.io would only repeat its libraries' results
	start     func(t *testing.T, bed *testbed.Bed, name string, e endpoint) subject
}

// rows gives the frameworks the hash tags of the manual if they use a cluster.
func rows(isSharded bool) (all []row) {
	tagged := func(tag, plain string) string {
		if isSharded {
			return tag
		}
		return plain
	}
	databasesUsed := 0
	add := func(name string, build func(t *testing.T, bed *testbed.Bed, name string) framework) {
		all = append(all, row{name, strings.HasPrefix(name, "socket.io"), func(t *testing.T, bed *testbed.Bed, name string, e endpoint) subject {
			databasesUsed++
			if !e.alone {
				e.database = databasesUsed
			}
			return build(t, bed, name).start(t, bed, name, e)
		}})
	}
	add("Celery", func(t *testing.T, _ *testbed.Bed, _ string) framework {
		if isSharded {
			return celery(t, "{unacked}", "task", "result", "requeue", "idle")
		}
		return celery(t, "", "task", "result", "requeue", "chord", "idle")
	})
	add("RQ", func(t *testing.T, _ *testbed.Bed, _ string) framework { return rq(t) })
	add("Sidekiq", func(t *testing.T, _ *testbed.Bed, _ string) framework { return sidekiq(t, tagged("{sidekiq}", "")) })
	// getWorkers lists the clients of all databases, and selects by the prefix.
	add("BullMQ", func(t *testing.T, _ *testbed.Bed, name string) framework {
		return bullMQ(t, tagged("{"+name+"}", name))
	})
	add("asynq", func(*testing.T, *testbed.Bed, string) framework { return asynqFramework })
	for _, adapter := range []string{"default", "sharded"} {
		add("socket.io-"+adapter, func(t *testing.T, bed *testbed.Bed, _ string) framework {
			f := socketIO(t, bed, adapter)
			f.lossy = true
			return f
		})
	}
	for _, l := range libraries {
		all = append(all, row{l.name, l.name == "redis-cli", func(t *testing.T, bed *testbed.Bed, name string, e endpoint) subject {
			return l.start(t, bed, name, e)
		}})
	}
	return all
}

// plan selects the applications of each path, by a regular expression, and the events.
type plan struct {
	paths  map[path]string
	events []event
	isPeer bool
	// isSharded makes the group from init a cluster.
	isSharded bool
	// ownProxies gives each application a proxy, whose client IDs show unreported reconnections.
	ownProxies bool
	// mapsToProxy makes the external port name a proxy instead of the servers, as in the Helm chart.
	mapsToProxy bool
}

func without(skipped ...event) []event {
	return slices.DeleteFunc(slices.Clone(events), func(e event) bool { return slices.Contains(skipped, e) })
}

// Planned events are invisible to every application on every path, and work resumes after a fault.
// A self-managed group has no apply --restart, and no hosts that could lose power.
//
// Rule: R-13, K-2.29, M-20, M-67, P-42, P-44, P-46, P-48, P-50, P-51, P-61.
func TestTable(t *testing.T) {
	tier.Nightly(t)
	t.Run("self-managed", plan{paths: map[path]string{sentinelPort: "", externalPort: "", asyncProxy: ""}, events: without(applyRestart, powerCut)}.run)
	t.Run("chart-sentinel", plan{paths: map[path]string{externalPort: ""}, events: without(applyRestart, powerCut), mapsToProxy: true}.run)
	t.Run("init", plan{paths: map[path]string{initProxy: ""}, events: events}.run)
	// A cluster fails back by the same switchover. RQ and asynq have no prefix for a hash tag.
	const tagged = "Celery|Sidekiq|BullMQ|socket.io-default|redis|valkey|rueidis"
	t.Run("cluster", plan{paths: map[path]string{initProxy: tagged}, events: without(failback), isSharded: true}.run)
}

// CI runs only this part of TestTable, because the libraries have intermittent faults of their own.
// Sidekiq needs no exception on this path.
func TestSidekiqThroughFailovers(t *testing.T) {
	t.Parallel()
	plan{paths: map[path]string{asyncProxy: "Sidekiq"}, events: []event{switchover, crash}, ownProxies: true}.run(t)
}

// This part of TestTable has each path, each library, and each event except the power cut.
func TestTableSample(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	for name, p := range map[string]plan{
		"self-managed": {
			paths:      map[path]string{sentinelPort: "go-redis|Celery", externalPort: "rueidis|node-redis", asyncProxy: "ioredis|phpredis|redis-rb|redis-cli"},
			events:     []event{failback, switchover, crash, hang},
			ownProxies: true,
		},
		"init": {paths: map[path]string{initProxy: "valkey-go|redis-py"}, events: []event{failoverFrom, replicaRestart, applyRestart}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p.run(t)
		})
	}
}

// The server's own Sentinel shows what the exceptions excuse. The test prints the symptoms.
func TestTableWithPeer(t *testing.T) {
	tier.OnRequest(t)
	if !*runPeer {
		tier.NotApplicable(t, "needs -peer")
	}
	plan{paths: map[path]string{sentinelPort: ""}, events: without(failback, failoverFrom, powerCut), isPeer: true}.run(t)
}

// cell is an application on a path.
type cell struct {
	row
	path    path
	subject subject
	starts  int
	found   symptoms
}

// table is a plan in progress.
type table struct {
	plan
	t      *testing.T
	bed    *testbed.Bed
	report *report
	group  group
	cells  []*cell
	writer *testbed.Writer // measures the pause
}

func (p plan) run(t *testing.T) {
	program(t, "redis-cli")
	tb := &table{plan: p, t: t}
	tb.bed, tb.report = reportingBed(t)
	paths := slices.Sorted(maps.Keys(p.paths))
	switch {
	case p.isSharded:
		tb.group = sharded{startManaged(t, tb.bed, "--shards 3", "")}
	case paths[0] == initProxy:
		tb.group = startManaged(t, tb.bed, "", databases)
	default:
		tb.group = startSelfManaged(t, tb.bed, p)
	}
	tb.group.settle()
	for _, r := range rows(p.isSharded) {
		for _, path := range paths {
			exists := !r.proxyOnly || !path.isDirect()
			if exists && matches(p.paths[path], r.name) && matches(*onlyApplications, r.name) {
				tb.cells = append(tb.cells, &cell{row: r, path: path})
			}
		}
	}
	// A proxy pauses writes before the master does, so it has the longest pause.
	measured := paths[max(0, slices.Index(paths, asyncProxy))]
	tb.writer = testbed.StartWriter(testbed.WriterOptions{Key: "pause", Connect: tb.group.endpoint(measured, "writer").dial, Pace: 50 * time.Millisecond})
	t.Cleanup(tb.writer.Abort)

	for _, e := range p.events {
		switch {
		case !matches(*onlyEvents, string(e)):
		case e == powerCut:
			tb.cutEachHost()
		default:
			master := tb.group.settle()
			tb.startMissing()
			tb.runEvent(e, master)
		}
	}
}

// startMissing starts the applications that do not work, so that each event is judged alone.
// It drops those that fail to start.
func (tb *table) startMissing() {
	var started []*cell
	for _, c := range tb.cells {
		isBroken := c.found[exited] != nil || c.found[stuck] != nil
		if isBroken {
			c.subject.stop()
		}
		if c.subject == nil || isBroken {
			c.starts++
			name := fmt.Sprint(c.name, "-", c.path, c.starts)
			c.subject = c.start(tb.t, tb.bed, name, tb.group.endpoint(c.path, name))
			started = append(started, c)
			if a, isLibrary := c.subject.(*application); isLibrary {
				a.wake(tb.t)
			}
		}
	}
	tb.await(started, "", func(path) allowed { return afterFault })
	for _, c := range started {
		if len(c.found) > 0 {
			tb.judge("start", "start", c)
			c.subject.stop()
			c.subject = nil
		}
	}
	tb.cells = slices.DeleteFunc(tb.cells, func(c *cell) bool { return c.subject == nil })
}

func (tb *table) runEvent(e event, master int) {
	t := tb.t
	for _, c := range tb.cells {
		c.subject.beginEvent(t)
	}
	time.Sleep(popLead)
	began := time.Now()
	e.cause(t, tb.group, master)
	if e != crash && e != hang {
		tb.group.settle()
	}
	for _, c := range tb.cells {
		c.subject.endEvent(t)
	}
	pause := func() time.Duration { return testbed.LongestPause(tb.writer.Attempts(), began, time.Now()) }
	allows := func(p path) allowed { return e.allows(p, pause()) }
	tb.await(tb.cells, e, allows)
	t.Logf("%s began at %s and paused writes for %d ms", e, began.Format(time.StampMilli), pause().Milliseconds())
	for _, c := range tb.cells {
		tb.judge(string(e), e, c)
	}
	if e == hang {
		tb.group.signal(master, syscall.SIGCONT)
		tb.awaitReturn(hangEnds)
	}
}

// await waits for the verdict on each cell. It does not wait for the cure of an excused symptom.
func (tb *table) await(cells []*cell, e event, allows func(path) allowed) {
	for deadline := time.Now().Add(workloadPatience); ; time.Sleep(pace) {
		pending := false
		for _, c := range cells {
			c.found = c.subject.symptoms(tb.t, allows(c.path))
			pending = pending || tb.unexcused(e, c).pending()
		}
		if !pending || time.Now().After(deadline) {
			return
		}
	}
}

// awaitReturn requires that the applications that waited for a hung master or a lost host resume once it is back.
func (tb *table) awaitReturn(e event) {
	waiting := slices.DeleteFunc(slices.Clone(tb.cells), func(c *cell) bool { return !c.found.pending() })
	tb.await(waiting, e, func(path) allowed { return afterFault })
	for _, c := range waiting {
		tb.judge(string(e), e, c)
	}
}

func (tb *table) unexcused(e event, c *cell) symptoms {
	s := symptoms{}
	for kind, details := range c.found {
		if c.found[exited] != nil && kind != exited {
			continue // it follows from the exit
		}
		for _, detail := range details {
			if tb.isPeer || !isExcused(c.name, c.path, e, kind, detail) {
				s.add(kind, "%s", detail)
			}
		}
	}
	return s
}

func (tb *table) judge(name string, e event, c *cell) {
	tb.report.run(tb.t, fmt.Sprintf("%s/%s/%s", name, c.path, c.name), func(t testing.TB) {
		wrong := tb.unexcused(e, c)
		if len(wrong) > 0 && !tb.isPeer {
			t.Errorf("%s", wrong)
		} else if len(c.found) > 0 {
			t.Logf("tolerated: %s", c.found)
		}
	})
}
