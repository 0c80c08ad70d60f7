package clients

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// subject is a running library or framework.
type subject interface {
	beginEvent(testing.TB)
	endEvent(testing.TB)
	// symptoms returns what is wrong so far. More time can cure stuck and lost.
	symptoms(testing.TB, allowed) symptoms
	stop()
}

// allowed is what may happen to a subject during an event.
type allowed struct {
	lost       bool          // work is lost or repeated, and calls take any time
	repeated   bool          // work is repeated, and calls take any time
	reconnects bool          // connections close and calls fail ...
	oneError   bool          // ... but only once for each connection of a library
	call       time.Duration // the longest call of a library, or 0 for any
	more       int           // master changes after the first, each of which can restart a transaction
	moving     bool          // slots move, so WATCH fails for a while
}

var afterFault = allowed{lost: true, reconnects: true}

type symptom string

const (
	exited    symptom = "exits"
	stuck     symptom = "stuck"
	lost      symptom = "loses"
	repeated  symptom = "repeats"
	late      symptom = "late"
	disturbed symptom = "errors"
)

// symptoms has the details of each symptom.
type symptoms map[symptom][]string

func (s symptoms) add(kind symptom, format string, args ...any) {
	s[kind] = append(s[kind], fmt.Sprintf(format, args...))
}

// pending reports whether waiting can change the verdict.
func (s symptoms) pending() bool { return s[exited] == nil && (s[stuck] != nil || s[lost] != nil) }

func (s symptoms) String() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(s)) {
		parts = append(parts, fmt.Sprintf("%s: %s", kind, briefly(s[kind])))
	}
	return strings.Join(parts, "\n")
}

// requireHealthy waits for the verdict on a subject whose event has ended.
func requireHealthy(t testing.TB, app subject, may allowed) {
	t.Helper()
	s := app.symptoms(t, may)
	for deadline := time.Now().Add(workloadPatience); s.pending() && time.Now().Before(deadline); s = app.symptoms(t, may) {
		time.Sleep(100 * time.Millisecond)
	}
	if len(s) > 0 {
		t.Errorf("%s", s)
		t.FailNow()
	}
}

// runner has a subject's processes and their output.
type runner struct {
	processes []*testbed.Process
	logs      []*journal
	stops     []func()
}

func (r *runner) runProgram(t *testing.T, bed *testbed.Bed, name string, argv []string) {
	t.Helper()
	p, err := bed.Program(name, argv...)
	require.NoError(t, err)
	r.processes, r.logs, r.stops = append(r.processes, p), append(r.logs, &journal{path: p.Log}), append(r.stops, p.Kill)
}

func (r *runner) runWithin(t *testing.T, bed *testbed.Bed, name string, run func(context.Context, func(string))) {
	t.Helper()
	path, stop := within(t, bed, name, run)
	r.logs, r.stops = append(r.logs, &journal{path: path}), append(r.stops, stop)
}

func (r *runner) stop() {
	for _, stop := range r.stops {
		stop()
	}
}

func (r *runner) exits() symptoms {
	s := symptoms{}
	for _, p := range r.processes {
		if !p.Running() {
			s.add(exited, "%s with status %d: %s", p.Name, p.ExitCode(), strings.Join(strings.Fields(p.Tail(400)), " "))
		}
	}
	return s
}

func (r *runner) eachNewLine(f func(string)) error {
	for _, log := range r.logs {
		lines, err := log.newLines()
		if err != nil {
			return err
		}
		for _, line := range lines {
			f(line)
		}
	}
	return nil
}

// journal is the log of a process, read as it grows.
type journal struct {
	path string
	at   int64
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
