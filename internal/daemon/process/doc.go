// Package process sets up the operating system process as Redis Sentinel does:
// daemonizing, the process title, the PID file, resource limits, CPU affinity, the OOM
// score, and notifications to systemd or upstart. It also tunes the garbage collector and
// implements --check-system and --test-memory.
//
// The package is Linux-specific and knows nothing about Sentinel state. Package daemon
// calls it in the order that reproduces Redis Sentinel's startup log, and has the tests
// that need a running process.
package process
