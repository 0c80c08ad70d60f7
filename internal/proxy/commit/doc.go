// Package commit decides when a proxy in synchronous mode may send a command, which barrier it
// sends, and when it may release a reply (rule SY-3 in docs/spec/sync.md).
//
// The package does no I/O and reads no clock. The proxy's engine, its readiness check and the
// simulator all run this code.
package commit
