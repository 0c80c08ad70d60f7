// Package bestcopy tests that the best surviving copy of the data serves after servers and
// Sentinels restart, with asynchronous replication. It compares gosentinel with Valkey's
// Sentinel, called the peer.
//
// `make restarts` runs the scenarios of `integration/bestcopy` under gosentinel and under Valkey 9.1's
// Sentinel, the peer, and writes the results to `bin/restarts`.
//
// A scenario makes 1,000 writes of the workload, takes snapshots on the way, and stops several processes
// together, in some cases after a failover. `down-after-milliseconds` is 3 s. `failover-timeout` is 6 s, or 30
// s where a server must return within it. The sets are:
//
//   - base has 90 scenarios. Three servers: persistence, start options and order of restarts.
//   - matrix has 90 scenarios. The same, each on Redis 6.2, Redis 8.8 or Valkey 9.1.
//   - pair has 28 scenarios. Two servers.
//   - unequal has 40 scenarios. Snapshots of different ages: which server has the newest, and when it returns.
//   - sentinels has 36 scenarios. Sentinels restart during the outage, or return with their original files.
//   - synchronous has 30 scenarios. Synchronous mode, without the faults in which a member never returns and
//     the group waits by design.
//   - restores has 12 scenarios. All servers stop, and the master starts first with a backup, which must
//     serve.
//   - retired has 18 scenarios. The Sentinels remember a replica that is gone.
//
// `base` uses the default server, and each scenario of the later sets one of all four. Servers keep their
// default replication settings, except that `unequal` and `sentinels` turn on diskless replication in
// Redis 6.2. Without its 5 s delay, a replica is overwritten before a Sentinel can be expected to connect to
// it.
//
// A scenario passes if all Sentinels name one master that accepts writes and has the values of the best copy,
// and all running servers replicate from it. The group has a minute to reach that state after its last process
// returns, and must then keep it. Four predicates in `integration/bestcopy/scenario_test.go` lower the
// required number of writes. Where one applies, gosentinel must also keep as many writes as the peer. None
// applies to a `base` scenario on Redis 7.0 or later.
//
//   - bestCopyTooLate: every server with the best copy returns later than `failover-timeout`, and another
//     server has data. The required copy is the best one that returns in time.
//   - bestCopyUnknown: all Sentinels lose their files, and the master returns with less data. Their original
//     files name it or one of its replicas. The required copy is that master's.
//   - mayBeRestore: the master returns as a master with older data, and no better replica kept running or was
//     waiting for it. The required copy is that master's.
//   - lacksPosition: Redis 6.2 starts as a master from an older snapshot before a failover has replaced it.
//     The required copy is that server's.
//
// A late server returns after 45 s, when the peer has stopped waiting too. If it returns between the two
// deadlines, the peer can keep a copy that gosentinel has stopped waiting for; the scenarios do not cover that
// interval.
//
// The comparison takes about 13 minutes on two cores. `RESTARTS='-sets base'` runs less; see the flags in
// `integration/bestcopy/compare_test.go`.
package bestcopy
