package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gosentinel/internal/escape"
	"gosentinel/sentinel"
)

// Process counts what the daemon does. Its methods may be called from any goroutine
// and allocate nothing that grows; all of them do nothing with a nil Process, which
// is that of a Sentinel that nobody scrapes.
//
// Rule: O-10.
type Process struct {
	registry *prometheus.Registry

	late, save        prometheus.Histogram
	busy              prometheus.Counter
	stalls            prometheus.Counter
	inputs, saves     *prometheus.CounterVec
	lookups, events   *prometheus.CounterVec
	scripts, requests *prometheus.CounterVec
	failovers, ended  *prometheus.CounterVec
	lasted            *prometheus.GaugeVec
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
		ended:     counter("gosentinel_master_failovers_total", "Finished failover attempts for the master.", "master_name", "result"),
		lasted: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "gosentinel_master_last_failover_duration_seconds", Help: "Time from SDOWN to the confirmed promotion in the last failover led by this Sentinel.",
		}, []string{"master_name"}),
		phases: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "gosentinel_failover_phase_duration_seconds", Help: "Phase durations of failovers led by this Sentinel; writable spans SDOWN to the confirmed promotion.", Buckets: coarse,
		}, []string{"phase"}),
	}
	for _, result := range []string{"ok", "failed", "killed"} {
		p.scripts.WithLabelValues(result) // an alert sees the first one only if there was a 0 before it
	}
	p.registry.MustRegister(p.late, p.save, p.busy, p.stalls, p.inputs, p.saves, p.lookups, p.events, p.scripts, p.requests, p.failovers, p.ended, p.lasted, p.phases)
	return p
}

// meet has the counters of a master begin at 0: an alert sees the first failure only
// then.
func (p *Process) meet(master string) {
	master = escape.Encode(master)
	p.ended.WithLabelValues(master, "failed")
	p.ended.WithLabelValues(master, "switched")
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
func (p *Process) Reported(r *sentinel.Report) {
	if p == nil || r.Result == "unfinished" {
		return
	}
	master := escape.Encode(r.Master) // the client library panics on invalid UTF-8
	p.failovers.WithLabelValues(r.Role, r.Cause, r.Result).Inc()
	switch r.Result {
	case "switched":
		p.ended.WithLabelValues(master, "switched").Inc()
	case "not_elected", "no_good_replica", "promotion_timeout":
		p.ended.WithLabelValues(master, "failed").Inc()
	}
	if r.Role != "leader" || r.Result != "switched" {
		return
	}
	if us, ok := r.Phases["writable_us"]; ok {
		p.lasted.WithLabelValues(master).Set(float64(us) / 1e6)
	}
	for _, name := range sentinel.Phases {
		if us, ok := r.Phases[name]; ok {
			p.phases.WithLabelValues(name[:len(name)-len("_us")]).Observe(float64(us) / 1e6)
		}
	}
}
