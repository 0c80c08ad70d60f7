package proxyd

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gosentinel/internal/proxy/engine"
)

const maxScrapes = 4 // concurrent ones

func metricsHandler(m *monitor) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes, EnableOpenMetrics: true})
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("gosentinel_proxy_"+name, help, labels, nil)
}

// docs/spec/metrics.tsv lists these in the group "proxy".
var (
	requestsDesc        = describe("requests_total", "Commands read from clients.")
	errorsDesc          = describe("errors_total", "Error replies sent to clients, by source: server or proxy.", "source")
	durationDesc        = describe("request_duration_seconds", "Time from reading a request to releasing its reply, without blocking commands.")
	commandsDesc        = describe("commands_total", "Commands read from clients, by name.", "command")
	commandDurationDesc = describe("command_duration_seconds", "The same as request_duration_seconds, by command. A transaction counts as exec.", "command")
	retriesDesc         = describe("retries_total", "Requests that were sent to a server again.")
	clientsDesc         = describe("client_connections", "Connected clients, by endpoint: main or read-only.", "endpoint")
	closedDesc          = describe("closed_clients_total", "Clients that the proxy closed, by reason: max-clients, buffer-limit, idle-timeout or state-lost.", "reason")
	serversDesc         = describe("server_connections", "Open connections that carry client requests to servers, or confirm them.")
	connectFailuresDesc = describe("connect_failures_total", "Failed attempts to connect to a server.")
	bufferedDesc        = describe("buffered_bytes", "Bytes that count toward total-buffer-limit.")
	sourcesDesc         = describe("topology_sources", "Sentinels or cluster nodes that the proxy is connected to.")
	leaseDesc           = describe("write_lease_seconds", "Time left on the write lease; 0 if the proxy is idle or cannot get one. Absent in cluster mode.")
	syncDesc            = describe("sync_enabled", "1 if the proxy is in synchronous mode. Absent in cluster mode.")
	syncReplicasDesc    = describe("sync_replicas", "Replicas that must confirm each reply; 0 until the Sentinels report the members. Absent in cluster mode.")
	barriersDesc        = describe("sync_barriers_total", "Group commits in synchronous mode; each covers all waiting replies of a thread. Absent in cluster mode.")
)

// Describe implements prometheus.Collector. It sends nothing, because the metrics depend on the mode.
func (*monitor) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
//
// Rule: P-114.
func (m *monitor) Collect(out chan<- prometheus.Metric) {
	state, stats, err := m.sample(context.Background())
	if err != nil {
		out <- prometheus.NewInvalidMetric(requestsDesc, err)
		return
	}
	counter := func(desc *prometheus.Desc, n uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), labels...)
	}
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	counter(requestsDesc, stats.Requests)
	counter(errorsDesc, stats.ServerErrors, "server")
	counter(errorsDesc, stats.ProxyErrors, "proxy")
	counter(retriesDesc, stats.Retries)
	counter(closedDesc, stats.ClientsRejected, "max-clients")
	counter(closedDesc, stats.ClosedOverLimit, "buffer-limit")
	counter(closedDesc, stats.ClosedIdle, "idle-timeout")
	counter(closedDesc, stats.ClosedUnknown, "state-lost")
	counter(connectFailuresDesc, stats.ConnectFailures)
	gauge(clientsDesc, float64(m.tracking.engine.Clients(engine.Main)), "main")
	gauge(clientsDesc, float64(m.tracking.engine.Clients(engine.ReadOnly)), "read-only")
	gauge(serversDesc, float64(stats.ServerConnections))
	gauge(bufferedDesc, float64(stats.BufferedBytes))
	gauge(sourcesDesc, float64(state.sources))
	if m.leases {
		gauge(leaseDesc, state.lease.Seconds())
		enabled, replicas := 0, 0
		if n := state.syncNode(); n != nil {
			enabled, replicas = 1, n.Sync.Record.Replicas
		}
		gauge(syncDesc, float64(enabled))
		gauge(syncReplicasDesc, float64(replicas))
		counter(barriersDesc, stats.Barriers)
	}
	out <- histogram(durationDesc, &stats.Latency)
	for name, command := range stats.Commands {
		counter(commandsDesc, command.Calls, name)
		out <- histogram(commandDurationDesc, &command.Latency, name)
	}
}

func histogram(desc *prometheus.Desc, h *engine.Histogram, labels ...string) prometheus.Metric {
	buckets, count := map[float64]uint64{}, uint64(0)
	for i, n := range h.Buckets {
		count += n
		if i < len(engine.LatencyBounds) {
			buckets[engine.LatencyBounds[i].Seconds()] = count
		}
	}
	return prometheus.MustNewConstHistogram(desc, count, h.Sum.Seconds(), buckets, labels...)
}
