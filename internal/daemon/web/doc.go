// Package web is a Sentinel's HTTP interface: probes, load balancer checks, metrics, an API, an event
// stream and the dashboard. It is read-only, uses the Sentinel's existing users and certificates, and
// is off by default.
package web
