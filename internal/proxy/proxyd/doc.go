// Package proxyd is the process of `redis-sentinel proxy`: it listens, asks the Sentinels
// for leases, and has package proxy pass on what clients send.
//
// One goroutine decides, in loop.go: it owns the Guard and all that is known of the
// Sentinels. Each Sentinel has a goroutine that connects and reads.
package proxyd
