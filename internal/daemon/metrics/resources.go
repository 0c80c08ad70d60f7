package metrics

import (
	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel/status"
)

// resourceMetrics come from a server's INFO. Other server metrics are left to redis_exporter.
//
// Rule: M-53.
var resourceMetrics = []struct {
	name, help string
	value      func(*status.ServerResources) float64
}{
	{"memory_bytes", "Memory of the server that counts toward maxmemory.", func(r *status.ServerResources) float64 { return float64(r.MemoryBytes) }},
	{"maxmemory_bytes", "The maxmemory of the server; 0 if it has no limit.", func(r *status.ServerResources) float64 { return float64(r.MaxMemoryBytes) }},
	{"memory_nearly_full", "1 if the server uses 90% of maxmemory and cannot evict keys.", func(r *status.ServerResources) float64 { return is(r.IsNearlyFull()) }},
	{"evicted_keys", "Keys that the server has evicted since it started.", func(r *status.ServerResources) float64 { return float64(r.EvictedKeys) }},
	{"persistence_error", "1 if the last write of a data file has failed.", func(r *status.ServerResources) float64 { return is(r.PersistenceError != "") }},
	{"sync_received_bytes", "Bytes received of a running full sync; otherwise 0.", func(r *status.ServerResources) float64 { return float64(r.SyncedBytes) }},
	{"loaded_ratio", "Part of its file that a loading server has read; otherwise 0.", func(r *status.ServerResources) float64 { return float64(r.LoadedPercent) / 100 }},
}

// memoryMetrics is how many of resourceMetrics a master has even without http-metrics instances.
const memoryMetrics = 4

type resourceFamilies []*family

func newResourceFamilies(prefix string, labels ...string) (all resourceFamilies) {
	for _, m := range resourceMetrics {
		all = append(all, newFamily(prefix+m.name, m.help, dto.MetricType_GAUGE, labels...))
	}
	return all
}

func (all resourceFamilies) add(r *status.ServerResources, labels ...string) {
	if r == nil {
		return
	}
	for k, f := range all {
		f.add(resourceMetrics[k].value(r), labels...)
	}
}

func hasProblem(code status.ProblemCode) func(*status.Overview) (float64, bool) {
	return gauge(func(o *status.Overview) float64 { return is(o.Health.Problem(code) != nil) })
}
