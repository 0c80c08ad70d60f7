// Package daemon runs a Sentinel. It connects the deterministic core in package sentinel
// to the network, the disk and the clock.
//
// [Main] loads the configuration, starts up in the same order as Redis Sentinel, runs the
// event loop until a signal or SHUTDOWN, and shuts down. [CheckConfig] validates a
// configuration without changing anything.
//
// One goroutine, the event loop (loop.go), owns the core. It feeds the core replies from
// monitored instances, client commands and timer ticks, and carries out the effects that
// the core returns (effects.go). Work that can block runs on other goroutines and reports
// back through the inbox: configuration writes (persist.go), DNS lookups (resolve.go) and
// scripts (scripts.go). An effect that depends on a state change, such as a vote, waits
// for the result of writing that change.
//
// Packages safefile, logging, process and supervisor provide crash-safe file writes, the
// log, operating system set-up and the proxy child processes.
package daemon
