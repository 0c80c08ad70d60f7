package trace

import (
	"encoding/json"
	"errors"
	"slices"

	"gosentinel/sentinel/status"
)

// otherBuild introduces a trace that another executable wrote.
func (r *reporter) otherBuild() {
	h := &r.p.Header
	r.line("written by another build, in trace format %d", h.Format)
	var boot map[string]any
	if r.listRecords && h.Segment == 0 && h.boot(&boot) == nil {
		if text, err := json.Marshal(boot); err == nil {
			r.line("configuration at startup (durations in nanoseconds, passwords omitted): %s", text)
		}
	}
	r.noteFallback()
}

// noteFallback reports, once, that re-execution has stopped.
func (r *reporter) noteFallback() {
	why := r.p.RecordedOnly
	if why == nil || r.fellBack || r.p.Strict {
		return
	}
	r.fellBack = true
	if d := (*Difference)(nil); errors.As(why, &d) {
		r.line("this version cannot re-execute the trace from record %d on, where its core behaves differently (--strict shows how)", d.Moment.Number)
	} else {
		r.line("this version cannot re-execute the trace: %v", why)
	}
	r.line("showing what was recorded, without re-executing it")
}

// noteRewordings shows each reworded message once, so that the reader can check that the meaning is the same.
func (r *reporter) noteRewordings(m Moment) {
	if len(m.Reworded) == 0 {
		return
	}
	r.rewordedRecords++
	if r.rewordings == nil {
		r.rewordings = map[Rewording]bool{}
	}
	limit := brief
	if r.listRecords {
		limit = complete
	}
	for _, w := range m.Reworded {
		if !r.rewordings[w] {
			r.rewordings[w] = true
			r.line("  text differs in record %d\n    recorded:     %s\n    this version: %s", m.Number, limit.quote(w.Recorded), limit.quote(w.Replayed))
		}
	}
}

// keep remembers the latest report of a master.
func (r *reporter) keep(report *status.Report) {
	r.reports = slices.DeleteFunc(r.reports, func(old *status.Report) bool { return old.Master == report.Master })
	r.reports = append(r.reports, report)
}

// recordedState stands in for the state of the core, which only re-execution
// can reconstruct.
func (r *reporter) recordedState(o ReportOptions) {
	if !o.Explain && !o.Dump {
		return
	}
	for _, report := range r.reports {
		r.line("\nrecorded outage report: %s", report.Text())
	}
	r.line("\nthe state of the core is not available here, because the trace was not re-executed to this point")
	if r.p.Executed > 0 {
		r.line("--until %d shows the last state that this version can reconstruct", r.p.Executed)
	}
	r.line("--dump lists every recorded input and effect; the build that wrote the trace can show the state")
}
