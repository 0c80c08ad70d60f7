package clients

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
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
	"publish":  1,
	"listen":   0,
}

// application is a library at work, behind an address that stands for the master.
type application struct {
	name, addr string
	prefix     string // of its keys
	pairs      bool
	steps      bool
	alone      bool // as atWork has it
	logs       []*journal
	did        map[string]*tally // by job
	client     int64             // number of the last one that the proxy has let in
}

// journal is the log of a process, read as it grows.
type journal struct {
	path string
	at   int64
}

// tally is what has come of a job since the phase began.
type tally struct {
	turns, last, again int
	lost, twice        []string // results that do not follow from those before
	errors, closed     []string
}

// allowed is what may happen at a change of the master.
type allowed struct {
	lost   bool // what was acknowledged and had reached no replica
	closed bool // connections on which something was on its way
	more   int  // changes but one: each may have a transaction begin anew
	moving bool // keys are on their way for a while: each WATCH of them comes to nothing till they are there
}

// atWork is what an application within this process is given.
type atWork struct {
	context.Context
	bed          *testbed.Bed
	addr, prefix string
	alone        bool // nothing is to be kept at the client
	say          func(line string)
}

// start runs a program that does the jobs, or all of them if there are none.
func (a *application) start(t *testing.T, bed *testbed.Bed, name string, argv, jobs []string) {
	t.Helper()
	host, port, err := net.SplitHostPort(a.addr)
	require.NoError(t, err)
	argv = append(append(argv[:len(argv):len(argv)], host, port, a.prefix), jobs...)
	a.logs = append(a.logs, &journal{path: start(t, bed, name, argv...).Log})
}

func (a *application) within(t *testing.T, bed *testbed.Bed, run func(atWork)) {
	t.Helper()
	a.logs = append(a.logs, &journal{path: within(t, bed, a.name, func(ctx context.Context, say func(string)) {
		run(atWork{Context: ctx, bed: bed, addr: a.addr, prefix: a.prefix, alone: a.alone, say: say})
	})})
}

// begin forgets what happened before.
func (a *application) begin(t testing.TB) {
	t.Helper()
	require.NoError(t, a.read())
	for job, did := range a.did {
		a.did[job] = &tally{last: did.last}
	}
	a.client = a.clients(t)
}

// clients is how many the proxy has let in so far, this one included.
func (a *application) clients(t testing.TB) int64 {
	t.Helper()
	c, err := testbed.DialTimeout(a.addr, "", patience)
	require.NoError(t, err)
	defer c.Close()
	v, err := c.Do("CLIENT", "ID")
	require.NoError(t, err)
	return v.Int
}

// goesOn waits until each job has had some more turns.
func (a *application) goesOn(t testing.TB, turns int) {
	t.Helper()
	require.NoError(t, a.read())
	from := map[string]int{}
	for job := range jobs {
		from[job] = a.job(job).turns
	}
	fixture.Until(t, patience, func() error {
		if err := a.read(); err != nil {
			return err
		}
		for job := range jobs {
			if did := a.job(job); did.turns < from[job]+turns {
				return fmt.Errorf("%s: %s has had %d more turns, want %d; errors: %s", a.name, job, did.turns-from[job], turns, briefly(did.errors))
			}
		}
		return nil
	})
}

// check looks at all that has happened since begin.
func (a *application) check(t testing.TB, may allowed) {
	t.Helper()
	connected := a.clients(t) - 1 - a.client
	require.NoError(t, a.read())
	t.Logf("%d new connections", connected)
	var wrong []string
	connections := 1
	if a.pairs {
		connections = 2
	}
	for job, did := range a.did {
		if may.closed {
			if len(did.errors) > connections {
				wrong = append(wrong, did.errors...)
			}
			continue
		}
		wrong = append(append(wrong, did.errors...), did.closed...)
		for _, twice := range did.twice {
			wrong = append(wrong, job+" was executed twice: "+twice)
		}
		if !may.lost {
			for _, lost := range did.lost {
				wrong = append(wrong, job+" was lost: "+lost)
			}
		}
		if a.steps && !may.moving && did.again > 1+may.more {
			wrong = append(wrong, fmt.Sprintf("%s began anew %d times", job, did.again))
		}
	}
	if !may.closed && connected > 0 {
		wrong = append(wrong, fmt.Sprintf("new connections to the proxy: %d", connected))
	}
	if len(wrong) > 0 {
		t.Errorf("%s", briefly(wrong))
	}
}

func (a *application) job(name string) *tally {
	if a.did[name] == nil {
		if a.did == nil {
			a.did = map[string]*tally{}
		}
		a.did[name] = &tally{}
	}
	return a.did[name]
}

// read takes what the logs have had since.
func (a *application) read() error {
	for _, log := range a.logs {
		lines, err := log.newLines()
		if err != nil {
			return err
		}
		for _, line := range lines {
			a.hear(line)
		}
	}
	return nil
}

// newLines returns the complete lines that were added since the previous call.
func (j *journal) newLines() (lines []string, err error) {
	f, err := os.Open(j.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, j.at, 1<<62))
	if err != nil {
		return nil, err
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	j.at += int64(len(text))
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines, nil
}

// hear takes a line of a log: the job, what has come of a turn, and more about it.
func (a *application) hear(line string) {
	job, rest, _ := strings.Cut(line, " ")
	what, more, _ := strings.Cut(rest, " ")
	step, known := jobs[job]
	did := a.job(job)
	n, err := strconv.Atoi(more)
	switch {
	case !known || what == "error" || what == "ok" && err != nil:
		did.errors = append(did.errors, line)
	case what == "ok":
		follows := fmt.Sprintf("%d follows %d", n, did.last)
		if step > 0 && n > did.last+step {
			did.twice = append(did.twice, follows)
		} else if step > 0 && n < did.last+step {
			did.lost = append(did.lost, follows)
		}
		did.last = n
		did.turns++
	case what == "again":
		did.again++
	default:
		did.closed = append(did.closed, line)
	}
}
