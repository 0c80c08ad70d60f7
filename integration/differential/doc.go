// Package differential gives the same seeded faults and operator actions to two groups of real
// servers, one under gosentinel and one under the server's own Sentinel, the peer. It compares what
// their clients lose. In a second mode, the peer is gosentinel without one option. In a third, a Redis
// Cluster from `gosentinel init` is compared with a plain one. The package also has regression tests for the faults that
// such comparisons have found.
//
// The tests run on loopback in a private network namespace, and need ip, nft, gcc and haproxy.
//
// Each group has three servers and three Sentinels. These commands need root or user namespaces:
//
//	make differential                                 # the regression tests, then seeds 1 to 116
//	make differential PEER=options                    # each option against its absence
//	make differential PEER=cluster                    # a cluster from init against a plain one; needs root
//	make differential SEED=17,49 DIFFERENTIAL=-keep   # only these seeds, keeping all logs; FIRST and SEEDS give a range
//	make differential DIFFERENTIAL="-pairs 8 -sentinel $PWD/other"   # less concurrency, another binary
//
// A seed selects a server of the matrix, its persistence, the Sentinels' ACL permissions, and two to four
// actions: stops, crashes, restarts, pauses, `SENTINEL FAILOVER`, and promotions with slow server disks or a
// reset connection. `down-after-milliseconds` is 3 s and `failover-timeout` 20 s.
// Both groups begin each step together. Finally, all stopped processes start, and the groups have 45 s to
// recover.
//
// Four clients start with 500 keys each and attempt about 20 writes a second, of which a quarter delete the
// oldest key that still exists. Two use the Sentinels: one queries them after an error, and one also follows
// their announcements. Two connect through HAProxy, which checks for `role:master` each second, and reconnect
// only when their connection ends. The two kinds are compared separately. gosentinel is clearly worse than the
// peer in any of these cases:
//
//   - Its final master lacks over 30 more acknowledged keys, or has over 10 more deleted keys. Each is one
//     second of traffic.
//   - The worse client's pauses of at least 0.5 s add up to over 5 s more. For a client that never recovers,
//     the last pause ends with the run.
//   - It has more failovers before the first step that stops, pauses, slows or replaces the master. A master
//     that served throughout must stay if it stays under the peer. The report also counts all failovers.
//   - Only the peer converges: all Sentinels name one master, and all other servers replicate from it.
//
// The verdict excuses two waits, and only while the peer's clients could write. The reported seconds include
// both.
//
//   - The wait for a better copy, if a Sentinel logged it and a server was stopped or paused. The limit is
//     failover-timeout, or 30 s without persistence, where the best copy can be empty.
//   - For HAProxy's clients, three checks (3 s) after a Sentinel logged a promotion. The peer demotes later,
//     and loses the writes in between.
//
// A seed that shows a published limit is listed in `knownLimits` with a bound, and the report names it. A seed
// does not fix timing or tie-breaks. If its first run is clearly worse, it is repeated, and it fails if the
// same measure is worse in four of up to five runs. The totals count only first runs. The report in
// `bin/differential` lists every worse run with the directory of its logs. Read those of seeds that pass too,
// because a race can appear only once.
//
// # Disturbances
//
// In the first two modes, seeds 101 to 200, 301 to 400 and so on have a disturbance instead of those actions. The
// remainder of the seed divided by 4 selects it:
//
//   - 1: The Sentinels lose their route to all servers four times for about 15 s. Clients and replicas keep theirs.
//   - 2: A full sync takes 45 s, and three outages of 2.5 s each hit the host that is the master at that time.
//     In a third of these seeds, one replica is stopped first.
//   - 3: A full sync takes 45 s. The master crashes and returns, and another server crashes 16 s later.
//   - 0: The clock of one Sentinel steps by -10, -2 or +10 minutes, and that Sentinel may restart. Then the
//     master's host crashes. In the first mode, gosentinel has `hello-auth require`.
//
// The Sentinels have a password, and `down-after-milliseconds` is 5 s except for the lost route. The first mode
// adds seeds 101 to 116 to its range, and the second 101 to 104; DISTURBANCES sets another range.
//
// The machine's clock never changes. Redis Sentinel gets a library in LD_PRELOAD, and gosentinel is built from
// this tree with an overlay. Tests with a wrong clock therefore ignore -sentinel: to test another release, run
// them in its tree. See fixture.OffsetClockBinary.
//
// # An option against its absence
//
// With `PEER=options`, the peer is gosentinel without one option: the expected counts, `failback-after` with
// and without `failover-limit`, `wait-for-master`, `refused-after` or `unreachable-after`. The clients use the
// Sentinels or the proxy. Routine events hit both groups by role: rollouts of pods with new addresses and IDs,
// with and without surge and fast or slowly; reboots of supervised hosts; crashes; full disks; network
// partitions; a host that flaps; and replicas that are off for long. The groups are asynchronous, so the
// comparison for `unreachable-after` leaves out the writes that were acknowledged during a partition: losing
// them is that setting's stated cost, and so is a failover in a brief outage. Two more comparisons run only with
// disturbances: `hello-auth require`, and `unreachable-after` in synchronous mode.
//
// On simulated servers, each option has 100 seeds, or SIM_SEEDS, of three events. A seed fails if, in one event
// and with each of three timings, an outage is 3 s longer or a second's more writes are lost. On real servers,
// it has 20 seeds, or SEEDS, of two events and a crash, which fail by the rule above. The simulator also gives
// each option as many seeds with one disturbance.
//
// Only the cost in an option's description is excused: the pause of a failback, and for `wait-for-master` the
// time in which no running server has the data.
//
// A fault found in this way gets a test in `integration/differential/regressions_linux_test.go`. CI runs those
// that take less than a minute, and one short seed. Those for disturbances are in
// `integration/differential/disturbance_regressions_linux_test.go`, and belong to the nightly tier.
//
// # A cluster against a plain one
//
// With `PEER=cluster`, both sides have the files of `gosentinel init --shards 3`, on three hosts with a network
// namespace and an ext4 image each. This needs loop and tun devices and `mkfs.ext4`. One side runs the Sentinels
// and the supervisors. The peer runs only the servers, with the passwords and replication buffers that a
// supervisor would add. On both sides, a process that exits restarts after a second, as under systemd.
//
// Each shard has one client, which runs package workload at about 20 operations a second. It connects directly
// to the nodes and follows MOVED, so the proxies are not compared. Seeds 1 to 20 use Redis 7.0, 21 to 40 Redis 8,
// and 41 to 60 Valkey 9. Each twenty apply five events to the first shard, in four conditions of its replica:
//
//	Event                          Current  Lagging  Full sync  Rewrite
//	The master crashes             1        2        3          4
//	The master restarts cleanly    5        6        7          8
//	A power cut                    9        10       11         12
//	The master's disk is full      13       14       15         16
//	The master's host is lost      17       18       19         20
//
// The condition begins 5 to 6 s before the event. A lagging replica receives no data for 11 s, while its link
// stays up. A burst of writes causes the full sync, and `rdb-key-save-delay` makes each save of that shard take
// 8 s. The rewrite takes 20 s, and follows a full sync, so that the replica's file is outdated. Valkey 9.1 has no
// such rewrite, and gets `BGREWRITEAOF`.
//
// A power cut discards unsynced data. It hits the master's host, both hosts of the shard, or all hosts, in turn.
// A disk stays full for 12 s, and a lost host does not return. Seed 5 restarts all hosts, with the slow saves.
// Seeds 5 and 8 end with a power cut, which shows whether the restart has left a master with outdated files.
// A run ends before the Sentinels would move a master back.
//
// The margins and the rule for repeats are those of the first mode, and no wait is excused. The first shard's
// client is compared separately from the other two. A cluster has converged if each shard has a master, and every
// node on a running host reports `cluster_state:ok` and is that master or replicates from it. A shard without a
// master counts as an outage, and not as lost writes. The report is in `bin/differential-cluster`.
//
// The peer gets one repair: after a power cut, the test removes the zeros at the end of its append-only files.
// A plain server refuses to start with them, and that outage would hide any outage of gosentinel's.
package differential
