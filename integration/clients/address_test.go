package clients

import (
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// patience is for what has to happen in the end, on the busiest machine too.
const patience = 2 * time.Minute

// applications are the libraries again, each with a program that knows one address and
// nothing of Sentinels. It does all jobs at the same time, with the library's defaults.
var applications = []struct {
	name  string
	argv  func(*testing.T) []string
	apart [][]string // jobs of each process, for who can do one at a time only
	run   func(atWork)
	pairs bool // a job has two connections, by the slots of its keys
	steps bool // MULTI and what follows are sent one by one, so that the master may change between
}{
	{name: "redis-cli", run: shellJobs, steps: true},
	{name: "go-redis", run: goRedisJobs},
	{name: "rueidis", run: rueidisJobs, pairs: true},
	{name: "ioredis", argv: node("ioredis", "address/ioredis.js")},
	{name: "node-redis", argv: node("redis", "address/noderedis.js")},
	{name: "redis-py", argv: python("address/redispy.py")},
	{name: "phpredis", argv: php("address/phpredis.php"), steps: true,
		apart: [][]string{{"write"}, {"multi"}, {"watch"}, {"script"}, {"pipeline"}, {"push"}, {"pop"}, {"publish"}, {"listen"}}},
	{name: "ruby-redis", argv: ruby("address/rubyredis.rb")},
}

// Each library works through an address of its own, all with the same master. That one is
// moved by hand, in the way of the original and then coordinated: no library reports an
// error or makes a new connection, and nothing is executed twice. Then it dies: what was
// on its way may fail, once for each connection of a job, and all go on at the same address
// by themselves.
//
// Rule: P-42, P-44, P-46, P-50, P-51.
func TestApplicationsAtOneAddress(t *testing.T) {
	t.Parallel()
	program(t, "redis-cli")
	bed, r := reportingBed(t)
	// A busy machine is no reason for a failover, a dead process is one at once.
	c := fixture.Cluster(r.on(t), bed, testbed.ClusterOptions{DownAfter: 10 * time.Second, FailoverTimeout: 30 * time.Second,
		Lines: []string{"#gosentinel refused-after mm 100"}})
	all := startAll(t, bed, func(a *application) {
		a.prefix = a.name + ":"
		fixture.Proxy(r.on(t), bed, a.name+"-proxy", a.addr, c.Name, c.Sentinels, "--hold", "60000")
	})
	planned := func(words ...string) func(testing.TB) {
		return func(t testing.TB) {
			byHand(t, c, must(c.Master()), words...)
			require.NoError(t, c.Settle(patience))
		}
	}
	for _, tc := range []struct {
		name    string
		change  func(testing.TB)
		allowed allowed
	}{
		{"FAILOVER", planned(), allowed{lost: true}},
		{"FAILOVER COORDINATED", planned("COORDINATED", "TIMEOUT", "20000"), allowed{}},
		{"kill -9", func(t testing.TB) {
			old := must(c.Master())
			old.Kill()
			_, err := c.Agree(old, patience)
			require.NoError(t, err)
		}, allowed{lost: true, closed: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			workThrough(t, r, all, tc.change, tc.allowed)
		})
	}
}

// workThrough has all of them work before, during and after a change, and looks at what each
// has seen of it.
func workThrough(t *testing.T, r *report, all []*application, change func(testing.TB), bounds allowed) {
	t.Helper()
	for _, a := range all {
		a.goesOn(r.on(t), 10)
		a.begin(r.on(t))
	}
	change(r.on(t))
	for _, a := range all {
		r.run(t, a.name, func(t testing.TB) {
			a.goesOn(t, 10)
			a.check(t, bounds)
		})
	}
}

// startAll has each library that is here do all jobs, at an address of its own that open opens.
func startAll(t *testing.T, bed *testbed.Bed, open func(*application)) (all []*application) {
	t.Helper()
	for _, lib := range applications {
		var argv []string
		if !t.Run("has "+lib.name, func(t *testing.T) {
			if lib.argv != nil {
				argv = lib.argv(t)
			}
		}) || lib.argv != nil && argv == nil {
			continue
		}
		a := &application{name: lib.name, pairs: lib.pairs, steps: lib.steps, addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))}
		open(a)
		all = append(all, a)
		if lib.run != nil {
			a.within(t, bed, lib.run)
			continue
		}
		for i, jobs := range append(lib.apart, nil)[:max(1, len(lib.apart))] {
			a.start(t, bed, fmt.Sprint(lib.name, i+1), argv, jobs)
		}
	}
	return all
}
