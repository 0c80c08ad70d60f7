// Package metrics makes the exposition that Prometheus scrapes: what redis_exporter
// shows of a Sentinel, by the same names, and what only the Sentinel itself knows.
// docs/spec/metrics.tsv is the list.
package metrics
