package clients

import (
	"context"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// patience is for what has to happen in the end, on the busiest machine too.
const patience = 2 * time.Minute

// library is a program that does all jobs concurrently, with a client library's default options.
type library struct {
	name  string
	argv  func(*testing.T) []string // skips the test if something is missing
	run   func(atWork)              // replaces argv within this process
	apart bool                      // each job needs its own process
	pairs bool                      // a job has two connections, by the slots of its keys
	steps bool                      // MULTI and what follows are sent one by one, so that the master may change between
}

var libraries = []library{
	{name: "go-redis", run: goRedisJobs},
	{name: "rueidis", run: rueidisJobs, pairs: true},
	{name: "valkey-go", run: valkeyJobs, pairs: true},
	{name: "ioredis", argv: node("ioredis", "address/ioredis.js")},
	{name: "node-redis", argv: node("redis", "address/noderedis.js")},
	{name: "redis-py", argv: python("address/redispy.py")},
	{name: "redis-rb", argv: ruby("address/rubyredis.rb")},
	{name: "phpredis", argv: php("address/phpredis.php"), steps: true, apart: true},
	{name: "redis-cli", run: shellJobs, steps: true},
}

func (l library) connections() int {
	if l.pairs {
		return 2
	}
	return 1
}

// start runs the library under a name that is unique in the bed. All its keys are in one slot.
func (l library) start(t *testing.T, bed *testbed.Bed, name string, e endpoint) *application {
	t.Helper()
	a := &application{library: l, endpoint: e, prefix: "{" + name + "}:", idleFile: filepath.Join(bed.Dir, name+".idle"), did: map[string]*tally{}}
	env := append(e.env(), "PREFIX="+a.prefix, "IDLE="+a.idleFile)
	switch {
	case l.run != nil:
		a.runWithin(t, bed, name, func(ctx context.Context, say func(string)) {
			l.run(atWork{Context: ctx, endpoint: e, bed: bed, name: name, prefix: a.prefix, idleFile: a.idleFile, say: say})
		})
	case l.apart:
		argv := slices.Concat(env, l.argv(t))
		for job := range jobs {
			a.runProgram(t, bed, name+"-"+job, append(slices.Clip(argv), job))
		}
	default:
		a.runProgram(t, bed, name, slices.Concat(env, l.argv(t)))
	}
	ctx, cancel := context.WithCancel(t.Context())
	a.stops = append(a.stops, cancel)
	go a.follow(ctx)
	return a
}
