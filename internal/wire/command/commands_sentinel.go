package command

// HelloChannel is the channel of instances on which Sentinels announce
// themselves, and the only one that a Sentinel takes a PUBLISH for.
//
// Rule: B-401.
const HelloChannel = "__sentinel__:hello"

func sentinelCommand() *Command {
	return &Command{
		Name: "sentinel", help: sentinelHelp, Arity: -2, Flags: Admin, Categories: catAdmin,
		Docs: Docs{Summary: "Groups the Sentinel commands.", Since: "2.8.4", Group: "sentinel", Complexity: "Depends on the subcommand."},
		Subcommands: []*Command{
			sentinelSub("ack", -3, Docs{
				Summary: "Re-enables automatic failover for a master that reached its failover limit.", Since: "7.2.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("ckquorum", 3, Docs{
				Summary: "Checks that enough Sentinels are reachable to authorize a failover.", Since: "2.8.4", Arguments: masterName(),
			}),
			sentinelSub("cluster", -3, Docs{
				Summary: "Describes or monitors a Redis Cluster, or removes one of its nodes.", Since: "7.2.4", Complexity: "O(N) where N is the number of nodes.",
				Arguments: []Argument{str("name"), choice("action",
					group("monitor", str("ip"), integer("port"), integer("quorum")).after("MONITOR"),
					group("forget", str("node-id"), word("force", "FORCE").may(optional)).after("FORGET"),
				).may(optional)},
			}),
			sentinelSub("clusters", 2, Docs{
				Summary: "Lists the monitored Redis Clusters.", Since: "7.2.4", Complexity: "O(N) where N is the number of clusters.",
			}),
			sentinelSub("config", -4, Docs{
				Summary: "Reads or changes settings of this Sentinel.", Since: "6.2.0", Complexity: "O(1)",
				History: []Change{{"7.2.0", "Accepts several parameters in one call."}},
				Arguments: []Argument{choice("action",
					group("set", str("parameter"), str("value")).after("SET").may(multiple),
					str("parameter", multiple).after("GET"),
				)},
			}),
			sentinelSub("debug", -2, Docs{
				Summary: "Lists or changes the timing parameters of this Sentinel.", Since: "7.0.0", Complexity: "O(N) where N is the number of parameters.",
				Arguments: []Argument{group("data", str("parameter"), str("value")).may(optional, multiple)},
			}),
			sentinelSub("explain", -3, Docs{
				Summary: "Explains the state of a master and of any failover in progress.", Since: "7.2.4", Complexity: "O(N) where N is the number of instances.",
				Arguments: append(masterName(), word("json", "JSON").may(optional)),
			}),
			sentinelSub("failover", -3, Docs{
				Summary: "Starts a manual failover.", Since: "2.8.4",
				Arguments: append(masterName(),
					word("coordinated", "COORDINATED").may(optional),
					group("target", str("ip"), integer("port")).after("TO").may(optional),
					integer("milliseconds").after("TIMEOUT").may(optional),
					word("dryrun", "DRYRUN").may(optional),
					word("force", "FORCE").may(optional),
				),
			}),
			sentinelSub("findings", -2, Docs{
				Summary: "Lists problems that could prevent or delay a failover.", Since: "7.2.4", Complexity: "O(N) where N is the number of instances.",
				Arguments: []Argument{str("master-name", optional)},
			}),
			sentinelSub("flushconfig", 2, Docs{Summary: "Writes the configuration file.", Since: "2.8.4", Complexity: "O(1)"}),
			sentinelSub("forget", -5, Docs{
				Summary: "Removes a decommissioned replica or Sentinel.", Since: "7.2.4", Complexity: "O(N) where N is the number of instances.",
				Arguments: append(masterName(), choice("instance",
					group("replica", str("ip"), integer("port")).after("REPLICA"),
					group("sentinel", str("runid"), word("force", "FORCE").may(optional)).after("SENTINEL"),
				)),
			}),
			sentinelSub("get-master-addr-by-name", 3, Docs{
				Summary: "Returns the address of a master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("get-primary-addr-by-name", 3, Docs{
				Summary: "Returns the address of a master.", Since: "8.0.0", Complexity: "O(1)", Arguments: []Argument{str("primary-name")},
			}),
			{
				Name: "help", Arity: 2, Flags: atAnyTime, Categories: CatSlow,
				Docs: Docs{Summary: "Returns help text for the subcommands.", Since: "6.2.0", Group: "sentinel", Complexity: "O(1)"},
			},
			sentinelSub("history", -2, Docs{
				Summary: "Returns reports of recent outages and failovers.", Since: "7.2.4", Complexity: "O(N) where N is the number of reports.",
				Arguments: []Argument{
					choice("which", str("master-name"), str("id").after("ID")).may(optional),
					integer("count").after("LIMIT").may(optional), word("json", "JSON").may(optional),
				},
			}),
			sentinelSub("info-cache", -3, Docs{
				Summary: "Returns the latest INFO of masters and their replicas.", Since: "3.2.0", Complexity: "O(N) where N is the number of instances.",
				Arguments: []Argument{str("nodename", multiple)},
			}),
			sentinelSub("is-master-down-by-addr", 6, downByAddr("2.8.4")),
			sentinelSub("is-primary-down-by-addr", 6, downByAddr("8.0.0")),
			sentinelSub("lease", -6, Docs{
				Summary: "Grants a proxy a lease during which this Sentinel does not vote to replace the master.", Since: "7.2.4", Complexity: "O(N) where N is the number of names.",
				Arguments: []Argument{str("holder"), integer("serial"), choice("what", integer("milliseconds"), word("release", "RELEASE")), str("name", multiple)},
			}),
			sentinelSub("sync", -3, Docs{
				Summary: "Returns the state of a master's synchronous mode.", Since: "7.2.4", Complexity: "O(N) where N is the number of replicas.",
				Arguments: masterName(),
			}),
			sentinelSub("maintenance", -3, Docs{
				Summary: "Temporarily disables automatic failover for a master.", Since: "7.2.4", Complexity: "O(N) where N is the number of masters.",
				Arguments: append(masterName(), choice("switch",
					group("on", integer("seconds"), word("force", "FORCE").may(optional)).after("ON"),
					word("off", "OFF"),
				).may(optional)),
			}),
			sentinelSub("master", 3, Docs{
				Summary: "Describes one master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("masters", 2, Docs{
				Summary: "Describes all masters.", Since: "2.8.4", Complexity: "O(N) where N is the number of masters.",
			}),
			sentinelSub("monitor", 6, Docs{
				Summary: "Starts monitoring a master.", Since: "2.8.4", Complexity: "O(1)",
				Arguments: []Argument{str("name"), str("ip"), integer("port"), integer("quorum")},
			}),
			sentinelSub("myid", 2, Docs{Summary: "Returns the run id of this Sentinel.", Since: "6.2.0", Complexity: "O(1)"}),
			sentinelSub("pending-scripts", 2, Docs{Summary: "Describes queued and running scripts.", Since: "2.8.4"}),
			sentinelSub("primaries", 2, Docs{
				Summary: "Describes all masters.", Since: "8.0.0", Complexity: "O(N) where N is the number of masters.",
			}),
			sentinelSub("primary", 3, Docs{
				Summary: "Describes one master.", Since: "8.0.0", Complexity: "O(1)", Arguments: []Argument{str("primary-name")},
			}),
			sentinelSub("proxy", -2, Docs{
				Summary: "Shows the proxies that this Sentinel supervises, or holds their writes.", Since: "7.2.4", Complexity: "O(N) where N is the number of proxies.",
				Arguments: []Argument{str("id", optional), choice("action", integer("milliseconds").after("HOLD"), word("resume", "RESUME")).may(optional)},
			}),
			sentinelSub("register", -6, Docs{
				Summary: "Registers a server with its group, and returns what it counts as.", Since: "7.2.4", Complexity: "O(N) where N is the number of instances.",
				Arguments: append(masterName(), str("ip"), integer("port"), str("runid"), group("condition", str("code"), str("text")).after("CONDITION").may(optional, multiple, multipleToken)),
			}),
			sentinelSub("reload", -2, Docs{
				Summary: "Applies an edit of the configuration file.", Since: "7.2.4", Complexity: "O(N) where N is the size of the file.",
				Arguments: []Argument{str("check", optional)},
			}),
			sentinelSub("remove", 3, Docs{
				Summary: "Stops monitoring a master.", Since: "2.8.4", Complexity: "O(1)", Arguments: masterName(),
			}),
			sentinelSub("replicas", 3, Docs{
				Summary: "Describes the replicas of a master.", Since: "5.0.0", Complexity: "O(N) where N is the number of replicas.",
				Arguments: masterName(),
			}),
			sentinelSub("reset", 3, Docs{
				Summary: "Resets the discovered state of the masters that match a pattern.", Since: "2.8.4",
				Complexity: "O(N) where N is the number of masters.",
				Arguments:  []Argument{glob("pattern")},
			}),
			sentinelSub("sentinels", 3, Docs{
				Summary: "Describes the other Sentinels that monitor a master.", Since: "2.8.4",
				Complexity: "O(N) where N is the number of Sentinels.",
				Arguments:  masterName(),
			}),
			sentinelSub("set", -5, Docs{
				Summary: "Changes settings of a master.", Since: "2.8.4", Complexity: "O(1)",
				Arguments: append(masterName(), group("data", str("option"), str("value")).may(multiple)),
			}),
			sentinelSub("settings", -2, Docs{
				Summary: "Returns the effective settings and the source of each value.", Since: "7.2.4", Complexity: "O(N) where N is the number of masters.",
				Arguments: []Argument{str("master-name", optional)},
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
				Summary: "Describes the replicas of a master.", Since: "2.8.0", Complexity: "O(N) where N is the number of replicas.",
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
		Summary: "Reports whether this Sentinel considers a master down, and optionally votes for a leader.", Since: since, Complexity: "O(1)",
		Arguments: []Argument{str("ip"), integer("port"), integer("current-epoch"), str("runid")},
	}
}

const sentinelHelp = `
ACK <master-name>
    Re-enable automatic failover for a master that reached its failover-limit.
CKQUORUM <master-name>
    Check if the current Sentinel configuration is able to reach the quorum
    needed to failover a master and the majority needed to authorize the
    failover.
CLUSTER <name> [MONITOR <ip> <port> <quorum>|FORGET <node-id> [FORCE]]
    Show or monitor a Redis Cluster, or remove one of its nodes.
CLUSTERS
    Show the names of the monitored Redis Clusters.
CONFIG SET param value [param value ...]
    Set a global Sentinel configuration parameter.
CONFIG GET <param> [param param param ...]
    Get global Sentinel configuration parameter.
DEBUG [<param> <value> ...]
    Show a list of configurable time parameters and their values (milliseconds).
    Or update current configurable parameters values (one or more).
EXPLAIN <master-name> [JSON]
    Show why a master is considered up or down, and what is blocking a failover.
GET-MASTER-ADDR-BY-NAME <master-name>
    Return the ip and port number of the master with that name.
FAILOVER <master-name> [COORDINATED] [TO <ip> <port>] [TIMEOUT <ms>] [DRYRUN] [FORCE]
    Manually failover a master node without asking for agreement from other
    Sentinels
    COORDINATED performs a switchover without losing writes, if the other
    Sentinels agree. DRYRUN reports what would happen and changes nothing.
    If proxies use leases, the failover needs votes unless FORCE is given.
FINDINGS [<master-name>]
    Show current problems, and risks that could affect a failover.
FLUSHCONFIG
    Force Sentinel to rewrite its configuration on disk, including the current
    Sentinel state.
FORGET <master-name> (REPLICA <ip> <port>|SENTINEL <runid>) [FORCE]
    Remove a decommissioned replica or Sentinel.
HISTORY [<master-name>|ID <id>] [LIMIT <count>] [JSON]
    Show reports of recent outages and failovers, newest first.
INFO-CACHE <master-name>
    Return last cached INFO output from masters and all its replicas.
IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>
    Check if the master specified by ip:port is down from current Sentinel's
    point of view.
MAINTENANCE <master-name> [ON <seconds>|OFF]
    Show or set how long automatic failover is disabled for a master.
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
    Show the supervised proxies, or hold or resume writes on one of them.
REGISTER <master-name> <ip> <port> <runid> [CONDITION <code> <text> ...]
    Register a server with its group, and show what it counts as.
RELOAD [CHECK]
    Apply an edit of the configuration file, or only check it.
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
SETTINGS [<master-name>]
    Show the effective settings and the source of each value.
SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]
    Simulate a Sentinel crash.
SYNC <master-name>
    Show the state and the members of synchronous mode.`
