package metrics

import (
	"cmp"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"gosentinel/internal/wire/reply"
	"gosentinel/sentinel/status"
)

// Source is where the values come from. An error of Masters, Details and Clusters is that
// of the scrape.
type Source struct {
	Masters  func() ([]status.Overview, error)
	Details  func() ([]status.Detail, error) // used with the level "instances" only
	Clusters func() ([]status.ClusterOverview, error)
	Vitals   func() (status.Vitals, error)
	Info     func() string               // INFO but for its sentinel section
	Failing  func() bool                 // reports cannot be written
	Expiry   func() map[string]time.Time // when the certificates end, by their use; none without TLS
	Proxies  func() []map[string]any     // the addresses that are kept for applications, as SENTINEL PROXY has them
	Version  string
	Revision string
	Redis    string // the version that we are compatible with
}

// Exporter answers scrapes.
type Exporter struct {
	source  Source
	level   string
	process *Process

	mu        sync.Mutex // one scrape at a time: they share the families
	masters   *masters
	instances *instances
}

// Scrapes at once beyond which another is refused.
const maxScrapes = 4

// NewExporter makes the exporter of a process. Level says how much of it: "process",
// "masters" or "instances".
//
// Rule: O-24, O-25.
func NewExporter(p *Process, s Source, level string) *Exporter {
	p.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return &Exporter{source: s, level: level, process: p, masters: newMasters(), instances: newInstances()}
}

// Handler serves /metrics.
func (e *Exporter) Handler() http.Handler {
	return promhttp.HandlerForTransactional(e, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, EnableOpenMetrics: true})
}

// Gather makes all families. done must be called when they have been written.
//
// Rule: O-25.
func (e *Exporter) Gather() (out []*dto.MetricFamily, done func(), err error) {
	e.mu.Lock()
	defer func() {
		if done == nil { // a panic must not block later scrapes or leave them partial families
			e.masters, e.instances = newMasters(), newInstances()
			e.mu.Unlock()
		}
	}()
	fail := func(err error) ([]*dto.MetricFamily, func(), error) { return nil, e.mu.Unlock, err }
	var all []status.Overview
	if e.level != "process" {
		if all, err = e.source.Masters(); err != nil {
			return fail(err)
		}
	}
	if out, err = e.process.registry.Gather(); err != nil {
		return fail(err)
	}
	v, err := e.source.Vitals()
	if err != nil {
		return fail(err)
	}
	out = append(out, e.vital(&v)...)
	out = append(out, e.masters.fill(all)...)
	if problems := problemFamily(&v, all); problems != nil {
		out = append(out, problems)
	}
	if causes := diagnosisFamily(&v, all); causes != nil {
		out = append(out, causes)
	}
	if e.level != "process" {
		clusters, err := e.source.Clusters()
		if err != nil {
			return fail(err)
		}
		out = append(out, clusterFamilies(clusters)...)
	}
	if e.level == "instances" {
		all, err := e.source.Details()
		if err != nil {
			return fail(err)
		}
		out = append(out, e.instances.fill(all)...)
	}
	return byName(out), e.mu.Unlock, nil
}

// byName sorts families and merges those that share a name. Parsers reject a whole
// scrape that has two HELP lines for one name.
//
// Rule: O-25.
func byName(all []*dto.MetricFamily) []*dto.MetricFamily {
	slices.SortStableFunc(all, func(a, b *dto.MetricFamily) int { return cmp.Compare(a.GetName(), b.GetName()) })
	out := all[:0]
	for _, f := range all {
		last := len(out) - 1
		if last < 0 || out[last].GetName() != f.GetName() {
			out = append(out, f)
			continue
		}
		// A copy, because families are reused by the next scrape.
		out[last] = &dto.MetricFamily{Name: f.Name, Help: f.Help, Type: f.Type, Metric: slices.Concat(out[last].Metric, f.Metric)}
	}
	return out
}

// fromINFO are metrics that have the value of a field of INFO, as redis_exporter
// takes them.
var fromINFO = []struct {
	name, field, help string
	counter           bool
}{
	{"redis_uptime_in_seconds", "uptime_in_seconds", "Seconds since the Sentinel started.", false},
	{"redis_process_id", "process_id", "Process ID of the Sentinel.", false},
	{"redis_connected_clients", "connected_clients", "Number of connected clients.", false},
	{"redis_connections_received_total", "total_connections_received", "Client connections accepted.", true},
	{"redis_rejected_connections_total", "rejected_connections", "Client connections rejected.", true},
	{"redis_commands_processed_total", "total_commands_processed", "Commands processed.", true},
	{"redis_net_input_bytes_total", "total_net_input_bytes", "Bytes received from clients.", true},
	{"redis_net_output_bytes_total", "total_net_output_bytes", "Bytes sent to clients.", true},
	{"redis_cpu_sys_seconds_total", "used_cpu_sys", "System CPU time in seconds.", true},
	{"redis_cpu_user_seconds_total", "used_cpu_user", "User CPU time in seconds.", true},
	{"redis_pubsub_channels", "pubsub_channels", "Number of Pub/Sub channels with subscribers.", false},
	{"redis_pubsub_patterns", "pubsub_patterns", "Number of Pub/Sub patterns with subscribers.", false},
}

// vital are the metrics of the process that are worked out at each scrape.
func (e *Exporter) vital(v *status.Vitals) (out []*dto.MetricFamily) {
	one := func(name, help string, kind dto.MetricType, value float64, labels ...string) {
		var names, values []string
		for i := 0; i+1 < len(labels); i += 2 {
			names, values = append(names, labels[i]), append(values, labels[i+1])
		}
		f := newFamily(name, help, kind, names...)
		f.add(value, values...)
		out = append(out, f.take())
	}
	gauge, counter := dto.MetricType_GAUGE, dto.MetricType_COUNTER
	info := reply.InfoFields(e.source.Info())
	for _, m := range fromINFO {
		value, err := strconv.ParseFloat(info[m.field], 64)
		if err != nil {
			continue
		}
		kind := gauge
		if m.counter {
			kind = counter
		}
		one(m.name, m.help, kind, value)
	}
	one("redis_start_time_seconds", "Unix time at which the Sentinel started.", gauge, float64(e.process.started.Unix()))
	one("redis_up", "Always 1 while the Sentinel responds.", gauge, 1)
	one("redis_sentinel_masters", "Number of monitored masters.", gauge, float64(v.Masters))
	one("redis_sentinel_tilt", "1 if the Sentinel is in TILT mode.", gauge, is(v.Tilt))
	one("redis_sentinel_running_scripts", "Number of running scripts.", gauge, float64(v.ScriptsRunning))
	one("redis_sentinel_scripts_queue_length", "Number of queued or running scripts.", gauge, float64(v.ScriptsQueued))
	one("redis_sentinel_simulate_failure_flags", "Flags set by SENTINEL SIMULATE-FAILURE.", gauge, float64(v.Simulated))
	one("gosentinel_build_info", "Always 1; the labels describe the gosentinel build.", gauge, 1, "version", e.source.Version, "revision", e.source.Revision, "goversion", runtime.Version(), "redis_version", e.source.Redis)
	one("gosentinel_current_epoch", "Current epoch of this Sentinel.", gauge, float64(v.Epoch))
	one("gosentinel_tilts_total", "Times the Sentinel has entered TILT mode.", counter, float64(v.Tilts))
	one("gosentinel_tilt_seconds_total", "Time spent in TILT mode.", counter, (v.TiltTime + v.TiltSince).Seconds())
	one("gosentinel_save_failing", "1 while the configuration file cannot be written.", gauge, is(v.SaveError != ""))
	one("gosentinel_hellos_sent_total", "Hello messages sent and acknowledged.", counter, float64(v.HellosSent))
	one("gosentinel_hellos_received_total", "Hello messages from peers that carried new information.", counter, float64(v.HellosReceived))
	one("gosentinel_hellos_dropped_total", "Hello messages dropped.", counter, float64(v.HellosDropped))
	one("gosentinel_history_failing", "1 while the failover history file cannot be written.", gauge, is(e.source.Failing()))
	expiry := newFamily("gosentinel_tls_certificate_expiry_timestamp_seconds", "Unix time at which the loaded TLS certificate expires.", gauge, "use")
	for use, end := range e.source.Expiry() {
		expiry.add(float64(end.Unix()), use)
	}
	if f := expiry.take(); f != nil {
		out = append(out, f)
	}
	return append(append(out, e.proxies()...), e.instanceInfo(info), votes(v), elections(v), links(v))
}

// proxies are the addresses that are kept for applications.
//
// Rule: P-113.
func (e *Exporter) proxies() (out []*dto.MetricFamily) {
	all := e.source.Proxies()
	for _, m := range []struct {
		name, help, field string
		unit              float64
	}{
		{"gosentinel_proxy_clients", "Number of clients connected to the embedded proxy.", "clients", 1},
		{"gosentinel_proxy_lease_seconds", "Time left on the embedded proxy's write lease.", "lease_ms_left", 1000},
		{"gosentinel_proxy_sentinels_connected", "Number of Sentinels that the embedded proxy is connected to.", "connected_sentinels", 1},
	} {
		f := newFamily(m.name, m.help, dto.MetricType_GAUGE, "proxy")
		for _, p := range all {
			n, _ := p[m.field].(int64) // 0 while its process cannot be asked
			f.add(float64(n)/m.unit, fmt.Sprint(p["id"]))
		}
		if x := f.take(); x != nil {
			out = append(out, x)
		}
	}
	return out
}

// instanceInfo is what redis_exporter says of the process.
func (e *Exporter) instanceInfo(info map[string]string) *dto.MetricFamily {
	f := newFamily("redis_instance_info", "Always 1; the labels describe the Sentinel process.", dto.MetricType_GAUGE,
		"maxmemory_policy", "os", "process_id", "redis_build_id", "redis_mode", "redis_version", "role", "run_id", "tcp_port")
	f.add(1, "", info["os"], info["process_id"], info["redis_build_id"], info["redis_mode"], info["redis_version"], "", info["run_id"], info["tcp_port"])
	return f.take()
}

func votes(v *status.Vitals) *dto.MetricFamily {
	f := newFamily("gosentinel_votes_total", "Vote requests handled by this Sentinel.", dto.MetricType_COUNTER, "result")
	for i, result := range []string{"refused", "stale", "renewed", "cast"} {
		f.add(float64(v.Votes[i]), result)
	}
	return f.take()
}

func elections(v *status.Vitals) *dto.MetricFamily {
	f := newFamily("gosentinel_elections_total", "Elections started by this Sentinel.", dto.MetricType_COUNTER, "result")
	f.add(float64(v.ElectionsWon), "won")
	f.add(float64(v.ElectionsLost), "lost")
	f.add(float64(v.ElectionsExpired), "expired")
	f.add(float64(v.ElectionsYielded), "yielded")
	return f.take()
}

func links(v *status.Vitals) *dto.MetricFamily {
	f := newFamily("gosentinel_links", "Number of command connections to instances and peers.", dto.MetricType_GAUGE, "kind", "state")
	for _, of := range []struct {
		kind  string
		links status.LinkCounts
	}{{"master", v.MasterLinks}, {"replica", v.ReplicaLinks}, {"sentinel", v.SentinelLinks}} {
		f.add(float64(of.links.Up), of.kind, "up")
		f.add(float64(of.links.Opening), of.kind, "opening")
		f.add(float64(of.links.Closed), of.kind, "closed")
	}
	return f.take()
}

var _ prometheus.TransactionalGatherer = (*Exporter)(nil)
