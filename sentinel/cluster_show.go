package sentinel

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/status"
)

// Errors of SENTINEL CLUSTER, and of commands that name a shard where they need its cluster.
//
// Rule: CL-2, CL-6, CL-7.
const (
	textNoCluster  = "ERR No such cluster with that name"
	textBadCluster = "ERR Unknown subcommand or wrong number of arguments for SENTINEL CLUSTER"
)

// shardNotClusterError is the error reply to a command that names a shard but applies only to its whole cluster.
func shardNotClusterError(m *master) string {
	return "ERR " + m.name + " is a shard of cluster " + m.shard.of.name
}

// showClusters replies to SENTINEL CLUSTERS with the names of the monitored clusters.
//
// Rule: CL-7.
func (c *Core) showClusters(in Request) {
	names := make([]resp.Value, len(c.clusters))
	for k, rc := range c.clusters {
		names[k] = resp.Str(rc.name)
	}
	c.reply(in.ID, resp.List(names...))
}

// clusterCommand handles SENTINEL CLUSTER <name> and its subcommands MONITOR and FORGET.
//
// Rule: CL-7.
func (c *Core) clusterCommand(in Request) {
	name, words := string(in.Args[2]), in.Args[3:]
	rc := c.clusterNamed(name)
	word := ""
	if len(words) > 0 {
		word = strings.ToUpper(string(words[0]))
	}
	switch {
	case word == "MONITOR" && len(words) == 4:
		c.monitorCluster(in.ID, name, words[1:])
	case rc == nil:
		c.replyError(in.ID, textNoCluster)
	case word == "":
		c.reply(in.ID, c.showCluster(rc))
	case word == "FORGET" && (len(words) == 2 || len(words) == 3 && equalFold(string(words[2]), "FORCE")):
		c.forgetNode(in.ID, rc, strings.ToLower(string(words[1])), len(words) == 3)
	default:
		c.replyError(in.ID, textBadCluster)
	}
}

// monitorCluster handles SENTINEL CLUSTER <name> MONITOR <host> <port> <quorum>, and replies once that is saved.
//
// Rule: CL-7, K-2.8.
func (c *Core) monitorCluster(id ReqID, name string, words [][]byte) {
	port, size, rejected := cmdargs.ParseMonitor(words[1], words[2])
	_, hostOK := c.addressOrLookup(string(words[0]), 0)
	switch {
	case rejected != nil:
		c.replyError(id, rejected.String())
	case !hostOK:
		c.replyError(id, cmdargs.InvalidAddress)
	case port < 1 || port > 65535:
		c.replyError(id, cmdargs.PortOutOfRange)
	case !conf.ValidClusterName(name):
		c.replyError(id, cmdargs.InvalidName)
	// The names that start with `<name>/` must be free too, for the shards.
	case c.nameTaken(name) || slices.ContainsFunc(c.masters, func(m *master) bool { return strings.HasPrefix(m.name, name+"/") }):
		c.replyError(id, cmdargs.DuplicateName)
	default:
		options := conf.DefaultOptions(size)
		options.DownAfter, options.FailoverTimeout = c.params.DefaultDownAfter, c.params.DefaultFailoverTimeout
		c.markChanged()
		c.addCluster(name, []conf.Endpoint{{Host: string(words[0]), Port: int(port)}}, options)
		c.replyOnceSaved(id)
	}
}

// respMap builds a RESP map from alternating names and values, which are strings, integers or RESP values.
func respMap(words ...any) resp.Value {
	out := make([]resp.Value, len(words))
	for k, w := range words {
		switch w := w.(type) {
		case string:
			out[k] = resp.Str(w)
		case int:
			out[k] = resp.Int(int64(w))
		case int64:
			out[k] = resp.Int(w)
		case resp.Value:
			out[k] = w
		}
	}
	return resp.Pairs(out...)
}

// showCluster builds the reply to SENTINEL CLUSTER <name>: totals, shards, nodes, the effect of losing each host, and
// the moves that would restore the roles.
//
// Rule: CL-80, CL-81.
func (c *Core) showCluster(rc *redisCluster) resp.Value {
	o, epoch, full := c.clusterOverview(rc), int64(0), "yes"
	rc.eachNode(func(i *instance) {
		member := rc.members.At(i.addr)
		if c.nodeLiveness(i) == cluster.Up {
			epoch = max(epoch, int64(member.State.CurrentEpoch))
		}
		if member.MayServePartially {
			full = "no"
		}
	})
	voters, usable, need := c.clusterVoters(rc)
	return respMap(
		"name", o.Name, "state", o.State, "failover", o.Failover, "size", len(o.Shards), "masters-up", o.Up, "masters-needed", o.Needed,
		"slots-covered", o.Covered, "slots-open", o.Open, "current-epoch", epoch, "node-timeout-ms", ms(c.outlook(rc).Timeout()), "full-coverage", full,
		"quorum", rc.template.options.Quorum, "sentinels", voters, "sentinels-usable", usable, "sentinels-needed", need,
		"shards", c.showShards(rc), "nodes", c.showNodes(rc), "hosts", showHosts(o.Hosts), "moves", c.showMoves(rc),
	)
}

// refusingMasters are the reachable masters that reply to queries with CLUSTERDOWN or LOADING, as of their last poll.
//
// Rule: CL-80.
func (rc *redisCluster) refusingMasters() (refusing []*instance) {
	for _, m := range rc.shards {
		if i := m.announcedInstance(); !i.sdown && (i.info.Loading || rc.members.At(i.addr).RefusingSince != never) {
			refusing = append(refusing, i)
		}
	}
	return refusing
}

// clusterVoters returns how many Sentinels monitor the cluster, can vote now, and are needed for a failover. The
// figures are those of the shard with the fewest usable Sentinels, because each shard has its own election.
func (c *Core) clusterVoters(rc *redisCluster) (voters, usable, need int) {
	for _, m := range rc.shards {
		v := m.voters()
		if u := c.usableSentinels(m); voters == 0 || u < usable {
			voters, usable, need = v, u, quorum.Need(v, m.options.Quorum)
		}
	}
	return voters, usable, need
}

func (c *Core) showShards(rc *redisCluster) resp.Value {
	var rows []resp.Value
	for _, m := range rc.shards {
		epoch, slots := int64(0), 0
		if n := rc.nodeAt(m.announcedAddr()); n != nil {
			epoch, slots = int64(n.Epoch), n.SlotCount()
		}
		decision := "none"
		if m.sdown {
			decision = c.shardDecision(m).Because
		}
		rows = append(rows, respMap("name", m.name, "master", c.replicaName(m.announcedAddr()), "id", m.shard.owner,
			"slots", slots, "epoch", epoch, "replicas", len(m.replicas), "decision", decision))
	}
	return resp.List(rows...)
}

func (c *Core) showNodes(rc *redisCluster) resp.Value {
	var rows []resp.Value
	rc.eachNode(func(i *instance) {
		id, role, seen := "", i.role.String(), "unknown"
		if n := rc.nodeAt(i.addr); n != nil {
			id, seen = n.ID, n.Liveness()
		}
		link := "up"
		if i.kind == kindReplica && i.info.Role == replication.Replica && !i.info.LinkUp {
			link = "down"
		}
		rows = append(rows, respMap("id", id, "address", c.replicaName(i.addr), "host", c.hostOf(i), "role", role, "shard", i.of.name,
			"state", [...]string{"up", "silent", "dead"}[c.nodeLiveness(i)], "link", link, "offset", i.masterOffset(), "seen-as", seen))
	})
	return resp.List(rows...)
}

// hostOf returns a node's failure domain: its zone if it has one, otherwise its host.
func (c *Core) hostOf(i *instance) string {
	if z := c.zone(i); z != "" {
		return z
	}
	return i.addr.Shown(c.announceHostnames)
}

func showHosts(hosts []status.ClusterHost) resp.Value {
	var rows []resp.Value
	for _, h := range hosts {
		rows = append(rows, respMap("host", h.Host, "masters", h.Masters, "replicas", h.Replicas, "sentinels", h.Sentinels, "if-lost", h.IfLost, "means", h.Means,
			"cause", h.Cause, "fix", h.Fix))
	}
	return resp.List(rows...)
}

// placementMoves returns the switchovers that would put masters on their preferred nodes and spread them evenly over the hosts.
// Only replicas that could be promoted safely now are considered.
//
// Rule: CL-51.
func (c *Core) placementMoves(rc *redisCluster) []cluster.Move {
	preferred := rc.naming().Preferred()
	isWanted := func(i *instance) bool {
		n := rc.nodeAt(i.addr)
		return n != nil && slices.ContainsFunc(preferred, n.HasAddress)
	}
	var shards [][]cluster.Seat
	for _, m := range rc.shards {
		at := m.announcedInstance()
		seats := []cluster.Seat{{Node: c.replicaName(at.addr), Host: c.hostOf(at), Master: true, Wanted: isWanted(at)}}
		d := c.decision(m)
		for k, r := range m.replicas {
			// During an upgrade, the master must stay where both nodes can replicate.
			areCompatible := at.info.Version.CanFollow(r.info.Version) && r.info.Version.CanFollow(at.info.Version)
			if &r.instance != at && d.eligible(k) && areCompatible && c.isFitForMove(r) {
				seats = append(seats, cluster.Seat{Node: r.name, Host: c.hostOf(&r.instance), Wanted: isWanted(&r.instance)})
			}
		}
		slices.SortStableFunc(seats[1:], func(a, b cluster.Seat) int { return cmp.Compare(a.Node, b.Node) })
		shards = append(shards, seats)
	}
	return cluster.Spread(shards)
}

func (c *Core) showMoves(rc *redisCluster) resp.Value {
	var rows []resp.Value
	for _, m := range c.placementMoves(rc) {
		rows = append(rows, respMap("shard", rc.shards[m.Shard].name, "from", m.From, "to", m.To))
	}
	return resp.List(rows...)
}
