// Package web is what a Sentinel shows over HTTP: probes, checks for load balancers,
// metrics, an API, a stream of events and the page. It only reads, by the users and
// certificates that a Sentinel has anyway, and is off unless somebody asks for it.
package web
