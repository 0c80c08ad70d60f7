package progress

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	refreshPeriod = 250 * time.Millisecond
	// A log omits a step that is shorter than this.
	logDelay = 500 * time.Millisecond
	// A log repeats a step at this period, so that a reader can tell a wait from a hang.
	logPeriod = 10 * time.Second
)

// Step is what a subject, such as a host, is doing. The zero value is nothing.
type Step struct {
	Action string
	Wait   string `json:",omitempty"` // the reason for which the action waits
	// IsIdle marks a state such as "updated", which has no duration and is not logged.
	IsIdle bool `json:",omitempty"`
}

type row struct {
	subject string
	Step
	since      time.Time // of the action
	loggedWait string
	loggedAt   time.Time
}

func (r *row) text(now time.Time) string {
	text := r.subject + ": " + r.Action
	if !r.IsIdle {
		text += " (" + seconds(r.since, now) + ")"
	}
	if r.Wait != "" {
		text += "; waiting, because " + r.Wait
	}
	return text
}

// isDue reports whether a log needs a line for the row.
func (r *row) isDue(now time.Time) bool {
	switch {
	case r.IsIdle || now.Sub(r.since) < logDelay:
		return false
	case r.loggedAt.IsZero() || (r.loggedWait == "" && r.Wait != ""):
		return true
	}
	return now.Sub(r.loggedAt) >= logPeriod // a reason can have a figure that changes at every poll
}

// Screen describes the output of a Board.
type Screen struct {
	Out io.Writer
	// Size returns the terminal's size, or zeros for a log.
	Size func() (width, height int)
	// Escape makes text from a host safe to print on one line.
	Escape func(string) string
	// Wrap splits a step into lines that fit the terminal.
	Wrap func(text string, width int) []string
}

// Board prints lines and the current steps. In a terminal, it redraws the steps below the last line.
// It draws nothing while it has no step, so a prompt can use the terminal then.
//
// Rule: M-121.
type Board struct {
	screen Screen
	begun  time.Time
	stop   chan struct{}

	mu    sync.Mutex
	rows  []*row
	drawn int // lines on the terminal
}

// Start returns a Board, which the caller must close.
func Start(screen Screen) *Board {
	b := &Board{screen: screen, begun: time.Now(), stop: make(chan struct{})}
	go func() {
		for tick := time.Tick(refreshPeriod); ; {
			select {
			case <-b.stop:
				return
			case <-tick:
				b.update(func() {})
			}
		}
	}()
	return b
}

// Close removes the steps from the terminal.
func (b *Board) Close() {
	close(b.stop)
	b.update(func() { b.rows = nil })
}

// Print adds a line that stays.
func (b *Board) Print(line string) {
	b.update(func() { fmt.Fprintln(b.screen.Out, b.screen.Escape(line)) })
}

// Set replaces the step of a subject. The zero Step removes the subject.
func (b *Board) Set(subject string, step Step) {
	b.update(func() {
		k := slices.IndexFunc(b.rows, func(r *row) bool { return r.subject == subject })
		if k < 0 {
			k, b.rows = len(b.rows), append(b.rows, &row{subject: subject})
		}
		r := b.rows[k]
		if r.Action != step.Action || r.IsIdle {
			*r = row{subject: subject, since: time.Now()}
		}
		r.Step = step
		b.rows = slices.DeleteFunc(b.rows, func(r *row) bool { return r.Action == "" })
	})
}

// update makes a change while the terminal shows no steps, and then shows them.
func (b *Board) update(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.drawn > 0 {
		fmt.Fprintf(b.screen.Out, "\r\x1b[%dA\x1b[J", b.drawn)
		b.drawn = 0
	}
	change()
	rows := slices.Clone(b.rows)
	width, height := b.screen.Size()
	if width == 0 {
		b.log(rows, time.Now())
		return
	}
	b.draw(rows, width, height, time.Now())
}

func seconds(from, to time.Time) string { return to.Sub(from).Truncate(time.Second).String() }

func (b *Board) log(rows []*row, now time.Time) {
	for _, r := range rows {
		if r.isDue(now) {
			fmt.Fprintf(b.screen.Out, "[%s] %s\n", seconds(b.begun, now), b.screen.Escape(r.text(now)))
			r.loggedWait, r.loggedAt = r.Wait, now
		}
	}
}

// draw stays within the screen, because the cursor can return only over lines that it has counted.
func (b *Board) draw(rows []*row, width, height int, now time.Time) {
	if len(rows) == 0 {
		return
	}
	if len(rows) > height/2 {
		rows = slices.DeleteFunc(rows, func(r *row) bool { return r.IsIdle })
	}
	lines := []string{"Elapsed: " + seconds(b.begun, now)}
	for _, r := range rows {
		lines = append(lines, b.screen.Wrap(b.screen.Escape(r.text(now)), width)...)
	}
	lines = lines[:min(len(lines), max(height-1, 1))]
	fmt.Fprintln(b.screen.Out, strings.Join(lines, "\n"))
	b.drawn = len(lines)
}
