package trace

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/sentinel"
	"gosentinel/sentinel/status"
)

// ReportOptions say what Report replays and shows.
type ReportOptions struct {
	// Path is the file to replay.
	Path string
	// Until is where the replay ends: `+12.3s` after the beginning of the file,
	// the number of a record, or the name of an event, at the first of it. ""
	// is the end of the file.
	Until string
	// Dump shows the whole state of the core there.
	Dump bool
	// Explain shows there, for every master, why things stand as they do.
	Explain bool
	// Strict fails where a trace of another build cannot be re-executed, instead
	// of showing the recorded effects from there on.
	Strict bool
}

// Report replays a file, lists its events and shows the state where it ends.
// It fails if the file is unreadable or damaged, if Until is not reached, or if
// the build that recorded it now produces other effects; the output up to that
// point is still written. A trace of another build that cannot be re-executed
// is shown as recorded, and is not an error.
func Report(w io.Writer, o ReportOptions) error {
	f, err := os.Open(o.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	p, err := Open(f)
	if err != nil {
		return fmt.Errorf("%s: %w", o.Path, err)
	}
	p.Strict = o.Strict
	h := &p.Header
	// Whether the state of another build can be shown is known only at the end,
	// so a dump of its trace lists the records on the way.
	r := reporter{w: bufio.NewWriter(w), p: p, listRecords: o.Dump && !o.Strict && !h.sameBuild()}
	until := r.until(o.Until)
	r.line("recorded by gosentinel %s; file %d of its process, opened because: %s", h.Version, h.Segment+1, h.Why)
	r.line("starts at %s", clockText(h.At))
	if !h.sameBuild() {
		r.otherBuild()
	}
	err = r.play(until)
	if err == nil && o.Until != "" && p.Limit == 0 && !r.reached {
		err = fmt.Errorf("%s: the trace ends before %q", o.Path, o.Until)
	}
	if d, ok := errors.AsType[*Difference](err); ok {
		r.last = d.Moment
		r.difference(d)
		o.Dump = true
	} else if p.RecordedOnly != nil {
		r.line("read %s, to %s; %d re-executed, %d shown as recorded",
			plural.Count(r.last.Number, "record"), sinceText(r.last.Since), p.Executed, r.last.Number-p.Executed)
	} else {
		r.line("replayed %s, to %s", plural.Count(r.last.Number, "record"), sinceText(r.last.Since))
	}
	if r.rewordedRecords > 0 {
		r.line("%s differed only in message text", plural.Count(r.rewordedRecords, "record"))
	}
	r.state(o)
	return errors.Join(err, r.w.Flush())
}

type reporter struct {
	w       *bufio.Writer
	p       *Player
	last    Moment
	reached bool

	listRecords bool             // show every input and effect, not only the events
	fellBack    bool             // the end of re-execution has been reported
	reports     []*status.Report // the latest recorded outage report of each master

	rewordedRecords int
	rewordings      map[Rewording]bool // those already shown
}

// line writes a line. Errors surface at the last Flush.
func (r *reporter) line(text string, args ...any) { fmt.Fprintf(r.w, text+"\n", args...) }

// until is the condition that text says; nil for a time, which the Player
// knows.
func (r *reporter) until(text string) func(Moment) bool {
	if text == "" {
		return func(Moment) bool { return false }
	}
	if n, err := strconv.Atoi(text); err == nil && text[0] != '+' {
		return func(m Moment) bool { return m.Number >= n }
	}
	if at, err := time.ParseDuration(text); err == nil {
		r.p.Limit = max(at, 1)
		return func(Moment) bool { return false }
	}
	return func(m Moment) bool {
		return slices.ContainsFunc(m.Effects, func(e sentinel.Effect) bool {
			a, ok := e.Action.(sentinel.Emit)
			return ok && a.Event.Name == text
		})
	}
}

// play replays until the condition holds or there is no more.
func (r *reporter) play(until func(Moment) bool) error {
	for !r.reached {
		m, err := r.p.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		r.last = m
		r.noteFallback()
		r.moment(m)
		r.noteRewordings(m)
		r.reached = until(m)
	}
	return nil
}

// moment shows the events of a record, or all of it.
func (r *reporter) moment(m Moment) {
	place := func() string { return fmt.Sprintf("%s %s #%d", clockText(m.At), sinceText(m.Since), m.Number) }
	if r.listRecords {
		r.line("%s %s", place(), complete.input(m.Input))
	}
	for _, e := range m.Effects {
		if a, ok := e.Action.(sentinel.KeepReport); ok {
			r.keep(a.Report)
		}
		if r.listRecords {
			r.line("  %s", complete.effect(e))
		} else if a, ok := e.Action.(sentinel.Emit); ok {
			r.line("%s %s", place(), a.Event.Line())
		}
	}
	if m.Died != "" {
		r.line("%s the core panicked when this was recorded, at: %s\n%s", place(), InputText(m.Input), m.Died)
	}
}

// difference shows both answers of the core.
func (r *reporter) difference(d *Difference) {
	m := d.Moment
	r.line("DIFFERENT at record %d, %s %s\ninput: %s", m.Number, clockText(m.At), sinceText(m.Since), InputText(m.Input))
	r.line("recorded effects: %d", len(d.Recorded))
	if d.Died != "" {
		r.line("  the core panicked: %s", d.Died)
	}
	r.effects(d.Recorded, m.Effects)
	r.line("replayed effects: %d", len(m.Effects))
	if m.Died != "" {
		r.line("  the core panicked: %s", m.Died)
	}
	r.effects(m.Effects, d.Recorded)
}

// effects lists effects, those with a > that others does not have there.
func (r *reporter) effects(es, others []sentinel.Effect) {
	for i, e := range es {
		sign := ">"
		if i < len(others) && r.p.same(es[i:i+1], others[i:i+1]) {
			sign = " "
		}
		r.line("%s %s", sign, EffectText(e))
	}
}

// state shows what is asked for of the core as it is now.
func (r *reporter) state(o ReportOptions) {
	c := r.p.Core()
	if o.Explain || o.Dump {
		r.line("\nafter record %d: %s", r.last.Number, InputText(r.last.Input))
		for _, e := range r.last.Effects {
			r.line("  %s", EffectText(e))
		}
	}
	if c == nil {
		r.recordedState(o)
		return
	}
	if o.Explain {
		r.line("")
		for _, name := range c.Masters() {
			_ = c.Explain(r.w, name) // of w, which Flush tells
		}
	}
	if o.Dump {
		r.line("")
		_ = c.Dump(r.w) // as above
	}
}

func clockText(at sentinel.Stamp) string {
	return time.UnixMilli(at.Wall).UTC().Format("2006-01-02T15:04:05.000Z")
}

func sinceText(d time.Duration) string { return "+" + strings.TrimPrefix(d.String(), "+") }
