// Package outbox holds the effects of a sentinel.Core until the state that they reveal is on disk.
// The daemon and the simulator share it, so that the simulator tests the rule that the daemon runs.
package outbox
