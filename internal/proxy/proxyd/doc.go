// Package proxyd is the process of `redis-sentinel proxy`. It reads the settings, owns the listeners,
// tracks the topology and performs hot restarts. Package engine serves the clients.
//
// One goroutine tracks the topology. In loop.go it requests leases from the Sentinels, and in
// shards.go it polls the nodes of a cluster. Each Sentinel or node has a goroutine that connects and reads.
package proxyd
