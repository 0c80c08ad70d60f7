// Package cluster reads what the nodes of a Redis Cluster say of each other, makes one
// view of it, and decides from that what Sentinels do for a shard without a master.
// All of it is pure.
package cluster
