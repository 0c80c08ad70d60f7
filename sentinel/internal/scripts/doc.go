// Package scripts queues the notification and client-reconfig scripts, and decides when each is
// started, retried and killed. The caller runs the processes.
//
// Rule: B-920 to B-925.
package scripts
