// Package placement decides which hosts run the nodes of a Redis Cluster from `gosentinel init`, and which
// commands make those nodes one cluster. It does no I/O.
package placement
