// Package clients tests real applications on real processes.
//
// TestTable crosses client libraries and job frameworks with the paths to a master and with planned
// events and faults. The other tests cover the proxy in
// cluster mode, stalled replicas, HAProxy, the Prometheus exporter, and the bytes that clients parse
// which cannot be run here.
//
// The libraries' programs are in testdata/address, and the frameworks' in testdata/frameworks.
// integration/production runs testdata/ioredis.js and testdata/redispy.py across NAT. The script
// install installs what they all need.
//
// The flag -sentinel tests another binary instead of a new build.
//
// In TestTable, a self-managed group serves three paths together, and `apply` delivers a group and a cluster
// from `init` to hosts with systemd. Applications reach those two as the clients guide says: at
// clients/app-url, through a local proxy with the generated clients/proxy-NAME.conf. The gate runs a sample with each
// path, and each event except the power cut. CI runs only Sidekiq, through the proxy.
//
//	make applications                                              # Redis 7.0, Redis 8 and Valkey 9
//	make applications APPLICATIONS='-applications RQ -events crash'
//	make applications APPLICATIONS=-peer                           # also with each server's own Sentinel
//
// Each library runs writes, transactions, scripts, pipelines, a queue, a subscription and a `BLPOP` of 6 s
// that began 4 s before the event. A call is late after 6 s plus the longest write pause plus 2.5 s. Each
// framework has a busy worker and an idle one, whose queue gets jobs only between events. After a fault, work
// must resume within a minute, and while a hung master is still stopped.
//
// The event power-cut stops each host in turn, without a packet or an ICMP error. One connection of each library
// stays idle until its others work again. All work must resume while the host is off. A replica's host must close no
// connection, and lose or repeat no work. With a master's host, work may be repeated, but only a cluster may lose
// any. The test prints each library's pauses, which include up to 0.6 s between its calls.
//
// An entry in `exceptions_linux_test.go` excuses one symptom, and quotes the run that showed it. Except for
// the power cut, that is a `-peer` run. There, `SENTINEL FAILOVER` stands for every planned master change,
// with `COORDINATED` on Valkey, and a rolling restart stands for `apply --restart`. On an overloaded machine,
// a pause can exceed a library's read timeout, which fails the test.
//
// # Celery
//
// Celery 5.2 can hang after a lost connection, with or without the proxy, for three reasons:
//
//   - The default prefork pool stops reading the results of its child process, so the tests use --pool=solo.
//   - redis-py 4.3 deadlocks when garbage collection finalizes a subscription during a reconnection, so they
//     call gc.disable().
//   - The worker loses a connection while it is reconnecting, as when two shards crash within seconds. The
//     tests therefore let work resume before the next crash.
package clients
