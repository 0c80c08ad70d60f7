package command

// HelloChannel is the channel of instances on which Sentinels announce
// themselves, and the only one that a Sentinel takes a PUBLISH for.
//
// Rule: B-401.
const HelloChannel = "__sentinel__:hello"

func sentinelCommand() *Command {
	return &Command{
		Name: "sentinel", help: sentinelHelp, Arity: -2, Flags: Admin, Categories: catAdmin,
		Docs: Docs{Summary: "Holds the commands of Sentinel.", Since: "2.8.4", Group: "sentinel", Complexity: "That of the subcommand."},
		Subcommands: []*Command{
			sentinelSub("ack", -3, Docs{
				Summary: "Lets a master be failed over again that had too many failovers.", Since: "7.2.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("ckquorum", 3, Docs{
				Summary: "Checks that a failover could be agreed on.", Since: "2.8.4", Arguments: masterName(),
			}),
			sentinelSub("cluster", -3, Docs{
				Summary: "Describes, watches or tends a Redis Cluster.", Since: "7.2.4", Complexity: "O(N), N being the number of nodes.",
				Arguments: []Argument{str("name"), choice("action",
					group("monitor", str("ip"), integer("port"), integer("quorum")).after("MONITOR"),
					group("forget", str("node-id"), word("force", "FORCE").may(optional)).after("FORGET"),
				).may(optional)},
			}),
			sentinelSub("clusters", 2, Docs{
				Summary: "Lists the Redis Clusters that are watched.", Since: "7.2.4", Complexity: "O(N), N being the number of clusters.",
			}),
			sentinelSub("config", -4, Docs{
				Summary: "Reads or changes settings of this Sentinel.", Since: "6.2.0", Complexity: "O(1)",
				History: []Change{{"7.2.0", "Takes several parameters in one call."}},
				Arguments: []Argument{choice("action",
					group("set", str("parameter"), str("value")).after("SET").may(multiple),
					str("parameter", multiple).after("GET"),
				)},
			}),
			sentinelSub("debug", -2, Docs{
				Summary: "Lists or changes the periods of this Sentinel.", Since: "7.0.0", Complexity: "O(N), N being the number of parameters.",
				Arguments: []Argument{group("data", str("parameter"), str("value")).may(optional, multiple)},
			}),
			sentinelSub("explain", -3, Docs{
				Summary: "Tells why things stand as they do for a master.", Since: "7.2.4", Complexity: "O(N), N being the number of instances.",
				Arguments: append(masterName(), word("json", "JSON").may(optional)),
			}),
			sentinelSub("failover", -3, Docs{
				Summary: "Starts a failover though the master may be well.", Since: "2.8.4",
				Arguments: append(masterName(),
					word("coordinated", "COORDINATED").may(optional),
					group("target", str("ip"), integer("port")).after("TO").may(optional),
					integer("milliseconds").after("TIMEOUT").may(optional),
					word("dryrun", "DRYRUN").may(optional),
					word("force", "FORCE").may(optional),
				),
			}),
			sentinelSub("findings", -2, Docs{
				Summary: "Lists what an operator should know before it costs a failover.", Since: "7.2.4", Complexity: "O(N), N being the number of instances.",
				Arguments: []Argument{str("master-name", optional)},
			}),
			sentinelSub("flushconfig", 2, Docs{Summary: "Writes the configuration file.", Since: "2.8.4", Complexity: "O(1)"}),
			sentinelSub("forget", -5, Docs{
				Summary: "Forgets a replica or a Sentinel that is gone for good.", Since: "7.2.4", Complexity: "O(N), N being the number of instances.",
				Arguments: append(masterName(), choice("instance",
					group("replica", str("ip"), integer("port")).after("REPLICA"),
					group("sentinel", str("runid"), word("force", "FORCE").may(optional)).after("SENTINEL"),
				)),
			}),
			sentinelSub("get-master-addr-by-name", 3, Docs{
				Summary: "Gives the address of a master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("get-primary-addr-by-name", 3, Docs{
				Summary: "Gives the address of a master.", Since: "8.0.0", Complexity: "O(1)", Arguments: []Argument{str("primary-name")},
			}),
			{
				Name: "help", Arity: 2, Flags: atAnyTime, Categories: CatSlow,
				Docs: Docs{Summary: "Explains the subcommands.", Since: "6.2.0", Group: "sentinel", Complexity: "O(1)"},
			},
			sentinelSub("history", -2, Docs{
				Summary: "Tells what became of the last outages and failovers.", Since: "7.2.4", Complexity: "O(N), N being the number of reports.",
				Arguments: []Argument{
					choice("which", str("master-name"), str("id").after("ID")).may(optional),
					integer("count").after("LIMIT").may(optional), word("json", "JSON").may(optional),
				},
			}),
			sentinelSub("info-cache", -3, Docs{
				Summary: "Gives the latest INFO of masters and their replicas.", Since: "3.2.0", Complexity: "O(N), N being the number of instances.",
				Arguments: []Argument{str("nodename", multiple)},
			}),
			sentinelSub("is-master-down-by-addr", 6, downByAddr("2.8.4")),
			sentinelSub("is-primary-down-by-addr", 6, downByAddr("8.0.0")),
			sentinelSub("lease", -6, Docs{
				Summary: "Promises proxies not to vote for a successor of their masters for a while.", Since: "7.2.4", Complexity: "O(N), N being the number of names.",
				Arguments: []Argument{str("holder"), integer("serial"), choice("what", integer("milliseconds"), word("release", "RELEASE")), str("name", multiple)},
			}),
			sentinelSub("maintenance", -3, Docs{
				Summary: "Keeps a master from being failed over by itself for a while.", Since: "7.2.4", Complexity: "O(N), N being the number of masters.",
				Arguments: append(masterName(), choice("switch",
					group("on", integer("seconds"), word("force", "FORCE").may(optional)).after("ON"),
					word("off", "OFF"),
				).may(optional)),
			}),
			sentinelSub("master", 3, Docs{
				Summary: "Describes one master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("masters", 2, Docs{
				Summary: "Describes all masters.", Since: "2.8.4", Complexity: "O(N), N being the number of masters.",
			}),
			sentinelSub("monitor", 6, Docs{
				Summary: "Starts to watch a master.", Since: "2.8.4", Complexity: "O(1)",
				Arguments: []Argument{str("name"), str("ip"), integer("port"), integer("quorum")},
			}),
			sentinelSub("myid", 2, Docs{Summary: "Gives the run id of this Sentinel.", Since: "6.2.0", Complexity: "O(1)"}),
			sentinelSub("pending-scripts", 2, Docs{Summary: "Describes the scripts that wait or run.", Since: "2.8.4"}),
			sentinelSub("primaries", 2, Docs{
				Summary: "Describes all masters.", Since: "8.0.0", Complexity: "O(N), N being the number of masters.",
			}),
			sentinelSub("primary", 3, Docs{
				Summary: "Describes one master.", Since: "8.0.0", Complexity: "O(1)", Arguments: []Argument{str("primary-name")},
			}),
			sentinelSub("proxy", -2, Docs{
				Summary: "Shows or holds the addresses that this Sentinel keeps for applications.", Since: "7.2.4", Complexity: "O(N), N being the number of addresses.",
				Arguments: []Argument{str("id", optional), choice("action", integer("milliseconds").after("HOLD"), word("resume", "RESUME")).may(optional)},
			}),
			sentinelSub("remove", 3, Docs{
				Summary: "Stops watching a master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("replicas", 3, Docs{
				Summary: "Describes the replicas of a master.", Since: "5.0.0", Complexity: "O(N), N being the number of replicas.",
				Arguments: masterName(),
			}),
			sentinelSub("reset", 3, Docs{
				Summary: "Forgets what was learnt of the masters that match a pattern.", Since: "2.8.4",
				Complexity: "O(N), N being the number of masters.",
				Arguments:  []Argument{glob("pattern")},
			}),
			sentinelSub("sentinels", 3, Docs{
				Summary: "Describes the other Sentinels that watch a master.", Since: "2.8.4",
				Complexity: "O(N), N being the number of Sentinels.",
				Arguments:  masterName(),
			}),
			sentinelSub("set", -5, Docs{
				Summary: "Changes settings of a master.", Since: "2.8.4", Complexity: "O(1)",
				Arguments: append(masterName(), group("data", str("option"), str("value")).may(multiple)),
			}),
			sentinelSub("simulate-failure", -3, Docs{
				Summary: "Makes this Sentinel crash at a chosen step of a failover.", Since: "3.2.0",
				Arguments: []Argument{choice("mode",
					word("crash-after-election", ""),
					word("crash-after-promotion", ""),
					word("help", ""),
				).may(optional, multiple)},
			}),
			sentinelSub("slaves", 3, Docs{
				Summary: "Describes the replicas of a master.", Since: "2.8.0", Complexity: "O(N), N being the number of replicas.",
				DocFlags: []string{"deprecated"}, DeprecatedSince: "5.0.0", ReplacedBy: "`SENTINEL REPLICAS`",
				Arguments: masterName(),
			}),
		},
	}
}

// aliases gives the full name of the command that each of Valkey's spellings
// stands for.
//
// Rule: K-2.17.
func aliases() map[string]string {
	return map[string]string{
		"sentinel|get-primary-addr-by-name": "sentinel|get-master-addr-by-name",
		"sentinel|is-primary-down-by-addr":  "sentinel|is-master-down-by-addr",
		"sentinel|primaries":                "sentinel|masters",
		"sentinel|primary":                  "sentinel|master",
	}
}

// sentinelSub is a subcommand of SENTINEL.
func sentinelSub(name string, arity int, docs Docs) *Command {
	docs.Group = "sentinel"
	return &Command{Name: name, Arity: arity, Flags: Admin, Categories: catAdmin, Docs: docs}
}

func masterName() []Argument { return []Argument{str("master-name")} }

// downByAddr documents the question that Sentinels ask each other.
func downByAddr(since string) Docs {
	return Docs{
		Summary: "Tells whether this Sentinel sees a master down, and casts its vote.", Since: since, Complexity: "O(1)",
		Arguments: []Argument{str("ip"), integer("port"), integer("current-epoch"), str("runid")},
	}
}

const sentinelHelp = `
ACK <master-name>
    Let a master be failed over again that has reached its failover-limit.
CKQUORUM <master-name>
    Check if the current Sentinel configuration is able to reach the quorum
    needed to failover a master and the majority needed to authorize the
    failover.
CLUSTER <name> [MONITOR <ip> <port> <quorum>|FORGET <node-id> [FORCE]]
    Show, watch or tend a Redis Cluster.
CLUSTERS
    Show the names of the Redis Clusters that are watched.
CONFIG SET param value [param value ...]
    Set a global Sentinel configuration parameter.
CONFIG GET <param> [param param param ...]
    Get global Sentinel configuration parameter.
DEBUG [<param> <value> ...]
    Show a list of configurable time parameters and their values (milliseconds).
    Or update current configurable parameters values (one or more).
EXPLAIN <master-name> [JSON]
    Show why a master counts as up or down, and what a failover waits for.
GET-MASTER-ADDR-BY-NAME <master-name>
    Return the ip and port number of the master with that name.
FAILOVER <master-name> [COORDINATED] [TO <ip> <port>] [TIMEOUT <ms>] [DRYRUN] [FORCE]
    Manually failover a master node without asking for agreement from other
    Sentinels
    COORDINATED loses no write: the master itself hands over, if the others
    agree. DRYRUN changes nothing and tells what would happen.
    Where proxies use leases, the failover needs votes unless FORCE is given.
FINDINGS [<master-name>]
    Show what is wrong, or may turn out to be when a master dies.
FLUSHCONFIG
    Force Sentinel to rewrite its configuration on disk, including the current
    Sentinel state.
FORGET <master-name> (REPLICA <ip> <port>|SENTINEL <runid>) [FORCE]
    Forget a replica or a Sentinel that is gone for good.
HISTORY [<master-name>|ID <id>] [LIMIT <count>] [JSON]
    Show what became of the last outages and failovers, the newest first.
INFO-CACHE <master-name>
    Return last cached INFO output from masters and all its replicas.
IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>
    Check if the master specified by ip:port is down from current Sentinel's
    point of view.
MAINTENANCE <master-name> [ON <seconds>|OFF]
    Show or change for how long a master is not failed over by itself.
MASTER <master-name>
    Show the state and info of the specified master.
MASTERS
    Show a list of monitored masters and their state.
MONITOR <name> <ip> <port> <quorum>
    Start monitoring a new master with the specified name, ip, port and quorum.
MYID
    Return the ID of the Sentinel instance.
PENDING-SCRIPTS
    Get pending scripts information.
PROXY [<id> [HOLD <ms>|RESUME]]
    Show the addresses that are kept for applications, or hold writes there.
REMOVE <master-name>
    Remove master from Sentinel's monitor list.
REPLICAS <master-name>
    Show a list of replicas for this master and their state.
RESET <pattern>
    Reset masters for specific master name matching this pattern.
SENTINELS <master-name>
    Show a list of Sentinel instances for this master and their state.
SET <master-name> <option> <value> [<option> <value> ...]
    Set configuration parameters for certain masters.
SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]
    Simulate a Sentinel crash.`
