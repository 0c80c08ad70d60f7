// Package slots has the pure parts of presenting a Redis Cluster as one server: hash slots, merged
// replies, and scan cursors that identify their servers. Package catalog locates a request's keys.
package slots
