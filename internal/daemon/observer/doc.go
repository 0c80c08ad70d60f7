// Package observer isolates code that only observes the Sentinel, such as metrics,
// history and HTTP, from the event loop. A Guard contains its panics and a Queue
// keeps the loop from waiting for it.
//
// The core's own step must never run under a Guard: after an invariant failure
// its state cannot be trusted, so the daemon has to crash.
package observer
