// Package testbed starts real Redis or Valkey servers, Redis Sentinels and
// gosentinel processes on loopback, in a temporary directory. The integration
// tests, the demo and the benchmarks use it.
//
// A Bed owns the processes that it starts: Close kills each by its process ID,
// waits for it and removes the directory. Two Beds never share a port, even if
// they belong to test binaries that run concurrently (see claim.go).
//
// Cluster is one master with its replicas and Sentinels. RedisCluster is a
// Redis Cluster.
package testbed
