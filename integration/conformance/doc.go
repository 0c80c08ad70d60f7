// Package conformance checks the proxy's rule: a client sees what one server could have
// shown it, or an error, or a closed connection, and never a silently wrong result.
//
// A session is a seeded sequence of requests from several clients. Each request goes through
// the proxy and then, unless the proxy says that it was not executed, to a plain reference
// server. Replies, Pub/Sub messages, invalidations and the final data must agree.
// differences_test.go lists every exception. Several sessions with separate keys run
// concurrently, so they share the proxy's server connections.
//
// A failure prints the flags that repeat its round. For a longer run with new seeds:
//
//	go test ./conformance -seed 0 -rounds 20 -switchovers 10
//
// The sessions cover each proxy topology, RESP2, RESP3, restricted ACL users, switchovers, and clients that
// close or half-close at a random byte.
package conformance
