// Package engine serves the proxy's clients, for every topology.
//
// An Engine has one or more workers. Each worker is an event loop on one goroutine that
// owns its client sessions and its server connections, so nothing in a worker needs a lock.
//
// A request passes through these steps:
//
//   - input.go frames it, and commands.go looks it up in the catalogue and decides how to
//     serve it. Commands that depend on connection state have handlers of their own.
//   - dispatch.go asks the Topology for a node and picks a connection. Ordinary commands share
//     connections, which never change user or database. Other commands get a dedicated one.
//   - conn.go reads the reply. retry.go sends the request again if the reply proves that the
//     server did not execute it.
//   - release.go writes replies to the client in request order. It is the only place that does
//     so, and it checks the lease.
//
// A session's requests to one node use one connection for as long as any of them is in
// flight, which keeps them in order. The result is the engine's rule: a client sees what one
// server could have shown it, or an error, or a closed connection.
package engine
