package clients

import (
	"regexp"
	"slices"
)

// exception excuses a symptom that TestTableWithPeer has shown with the server's own Sentinel too.
type exception struct {
	applications string // a regular expression
	paths        []path
	events       []event
	symptom      symptom
	detail       string // a regular expression for the symptom's text, which begins with the job's name
	peer         string // the server, event and output of that run
}

var direct = []path{sentinelPort, externalPort}

var exceptions = []exception{
	// Without a read timeout, a call waits for the hung master.
	{"Celery|RQ|BullMQ|ioredis|redis-py", direct, []event{hang}, stuck, "", "Redis 7.0, hang: no job resumes"},
	{"rueidis|valkey-go", direct, []event{hang}, stuck, "^(pop|wait) ", "Redis 7.0, hang: pop and wait do not resume"},
	{"go-redis", direct, []event{hang}, stuck, "^listen ", "Redis 7.0, hang: listen does not resume"},
	{"redis-rb", direct, []event{hang}, stuck, "^(pop|listen) ", "Redis 7.0, hang: pop and listen do not resume"},
}

func isExcused(application string, p path, e event, s symptom, detail string) bool {
	return slices.ContainsFunc(exceptions, func(x exception) bool {
		isCell := matches("^("+x.applications+")$", application) && slices.Contains(x.paths, p) && slices.Contains(x.events, e)
		return isCell && x.symptom == s && matches(x.detail, detail)
	})
}

func matches(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
