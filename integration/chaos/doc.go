// Package chaos tests synchronous mode on real servers. Each group has its
// servers, three Sentinels and two proxies in separate network namespaces.
// Clients use both proxies while the test injects faults. It then checks that
// the history is linearizable, that no acknowledged write is lost, and that
// service resumed after each fault.
//
// go test runs a short fixed schedule, and a control with the mode off in which
// the same checks must fail. make chaos runs random schedules on every server,
// with and without persistence, together with rolling restarts, replaced members
// and rolling upgrades. No schedule uses FORCE. Its flags follow -args:
//
//	-faults N   inject at least N faults in total
//	-seed N     repeat the random choices of an earlier run; timing still varies
//	-logs DIR   keep the logs and the journal of each group in this absolute directory
//
// Porcupine checks the histories, which include no cold start.
//
// `make chaos` runs groups of three servers with k = 1 and five with k = 2, on Redis 7.0, Redis 8 and Valkey
// 9. `make chaos-delay` puts the hosts 20 ms apart. Each injects kills, pauses, restarts, network partitions,
// replication stalls and Sentinel restarts. The servers have no persistence, RDB snapshots, or append-only
// files with `everysec` or `always`, the last also without `--replicaof`. Each group has a rolling restart,
// loses the reply to a blocking pop before a failover, and replaces two members before a master crash, with
// and without `SENTINEL FORGET`. Further groups upgrade from Redis 7.0 to Redis 8 and to Valkey 9, with faults
// between the steps. Service must resume without `FORCE` within 60 s. If a failover has to promote an upgraded
// server that fewer than k replicas can follow, it must resume once they are upgraded. The run needs `ip`, and
// root or user namespaces. `FAULTS` and `SEED` select the schedule, and the logs go to `bin/chaos`. The
// procedures always run, so a low `FAULTS` is exceeded.
package chaos
