// Package property checks the availability of a default group from `gosentinel init`:
//
//	If the master and one up-to-date replica can reach each other and most Sentinels,
//	writes resume within 10 s. No acknowledged write is lost.
//
// The group has three hosts with names, TLS and the test's name server. As on Debian, two hosts resolve their
// own name to 127.0.1.1. The workload runs throughout, and one more client writes through each proxy.
// The tests need root and gcc; package outages describes the hosts.
//
// # The checker
//
// The precondition does not depend on what a Sentinel or a proxy reports. Four times a second, the test records
// the faults that it has injected, and queries each server directly for its role and for the latest acknowledged
// writes. A server that has them is up to date. The property fails if one client gets no write acknowledged
// during 10 s in which the precondition holds, and its proxy runs and reaches the master and most Sentinels.
//
// Two rules keep a fault of the group from excusing its own outage:
//
//   - If no master meets the precondition, any up-to-date server counts as the master, so the 10 s include the
//     failover. In maintenance mode, only the former master counts.
//   - A server that does not reply, although the test has not suspended it, is up to date if its next reply says
//     so, or if its last reply did and no write has been acknowledged since.
//
// After each round, the group must become healthy, meet the precondition and have every acknowledged write.
//
// # Rounds
//
// A round is an event, alone or under a condition, as in master-crash+dns-silent. The events are:
//
//   - idle: nothing happens, apart from the condition.
//   - master-crash, replica-crash, sentinel-crash, master-hang and master-power-cut.
//   - master-isolated, replica-isolated, link-cut (between the master and one replica) and network-outage (all links).
//   - switchovers: two planned switchovers, one after the other.
//   - maintenance-replicas: both replicas restart in turn, in maintenance mode.
//   - maintenance-master: the same for the master and then another server.
//   - maintenance-all: all servers stop in maintenance mode, the master first, and then start together.
//   - hasty-restarts: all servers restart in turn without a wait for readiness. A rewrite takes about a
//     minute, and the master's last save 12 s.
//   - short-lived-proxies: 1,030 standalone proxies take a lease and are killed. The last ten are processes, and
//     must serve a client; -real-proxies changes that number. For the others, the test sends the lease request.
//     A DNS outage ends before the processes start, because they have only the Sentinels' names.
//
// The conditions are:
//
//   - dns-silent and dns-refused: lookups time out, or fail immediately.
//   - command-errors: another application's commands, transactions and scripts fail.
//   - module-errors: a module's command fails but is replicated, as BF.ADD on a full Bloom filter is.
//
// # Running
//
// TestSchedule, in the gate tier, plays a fixed schedule with every event and condition. The flag -rounds
// replaces that schedule:
//
//	GOSENTINEL_TEST_TIER=gate go test -C integration -v ./property -run TestSchedule -args -rounds idle+dns-silent,master-hang
//
// `make availability` plays seeded random schedules on Redis 7.0, Redis 8 and Valkey 9 in parallel, and keeps
// the logs in bin/availability. A seed repeats the rounds, but not the timing or the outcome of elections.
package property
