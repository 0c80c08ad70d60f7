// Package sentinel is the core: one Sentinel as a pure state machine. It
// monitors masters, replicas and peers, agrees with its peers that a master is
// down, elects a leader and performs the failover. [Core.Step] takes one input
// and returns effects. The package uses no goroutines, clocks, sockets or files.
//
// The core collects the facts for decisions that other pure packages make.
// quorum.Schedule says when an election may start; elect_schedule.go feeds it,
// for both deciding and explaining. Package bestcopy selects the master, syncrep
// has the rules of synchronous mode, cluster decides on a rescue, and membership
// admits the servers that their supervisor, package serverd, registers.
//
// When a master crashes under three Sentinels with a quorum of 2, a failover has these steps:
//
//  1. The master times out, and the Sentinel queries its peers and the replicas
//     (detect_sdown.go).
//  2. A second Sentinel agrees (detect_odown.go).
//  3. The best-ranked Sentinel increments the epoch and requests votes while it saves its own.
//     The others wait one slot per rank (elect.go).
//  4. Each peer saves its vote, replies, and briefly refuses other candidates (elect_vote.go).
//  5. The leader passes the INFO received during the outage to bestcopy.Decide, which picks
//     the best current replica (copy_table.go, failover_select.go).
//  6. It sends the SLAVEOF NO ONE transaction and INFO in one packet (failover_order.go).
//  7. INFO reports role:master. The leader saves the configuration, updates the view,
//     publishes hellos and repoints replicas (failover_repoint.go).
//  8. Peers adopt the configuration from the hello. The leader publishes +switch-master when
//     the replicas have followed, or after one second (peer_hello.go, failover_switch.go).
//
// A file's name begins with its subject. Each subject owns its state, and only its own files write it:
//
//	api.go, core.go, deadlines.go     inputs, effects, the step and its scheduler
//	master*.go, instance.go, info*.go monitored instances and their INFO
//	link*.go                          connections, pings and host names
//	peer*.go, hello*.go               hellos, peer identity and discovery
//	detect*.go                        SDOWN, ODOWN, TILT and suspended hosts
//	elect*.go                         the election schedule, votes and epochs
//	copy*.go, replica*.go             data history, restarts and detached replicas
//	failover*.go, failback.go         the steps and kinds of a failover
//	lease.go, sync*.go                proxy leases and synchronous mode
//	declared.go, server*.go           declared members and their supervisors' reports
//	cluster*.go                       Redis Cluster
//	durable*.go                       saved state and the effects that wait for it
//	command*.go, maintenance*.go      SENTINEL commands and maintenance mode
//	emit.go, script.go                events and scripts
//	explain*.go, finding*.go          the facts for explanations and findings
//	report.go, overview.go            outage reports and monitoring data
//	dump.go, check.go                 state dumps and invariants
//
// The packages below this one take plain values and never the core. Package status has the report types, event
// the events, and outbox the effects that wait for a write. Package internal/diagnose words findings and verdicts
// from a snapshot of facts. The other internal packages hold small pieces of state, formats and messages.
//
// docs/development/architecture.md describes the packages around the core.
package sentinel
