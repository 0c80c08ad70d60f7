package clients

import (
	"fmt"
	"maps"
	"strconv"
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
	batch = 5
)

// workload is a framework's running processes. They number the operations of each stream from 1,
// and print "start STREAM N", "done STREAM N" once the result has been checked, and "error TEXT".
type workload struct {
	framework
	processes []*testbed.Process
	logs      []*journal
	started   position
	done      map[operation]bool
	errors    []string
}

type operation struct {
	stream string
	n      int
}

// position is the number of an operation in each stream.
type position map[string]int

func (w *workload) read() error {
	for _, log := range w.logs {
		lines, err := log.newLines()
		if err != nil {
			return err
		}
		for _, line := range lines {
			kind, rest, _ := strings.Cut(line, " ")
			stream, number, _ := strings.Cut(rest, " ")
			n, _ := strconv.Atoi(number)
			switch kind {
			case "start":
				w.started[stream] = n
			case "done":
				if w.done[operation{stream, n}] {
					w.errors = append(w.errors, rest+" was done twice")
				}
				w.done[operation{stream, n}] = true
			case "error":
				w.errors = append(w.errors, rest)
			}
		}
	}
	return nil
}

// position returns the latest operations that have started.
func (w *workload) position(t testing.TB) position {
	t.Helper()
	require.NoError(t, w.read())
	return maps.Clone(w.started)
}

// await waits until unmet returns no problem. It gives up early if a process has exited, or
// with strict, if the framework has reported an error.
func (w *workload) await(t testing.TB, strict bool, unmet func() []string) {
	t.Helper()
	var problems []string
	_ = testbed.Until(workloadPatience, func() error { // problems has the outcome
		require.NoError(t, w.read())
		if problems = w.exited(); strict {
			problems = append(problems, w.errors...)
		}
		if len(problems) > 0 {
			return nil
		}
		if problems = unmet(); len(problems) == 0 {
			return nil
		}
		if n := len(w.errors); n > 0 {
			problems = append([]string{"latest error: " + w.errors[n-1]}, problems...)
		}
		return fmt.Errorf("%s is not done", w.name)
	})
	if len(problems) > 0 {
		t.Errorf("%s", briefly(problems))
		t.FailNow()
	}
}

func (w *workload) exited() (problems []string) {
	for _, p := range w.processes {
		if !p.Running() {
			problems = append(problems, p.Name+" has exited: "+p.Tail(300))
		}
	}
	return problems
}

// completesAll checks that each operation so far, and a batch more, is done exactly once, and that
// the framework has reported no error.
func (w *workload) completesAll(t testing.TB) {
	t.Helper()
	now := w.position(t)
	w.await(t, true, func() (problems []string) {
		for _, stream := range w.streams {
			for n := 1; n <= now[stream]+batch; n++ {
				if !w.done[operation{stream, n}] {
					problems = append(problems, fmt.Sprintf("%s %d is not done", stream, n))
				}
			}
		}
		return problems
	})
}

// resumes checks that each stream completes a batch of consecutive operations that start from now on.
func (w *workload) resumes(t testing.TB) {
	t.Helper()
	from := w.position(t)
	w.await(t, false, func() (problems []string) {
		for _, stream := range w.streams {
			run := 0
			for n := from[stream] + 1; n <= w.started[stream] && run < batch; n++ {
				if run++; !w.done[operation{stream, n}] {
					run = 0
				}
			}
			if run < batch {
				problems = append(problems, fmt.Sprintf("%s has not resumed after %d; %d has started", stream, from[stream], w.started[stream]))
			}
		}
		return problems
	})
	t.Logf("errors: %s", briefly(w.errors))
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
		return fmt.Errorf("no error contains %q: %s", text, briefly(append(w.exited(), w.errors...)))
	}))
}

func (w *workload) stop() {
	for _, p := range w.processes {
		p.Kill()
	}
}
