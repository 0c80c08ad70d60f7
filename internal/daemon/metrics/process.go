package metrics

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// Process counts what the daemon does. Its methods may be called from any goroutine, and their memory
// does not grow. They do nothing on a nil Process, which a Sentinel without metrics uses.
//
// Rule: O-10.
type Process struct {
	registry *prometheus.Registry
	started  time.Time

	late, save        prometheus.Histogram
	busy              prometheus.Counter
	stalls            prometheus.Counter
	inputs, saves     *prometheus.CounterVec
	lookups, events   *prometheus.CounterVec
	scripts, requests *prometheus.CounterVec
	failovers         *prometheus.CounterVec
	phases            *prometheus.HistogramVec
}

// Buckets in seconds.
var (
	fine   = []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, 1, 2.5}
	coarse = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 180}
)

// stall is how late a tick is that counts as one: it would restart the clocks of
// PING.
const stall = 150 * time.Millisecond

// NewProcess makes counters that are all 0.
func NewProcess() *Process {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	histogram := func(name, help string) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: fine})
	}
	p := &Process{
		registry:  prometheus.NewRegistry(),
		started:   time.Now(),
		late:      histogram("gosentinel_loop_lateness_seconds", "Delay of scheduled event loop ticks."),
		save:      histogram("gosentinel_save_duration_seconds", "Duration of configuration file writes, including fsync."),
		busy:      prometheus.NewCounter(prometheus.CounterOpts{Name: "gosentinel_loop_busy_seconds_total", Help: "Time the event loop has spent working."}),
		stalls:    prometheus.NewCounter(prometheus.CounterOpts{Name: "gosentinel_loop_stalls_total", Help: "Event loop ticks that were at least 150 ms late."}),
		inputs:    counter("gosentinel_inputs_total", "Inputs processed by the event loop.", "kind"),
		saves:     counter("gosentinel_saves_total", "Writes of the configuration file.", "result"),
		lookups:   counter("gosentinel_dns_lookups_total", "Host name lookups.", "result"),
		events:    counter("gosentinel_events_total", "Events published to subscribers.", "event"),
		scripts:   counter("gosentinel_scripts_total", "Finished script runs.", "result"),
		requests:  counter("gosentinel_http_requests_total", "HTTP requests served.", "route", "code"),
		failovers: counter("gosentinel_failovers_total", "Finished failovers and outages.", "role", "cause", "result"),
		phases: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "gosentinel_failover_phase_duration_seconds", Help: "Phase durations of failovers led by this Sentinel; writable spans SDOWN to the confirmed promotion.", Buckets: coarse,
		}, []string{"phase"}),
	}
	p.createSeries()
	p.registry.MustRegister(p.late, p.save, p.busy, p.stalls, p.inputs, p.saves, p.lookups, p.events, p.scripts, p.requests, p.failovers, p.phases)
	return p
}

// createSeries exports each counter at 0 before its first event. Otherwise the series would
// begin at 1, and increase() and rate() would miss that event.
//
// Rule: O-24a.
func (p *Process) createSeries() {
	create := func(counter *prometheus.CounterVec, values ...string) {
		for _, value := range values {
			counter.WithLabelValues(value)
		}
	}
	create(p.inputs, "tick", "link_up", "link_down", "answer", "hello", "request", "resolved", "persisted", "script", "other")
	create(p.saves, "ok", "error")
	create(p.lookups, "ok", "error")
	create(p.scripts, "ok", "failed", "killed")
	for name, level := range event.Levels() {
		if level != event.LevelDebug { // debug events are only logged
			create(p.events, name)
		}
	}
	for _, role := range []string{"leader", "voter", "observer"} {
		for _, cause := range []string{"down", "manual", "coordinated", "failback", "repair", "learnt", "cluster"} {
			create(p.failovers.MustCurryWith(prometheus.Labels{"role": role, "cause": cause}),
				"switched", "recovered", "confirmed", "not_elected", "no_good_replica", "promotion_timeout", "superseded", "abandoned", "removed")
		}
	}
	for _, name := range status.Phases {
		p.phase(name)
	}
}

// phase returns the histogram for a key of status.Report.Phases.
func (p *Process) phase(name string) prometheus.Observer {
	return p.phases.WithLabelValues(strings.TrimSuffix(name, "_us"))
}

// Turned counts a turn of the loop: how long it has worked, and how late it began,
// negative if it was not due.
func (p *Process) Turned(worked, late time.Duration) {
	if p == nil {
		return
	}
	p.busy.Add(worked.Seconds())
	if late >= 0 {
		p.late.Observe(late.Seconds())
	}
	if late >= stall {
		p.stalls.Inc()
	}
}

// Told counts an input of the core, by its kind.
func (p *Process) Told(kind string) {
	if p != nil {
		p.inputs.WithLabelValues(kind).Inc()
	}
}

// Event counts an event that subscribers were told.
func (p *Process) Event(name string) {
	if p != nil {
		p.events.WithLabelValues(name).Inc()
	}
}

// Saved counts a write of the file.
func (p *Process) Saved(took time.Duration, ok bool) {
	if p != nil {
		p.saves.WithLabelValues(result(ok)).Inc()
		p.save.Observe(took.Seconds())
	}
}

// LookedUp counts a look-up of a host name.
func (p *Process) LookedUp(ok bool) {
	if p != nil {
		p.lookups.WithLabelValues(result(ok)).Inc()
	}
}

// Script counts a run of a script that is over: ok, failed or killed.
func (p *Process) Script(result string) {
	if p != nil {
		p.scripts.WithLabelValues(result).Inc()
	}
}

// Served counts a request over HTTP, by its route.
func (p *Process) Served(route, code string) {
	if p != nil {
		p.requests.WithLabelValues(route, code).Inc()
	}
}

func result(ok bool) string {
	if ok {
		return "ok"
	}
	return "error"
}

// Reported counts what is over, and how long its phases took.
//
// Rule: O-38.
func (p *Process) Reported(r *status.Report) {
	if p == nil || r.Result == "unfinished" {
		return
	}
	p.failovers.WithLabelValues(r.Role, r.Cause, r.Result).Inc()
	if r.Role != "leader" || r.Result != "switched" {
		return
	}
	for _, name := range status.Phases {
		if us, ok := r.Phases[name]; ok {
			p.phase(name).Observe(float64(us) / 1e6)
		}
	}
}
