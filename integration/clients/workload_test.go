package clients

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

const (
	// workloadPatience exceeds BullMQ's 30 s for noticing a stalled job and Celery's result timeout.
	workloadPatience = time.Minute
	// batch is how many operations of each stream show that a framework works.
	batch = 3
)

// workload is a running framework. It numbers the operations of each stream from 1, and prints
// "start STREAM N", "done STREAM N" once the result has been checked, "error STREAM N TEXT" if
// the call that starts it fails, and "error TEXT" for other errors.
type workload struct {
	framework
	runner
	idleFile string // while it exists, the stream "idle" pauses, so that its worker waits

	started position
	done    map[operation]int // how often
	failed  map[operation]bool
	errors  []string

	before, after position // the event that is being checked
}

type operation struct {
	stream string
	n      int
}

// position is the number of an operation in each stream.
type position map[string]int

func (w *workload) read() error {
	return w.eachNewLine(func(line string) {
		kind, rest, _ := strings.Cut(line, " ")
		var op operation
		_, _ = fmt.Sscanf(rest, "%s %d", &op.stream, &op.n) // most errors name no operation
		switch kind {
		case "start":
			w.started[op.stream] = op.n
		case "done":
			w.done[op]++
		case "error":
			w.failed[op] = true
			w.errors = append(w.errors, rest)
		}
	})
}

// position returns the latest operations that have started.
func (w *workload) position(t testing.TB) position {
	t.Helper()
	require.NoError(t, w.read())
	return maps.Clone(w.started)
}

func (w *workload) beginEvent(t testing.TB) {
	w.before, w.errors = w.position(t), nil
	require.NoError(t, os.WriteFile(w.idleFile, nil, 0o600))
}

func (w *workload) endEvent(t testing.TB) {
	w.after = w.position(t)
	require.NoError(t, os.RemoveAll(w.idleFile))
}

func (w *workload) symptoms(t testing.TB, may allowed) symptoms {
	require.NoError(t, w.read())
	s := w.exits()
	for _, stream := range w.streams {
		if !w.hasResumed(stream) {
			s.add(stuck, "%s has not resumed after %d; %d has started; errors: %s", stream, w.after[stream], w.started[stream], briefly(w.errors))
			continue
		}
		if may.lost || (w.lossy && may.reconnects) {
			continue
		}
		for n := w.before[stream] + 1; n <= w.after[stream]+batch; n++ {
			op := operation{stream, n}
			if w.done[op] == 0 && !w.failed[op] {
				s.add(lost, "%s %d", stream, n)
			}
			if w.done[op] > 1 && !may.repeated {
				s.add(repeated, "%s %d", stream, n)
			}
		}
	}
	if !may.reconnects && len(w.errors) > 0 {
		s.add(disturbed, "%s", briefly(w.errors))
	}
	return s
}

// hasResumed reports whether a batch of consecutive operations has started after the event, and is done.
func (w *workload) hasResumed(stream string) bool {
	run := 0
	for n := w.after[stream] + 1; n <= w.started[stream] && run < batch; n++ {
		run++
		if w.done[operation{stream, n}] == 0 {
			run = 0
		}
	}
	return run == batch
}

// completesAll checks that each operation so far, and a batch more, is done exactly once, and that
// the framework has reported no error.
func (w *workload) completesAll(t testing.TB) {
	t.Helper()
	w.endEvent(t)
	requireHealthy(t, w, allowed{})
}

// resumes checks that each stream completes a batch of consecutive operations that start from now on.
func (w *workload) resumes(t testing.TB) {
	t.Helper()
	w.endEvent(t)
	requireHealthy(t, w, afterFault)
}

func (w *workload) survivesSwitchover(t testing.TB) {
	t.Helper()
	if w.lossy {
		w.resumes(t)
	} else {
		w.completesAll(t)
	}
}

// failsWith checks that the framework reports an error that contains text, and then stops it.
func (w *workload) failsWith(t testing.TB, text string) {
	t.Helper()
	defer w.stop()
	require.NoError(t, testbed.Until(workloadPatience, func() error {
		require.NoError(t, w.read())
		for _, e := range w.errors {
			if strings.Contains(e, text) {
				t.Logf("%.300s", e)
				return nil
			}
		}
		return fmt.Errorf("no error contains %q: %s", text, briefly(append(w.exits()[exited], w.errors...)))
	}))
}
