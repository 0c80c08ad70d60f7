package clients

import (
	"regexp"
	"slices"
)

// exception excuses a symptom that TestTableWithPeer has shown with the server's own Sentinel too.
// That test has no power cut, so those exceptions quote a run of TestTable.
type exception struct {
	applications string // a regular expression
	paths        []path
	events       []event
	symptom      symptom
	detail       string // a regular expression for the symptom's text, which begins with the job's name
	evidence     string // the server, event and output of that run
}

var (
	direct = []path{sentinelPort, externalPort}
	// On initProxy, an exception applies only to the events that close connections.
	closing = []path{sentinelPort, externalPort, initProxy}
	planned = []event{failback, switchover, failoverFrom, applyRestart}
)

var exceptions = []exception{
	// These libraries send a pop again with its whole timeout after a closed connection.
	{"go-redis|ioredis|redis-rb", closing, planned, late, "^wait ", "Redis 7.0, switchover or rolling restart: wait took 11.3 to 11.7 s, limit 8.8 s"},
	{"node-redis", closing, planned, late, "", "Redis 7.0, switchover: all 10 jobs were late"},
	// phpredis reconnects to the same server, and a replica accepts PUBLISH.
	{"phpredis", direct, planned, stuck, "^listen ", "Redis 7.0, switchover: listen does not resume"},
	{"phpredis", direct, planned, late, "^listen ", "the same run: listen took 20.6 s"},
	// Celery and RQ do not retry all of a worker's own commands.
	{"Celery", closing, planned, lost, "^(requeue|chord) ", "Valkey 9.1, switchover: the worker exits"},
	// A closed connection can also fall between a worker's pop and its acknowledgement. The table's rate
	// rarely shows that, so these runs sent about 90 tasks a second through eight switchovers.
	{"Celery", closing, planned, repeated, "", "Redis 7.0 and Valkey 9.1: 2 tasks ran twice on each"},
	{"Celery", closing, planned, lost, "^task ", "the same runs: 1 and 26 tasks were lost"},
	{"RQ", closing, planned, exited, "^RQ-[a-z0-9]+-1 ", "Valkey 9.1, switchover and rolling restart: the busy worker exits"},
	{"RQ", closing, planned, lost, "^job ", "the same runs"},
	{"RQ", append(closing, asyncProxy), []event{crash, hang, hangEnds, powerCut, powerReturns}, exited, "^RQ-[a-z0-9]+-1 ", "Redis 7.0, crash: the busy worker exits"},
	// Without a read timeout, a call waits for the hung master.
	{"Celery|RQ|BullMQ|ioredis|redis-py", direct, []event{hang}, stuck, "", "Redis 7.0, hang: no job resumes"},
	{"rueidis|valkey-go", direct, []event{hang}, stuck, "^(pop|wait) ", "Redis 7.0, hang: pop and wait do not resume"},
	{"go-redis", direct, []event{hang}, stuck, "^listen ", "Redis 7.0, hang: listen does not resume"},
	{"redis-rb", direct, []event{hang}, stuck, "^(pop|listen) ", "Redis 7.0, hang: pop and listen do not resume"},
}

func isExcused(application string, p path, e event, s symptom, detail string) bool {
	if p == initProxy && !e.allows(p, 0).reconnects {
		return false
	}
	return slices.ContainsFunc(exceptions, func(x exception) bool {
		isCell := matches("^("+x.applications+")$", application) && slices.Contains(x.paths, p) && slices.Contains(x.events, e)
		return isCell && x.symptom == s && matches(x.detail, detail)
	})
}

func matches(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
