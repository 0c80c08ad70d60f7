// Package scenario runs transcripts: text files of commands for a simulated
// world, each block of commands followed by a line of four dashes and the
// output that they had, up to a blank line. A line that starts with # is a
// comment.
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
// The commands, whose words are separated by blanks:
//
//	cluster [sentinels=3] [quorum=2] [down-after=30s] [failover-timeout=180s] [parallel-syncs=1] [seed=1]
//	        [latency=250us] [jitter=0] [fsync=1ms] [originals=s3,...] [known] [strict]
//	        [hello-secret=TEXT] [hello-auth=watch|require]
//	sentinel NAME [addr=IP:PORT] [id=HEX40] [auth=PASS] [epoch=N] [announce-ip=IP] [hostnames] [watches=MASTER,...]
//	master NAME ADDR [quorum= down-after= failover-timeout= parallel-syncs=] [reboot=3s] [notify=PATH]
//	        [reconfig=PATH] [auth=PASS] [rename=OLD:NEW,...] [host=NAME] [priority=] [offset=] [sync=] [cluster]
//	replica MASTER ADDR [priority=100] [offset=N] [sync=2s] [hidden] [auth=PASS] [renamed=OLD:NEW,...] [cluster]
//	        [min-replicas=N] [zone=NAME] [version=6]      for a master too
//	stray ADDR                     an instance that nobody is told of
//	shards NAME M,R,... M,R ...    a Redis Cluster: of each shard the master and its replicas, by address
//	        [nt=15s] [partial] [sync=2s]      cluster-node-timeout; cluster-require-full-coverage no
//	        [unwatched]                       else all Sentinels watch it, with the options of masters and
//	        [failover=LEVEL] [takeover=] [roles=] [repair] [labels=m1,m2,...]
//	        A master whose address is that of a node there is that node, monitored as if it were one of its own.
//	run for=30s [show=] [hide=] [only=s1,...] [wire=ADDR,...]
//	run until=EVENT [node=s1|all] [max=60s] [show=] ...
//	crash WHO...                   a Sentinel, an instance, or a whole host by its IP (which falls silent)
//	restart WHO... [empty|saved|logged]    without data; with what save has kept; with an append-only file
//	save ADDR...                   keeps a snapshot
//	reuse ADDR MASTER [of=ADDR] [cluster]    the instance there is gone, and a new one of that master starts, without data;
//	        or a node of somebody else's Redis Cluster, with data
//	pause WHO... / resume WHO...   SIGSTOP and SIGCONT
//	cut WHO WHO [oneway|bus]       lists with commas; * is everybody else; the cluster bus only
//	heal [WHO WHO]                 everything, or what one cut did
//	break WHO WHO                  resets the connections between the two
//	clock NAME +20s                steps the wall clock
//	disk NAME ok|fail|stall|lie|torn [latency=200ms]
//	cmd NAME|ADDR WORD...          a command of a client; the answer is shown when it comes
//	instance ADDR key=value...     priority, offset, info-delay, load, password, run-id, busy, unkillable, fail-rewrite,
//	        deny-info, ignore-role, full, flushes-early, deny=COMMAND,...
//	write ADDR N                   N client writes
//	writers MASTER N [every=10ms]  N clients write from now on, to a master or to all shards of a cluster, and wait for each answer; without Sentinels they try all instances
//	reshard NAME SHARD ADDR        gives a shard, by its number, to another master
//	migrate NAME SHARD ADDR        opens a slot migration from a shard to another master; `migrate NAME stable` closes all
//	readdress ADDR ADDR            a node dies and gets another address; restart starts it there
//	proxies MASTER N               N proxies pass writes on from now on, by leases; their hosts are 10.0.7.1 and so on
//	dns NAME IP...
//	resolver [delay=1s] [silent]   how long the Sentinels' lookups take; silent: they time out
//	knows NAME,... MASTER HOST:PORT [RUNID]    a known-replica line in these Sentinels' files, or with RUNID a known-sentinel line
//	acl NAME... [deny=SUBCOMMAND,...]          the SENTINEL subcommands that these Sentinels refuse to their peers
//	script PATH [code=N] [signal=N] [takes=1s] [missing]
//	dump NAME|ADDR|instances|figures|writers|proxies      of a Redis Cluster: who owns what, and what its clients have lost
//	explain NAME MASTER     why things stand there as they do
//	history NAME            what became of outages, as it saw them
//	settle [max=60s]               undoes all faults and says when all agree
//
// show= lists event names, or is none, all (log lines too) or, by default, all
// events; script in the list shows starts of scripts. wire= shows the commands
// that an instance gets, but PING, INFO, PUBLISH and CLIENT SETNAME; with /all
// behind the address, those too. In output the run id of a Sentinel is its name
// in angle brackets, and the id of a node of a Redis Cluster its address.
package scenario
