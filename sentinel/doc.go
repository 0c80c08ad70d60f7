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
// The files are grouped by subject:
//
//	api.go, core.go, deadlines.go     inputs, effects, the step and deadlines
//	master*.go, instance.go, info.go  monitored instances and their INFO
//	link*.go                          connections, pings and host names
//	peer*.go, hello_signed.go         hellos, peer identity and discovery
//	detect_*.go                       SDOWN, ODOWN, TILT and suspended hosts
//	elect*.go                         the election schedule, votes and epochs
//	copy_*.go                         data history, restarts and detached replicas
//	failover*.go                      the steps and kinds of a failover
//	lease.go, sync*.go                proxy leases and synchronous mode
//	declared.go, command_register.go  declared members and registration
//	cluster*.go                       Redis Cluster
//	durable*.go                       saved state and the effects that wait for it
//	command*.go, maintenance.go       SENTINEL commands
//	maintenance_rejoin.go             servers that restart during maintenance
//	emit.go, event.go, script.go      events and scripts
//	explain*.go, finding.go           explanations and findings
//	report*.go, overview*.go          outage reports and monitoring data
//	dump.go, check.go                 state dumps and invariants
//
// docs/development/architecture.md describes the packages around the core.
package sentinel
