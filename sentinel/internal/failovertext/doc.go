// Package failovertext words what a failover would do and what it waits for. It takes facts that the
// core has already decided, and nothing in the core depends on its text.
package failovertext
