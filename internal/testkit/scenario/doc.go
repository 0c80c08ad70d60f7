// Package scenario runs transcripts against the simulator in package sim.
//
// A transcript is a text file in sentinel/testdata. Each block of commands is followed by a line of four dashes and
// the expected output, which ends at a blank line. A line that starts with # is a comment. To regenerate the expected
// output, run `go test ./sentinel -run TestScenarios -rewrite` and review the diff.
//
//	cluster sentinels=3 quorum=2 down-after=5s seed=7
//	master m1 10.0.0.1:6379
//	replica m1 10.0.0.2:6379 priority=100 offset=900
//	run for=30s show=none
//	crash s3 10.0.0.1:6379
//	run until=+switch-master node=s1 max=60s show=+odown,+switch-master
//	----
//	s1 +35.001s +odown master m1 10.0.0.1 6379 #quorum 2/2
//
// # Commands
//
// Arguments are separated by spaces. WHO is a Sentinel name, an instance address or a host IP.
//
//	cluster [sentinels=3] [quorum=2] [down-after=30s] [failover-timeout=180s] [parallel-syncs=1] [seed=1]
//	        [latency=250us] [jitter=0] [fsync=1ms] [originals=s3,...] [known] [strict]
//	        [hello-secret=TEXT] [hello-auth=watch|require]
//	        [sync-replicas=K]      for a single master named m1: servers restart as replicas of a closed port, and a lost
//	        acknowledged write breaks SY-5; with 0 the mode is off until SENTINEL SET
//	        [persistence=none|snapshots|aof] [save-every=1h] [start=rewritten|fixed|unassigned]
//	        With persistence=, servers begin with one write and restart from their own files, and I-60 is checked for the
//	        first master. start=fixed ignores CONFIG REWRITE at a start, and start=unassigned starts as a replica of a closed port.
//	        master, replica, stray and reuse can override all three.
//	sentinel NAME [addr=IP:PORT] [id=HEX40] [auth=PASS] [epoch=N] [announce-ip=IP] [hostnames] [watches=MASTER,...]
//	master NAME ADDR [quorum= down-after= failover-timeout= parallel-syncs=] [reboot=3s] [notify=PATH]
//	        [reconfig=PATH] [auth=PASS] [rename=OLD:NEW,...] [host=NAME] [priority=] [offset=] [sync=] [cluster]
//	        [members=ADDR,...] [adopt-source=ADDR]
//	replica MASTER ADDR [priority=100] [offset=N] [sync=2s] [hidden] [auth=PASS] [renamed=OLD:NEW,...] [cluster]
//	        [min-replicas=N] [zone=NAME] [version=6]      also valid for master
//	stray ADDR                     an instance that no Sentinel knows
//	shards NAME M,R,... M,R ...    a Redis Cluster: each shard's master and replicas, by address
//	        [nt=15s] [partial] [sync=2s]      cluster-node-timeout; cluster-require-full-coverage no
//	        [unwatched]                       otherwise all Sentinels monitor it, with the options of master and:
//	        [failover=LEVEL] [takeover=] [roles=] [repair] [labels=m1,m2,...]
//	        A master command with a node's address monitors that node as a standalone master.
//	run for=30s [show=] [hide=] [only=s1,...] [wire=ADDR,...]
//	run until=EVENT [node=s1|all] [max=60s] [show=] ...
//	crash WHO...                   a crashed host stops responding instead of refusing connections
//	restart WHO... [empty|saved|logged]    without data; from the last snapshot; with an append-only file
//	stop WHO...                    a clean shutdown, at which a server with persistence=snapshots saves
//	start WHO...                   starts what is not running
//	wipe ADDR...                   kills a server and deletes its data files; needs persistence=
//	save ADDR...                   takes a snapshot
//	reuse ADDR MASTER [of=ADDR] [cluster]    replaces the instance with an empty one in that group,
//	        or with a node of an unrelated Redis Cluster that has data
//	pause WHO... / resume WHO...   SIGSTOP and SIGCONT
//	cut WHO WHO [oneway|bus]       network partition between comma-separated lists; * is all others; bus: cluster bus only
//	heal [WHO WHO]                 ends all partitions, or one
//	break WHO WHO                  resets the connections between the two
//	clock NAME +20s                steps the wall clock
//	disk NAME ok|fail|stall|lie|torn [latency=200ms]
//	cmd NAME|ADDR WORD...          sends a client command and shows the reply when it arrives
//	instance ADDR key=value...     priority, offset, info-delay, load, password, run-id, busy, unkillable, fail-rewrite,
//	        deny-info, ignore-role, full, flushes-early, fsync-hangs, deny=COMMAND,..., rewrite (how long CONFIG REWRITE blocks),
//	        rejects (one replicated command)
//	write ADDR N                   N client writes
//	writers MASTER N [every=10ms]  starts N clients that write to a master or to all shards and wait for each reply;
//	        without Sentinels they try all instances
//	reshard NAME SHARD ADDR        moves a shard, by number, to another master
//	migrate NAME SHARD ADDR        opens a slot migration from a shard to another master; `migrate NAME stable` closes all
//	readdress ADDR ADDR            stops a node and changes its address; restart starts it there
//	proxies MASTER N [old]         starts N proxies that forward writes under leases, on hosts 10.0.7.1 and up;
//	        old: of a version without synchronous mode
//	dns NAME IP...
//	resolver [delay=1s] [silent]   how long the Sentinels' lookups take; silent: they time out
//	knows NAME,... MASTER HOST:PORT [RUNID]    a known-replica line in these Sentinels' files, or with RUNID a known-sentinel line
//	acl NAME... [deny=SUBCOMMAND,...]          the SENTINEL subcommands that these Sentinels refuse to their peers
//	script PATH [code=N] [signal=N] [takes=1s] [missing]
//	dump NAME|ADDR|instances|figures|writers|proxies      for a Redis Cluster: slot owners and lost writes
//	dump copies             how many writes each server holds in memory and on disk
//	explain NAME MASTER     that Sentinel's explanation of the master's state
//	history NAME [causes]   that Sentinel's failover reports, or only their causes
//	settle [max=60s]               removes all faults and reports when the Sentinels agree
//
// # Output
//
// show= takes event names, none, or all (which includes log lines); the default is every event. The name script shows
// script starts. wire= shows the commands that an instance receives, except PING, INFO, PUBLISH and CLIENT SETNAME;
// append /all to the address to include those. In the output, a Sentinel's name in angle brackets replaces its run ID,
// and a cluster node's address replaces its node ID.
package scenario
