package clients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// These durations are also in the programs in testdata/address.
const (
	popTimeout = 6 * time.Second
	// pace is the time between two turns of a job. At 100 ms, the table saturates two cores.
	pace = 400 * time.Millisecond
)

// jobs are what an application does, again and again, each with the number by which its
// results grow; 0 = they do not tell whether something was executed twice.
var jobs = map[string]int{
	"write":    1, // INCR and SET
	"multi":    1, // MULTI, two INCR that have to agree, EXEC
	"watch":    1, // WATCH, GET, MULTI, SET, EXEC
	"script":   1, // EVALSHA of INCR, and what the library does about NOSCRIPT
	"pipeline": 16,
	"push":     1, // RPUSH …
	"pop":      1, // … for who waits by BLPOP
	"wait":     0, // BLPOP with popTimeout, on a list that stays empty during an event
	"publish":  1,
	"listen":   0,
}

// idleJob leaves its connection idle while the file in $IDLE exists.
const idleJob = "write"

// application is a running library. It prints "JOB ok NUMBER" after each turn of a job, "JOB error TEXT"
// if the library gives up, "JOB again" for a transaction that was not executed, and "JOB closed"
// if the library reports a closed connection.
type application struct {
	library
	runner
	endpoint
	prefix   string // of its keys
	idleFile string
	client   int64 // the proxy's latest client ID, unless the library has reconnected

	mu      sync.Mutex // guards the fields below, which follow updates
	did     map[string]*tally
	readErr error
}

// tally is what has come of a job since the event began.
type tally struct {
	turns, last, again int
	turnsAtEnd         int  // when the event ended
	inDoubt            bool // the latest turn failed, and may have been executed
	returned           time.Time
	longest            time.Duration // of its calls
	succeeded          time.Time
	pause              time.Duration // the longest time between two results
	lost, twice        []string      // results that do not follow from those before
	errors, closed     []string
}

// atWork is what an application within this process is given.
type atWork struct {
	context.Context
	endpoint
	bed          *testbed.Bed
	name, prefix string
	idleFile     string
	say          func(line string)
}

// follow reads the output as it appears, and so measures the duration of each call.
func (a *application) follow(ctx context.Context) {
	for ctx.Err() == nil {
		a.mu.Lock()
		a.readErr = errors.Join(a.readErr, a.eachNewLine(a.record))
		a.mu.Unlock()
		time.Sleep(pace / 2)
	}
}

// wake ends the pop of the job "wait", so that its next one begins now.
func (a *application) wake(t testing.TB) {
	t.Helper()
	c, err := a.dial()
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Do("RPUSH", a.prefix+"idle", "0")
	require.NoError(t, err)
	a.client++
}

func (a *application) beginEvent(t testing.TB) {
	t.Helper()
	a.mu.Lock()
	for job, did := range a.did {
		a.did[job] = &tally{last: did.last, inDoubt: did.inDoubt, returned: time.Now(), succeeded: time.Now()}
	}
	a.mu.Unlock()
	a.wake(t)
	a.client = a.lastClientID(t)
}

func (a *application) endEvent(t testing.TB) {
	a.mu.Lock()
	defer a.mu.Unlock()
	require.NoError(t, a.eachNewLine(a.record))
	for _, did := range a.did {
		did.turnsAtEnd = did.turns
	}
}

// beginIdling stops idleJob, which keeps its connection.
func (a *application) beginIdling(t testing.TB) {
	require.NoError(t, os.WriteFile(a.idleFile, nil, 0o600))
}

func (a *application) endIdling(t testing.TB) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.job(idleJob).succeeded = time.Now()
	require.NoError(t, os.Remove(a.idleFile))
}

// pauses describes the longest time between two results on each kind of connection, which includes the pace.
func (a *application) pauses() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	pause := func(job string) time.Duration { return max(a.job(job).pause, time.Since(a.job(job).succeeded)) }
	var request time.Duration
	for _, job := range []string{"multi", "watch", "script", "pipeline", "push", "publish"} {
		request = max(request, pause(job))
	}
	return fmt.Sprintf("request %.1f s, idle connection %.1f s, BLPOP %.1f s, subscription %.1f s",
		request.Seconds(), pause(idleJob).Seconds(), pause("pop").Seconds(), pause("listen").Seconds())
}

// lastClientID counts the connections that the proxy has accepted, including the one for this query.
func (a *application) lastClientID(t testing.TB) int64 {
	t.Helper()
	c, err := a.dial()
	require.NoError(t, err)
	defer c.Close()
	v, err := c.Do("CLIENT", "ID")
	require.NoError(t, err)
	return v.Int
}

func (a *application) symptoms(t testing.TB, may allowed) symptoms {
	s := a.exits()
	a.mu.Lock()
	require.NoError(t, a.readErr)
	for job := range jobs {
		if job != idleJob || !exists(a.idleFile) {
			a.checkJob(s, job, may)
		}
	}
	for job, did := range a.did {
		problems := slices.Concat(did.errors, did.closed)
		if !may.reconnects && len(problems) > 0 {
			s.add(disturbed, "%s", briefly(problems))
		}
		if may.oneError && len(did.errors) > a.connections() {
			s.add(disturbed, "%s: %s", job, briefly(did.errors))
		}
	}
	a.mu.Unlock()

	// Some libraries reconnect without a report.
	if a.ownProxy && !may.reconnects && len(s) == 0 {
		a.client++
		if extra := a.lastClientID(t) - a.client; extra > 0 {
			s.add(disturbed, "%d new connections to the proxy", extra)
		}
	}
	return s
}

func (a *application) checkJob(s symptoms, job string, may allowed) {
	did, want := a.job(job), batch
	if job == "wait" {
		want = 1
	}
	if did.turns < did.turnsAtEnd+want {
		s.add(stuck, "%s has not resumed %q", job, did.errors[max(0, len(did.errors)-1):])
	}
	if may.lost {
		return
	}
	for _, text := range did.lost {
		s.add(lost, "%s: %s", job, text)
	}
	if may.repeated {
		return
	}
	for _, text := range did.twice {
		s.add(repeated, "%s: %s", job, text)
	}
	if may.call > 0 && did.longest > may.call {
		s.add(late, "%s took %.1f s, limit %.1f s", job, did.longest.Seconds(), may.call.Seconds())
	}
	if a.steps && !may.reconnects && !may.moving && did.again > 1+may.more {
		s.add(disturbed, "%s began again %d times", job, did.again)
	}
}

func (a *application) job(name string) *tally {
	if a.did[name] == nil {
		a.did[name] = &tally{returned: time.Now(), succeeded: time.Now()}
	}
	return a.did[name]
}

// record counts a line of output.
func (a *application) record(line string) {
	job, rest, _ := strings.Cut(line, " ")
	what, more, _ := strings.Cut(rest, " ")
	_, known := jobs[job]
	did := a.job(job)
	n, err := strconv.Atoi(more)
	switch {
	case !known || what == "error" || (what == "ok" && err != nil):
		did.errors, did.inDoubt = append(did.errors, line), true
	case what == "ok":
		did.recordResult(job, n)
	case what == "again":
		did.again++
	default:
		did.closed = append(did.closed, line)
		return // the call continues
	}
	did.longest, did.returned = max(did.longest, time.Since(did.returned)), time.Now()
}

func (did *tally) recordResult(job string, n int) {
	step := jobs[job]
	tooLow, tooHigh := n < did.last+step, n > did.last+step
	if job == "pop" {
		// Its results are the numbers of jobs, not a counter, so a gap is a loss.
		tooLow, tooHigh = tooHigh, tooLow
	} else if did.inDoubt {
		tooHigh = false
	}
	text := fmt.Sprintf("%d follows %d", n, did.last)
	if step > 0 && tooLow {
		did.lost = append(did.lost, text)
	}
	if step > 0 && tooHigh {
		did.twice = append(did.twice, text)
	}
	did.last, did.inDoubt = n, false
	did.pause, did.succeeded = max(did.pause, time.Since(did.succeeded)), time.Now()
	did.turns++
}
