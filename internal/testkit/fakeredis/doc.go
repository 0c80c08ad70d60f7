// Package fakeredis imitates many Redis servers in one process, each on its own
// TCP address. Benchmarks use it where thousands of real servers would cost too
// much, and the demo uses it where Redis is not installed.
//
// It implements what a Sentinel and a simple client need: PING, AUTH, INFO of a
// realistic size, ROLE, CLIENT SETNAME and KILL, PUBLISH and SUBSCRIBE, SLAVEOF
// and REPLICAOF, MULTI and EXEC, CONFIG REWRITE, SET and GET. A message published
// on a master reaches the subscribers of its replicas, and a restarted instance
// keeps its rewritten configuration.
//
// The instances of a Fleet replicate by function call, without lag. To test
// behaviour that depends on replication, use package sim or testbed.
package fakeredis
