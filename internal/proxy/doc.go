// Package proxy has no code. Its subpackages make up `redis-sentinel proxy`:
//
//   - proxyd is the process: settings, listeners, topology tracking and hot restart.
//   - engine serves the clients and owns the server connections, for every topology.
//   - catalog describes commands: their keys, flags and arity.
//   - slots has the hash slots, scan cursors and reply merging of Redis Cluster.
//   - sockets has the event loop and its non-blocking sockets, with and without TLS.
package proxy
