// Package slots is what has to be known of requests to serve a Redis Cluster as if it were
// one server: which keys a request has, in which slot each of them is, how a request over
// several slots is split, and what its answers are together.
package slots
