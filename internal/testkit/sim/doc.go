// Package sim is a deterministic simulator for the Sentinel core. It runs the real core and the proxy's lease logic
// against models of Redis servers, Redis Cluster, Redis Sentinel peers, clients, the network, disks, scripts and DNS.
//
// Time is virtual. One event queue, ordered by time and sequence number, runs on the caller's goroutine, and all
// randomness comes from one seed. The same seed and the same calls therefore reproduce a run event for event.
//
// A test builds a [World] with AddInstance and AddSentinel, advances it with Run and RunUntil, and injects faults with
// Crash, Pause, Cut (a network partition) and the fields of [Disk] and [Instance]. A [Plan] describes a random
// topology and fault schedule.
//
// After every step, checkers compare the behaviour of the Sentinels with the invariants in docs/spec, and Violations
// returns what they found. They identify log lines by event.Event.Code, not by wording. The mutation tests in
// tools/hunt verify that the checkers detect faults in the core.
//
// Package scenario drives this simulator from text files.
package sim
