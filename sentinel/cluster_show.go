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
	"gosentinel/sentinel/internal/replies"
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

// showCluster builds the reply to SENTINEL CLUSTER <name>: totals, shards, nodes, the effect of losing each host, and
// the moves that would restore the roles.
//
// Rule: CL-80, CL-81.
func (c *Core) showCluster(rc *redisCluster) resp.Value {
	reply := replies.Cluster{Overview: c.clusterOverview(rc), NodeTimeout: c.outlook(rc).Timeout(), Quorum: rc.template.options.Quorum}
	reply.Sentinels, reply.UsableSentinels, reply.NeededSentinels = c.clusterVoters(rc)
	for _, m := range rc.shards {
		shard := replies.Shard{Name: m.name, Master: c.replicaName(m.announcedAddr()), Owner: m.shard.Owner, Node: rc.NodeAt(m.announcedAddr()), Replicas: len(m.replicas)}
		if m.sdown {
			shard.Decision = new(c.shardDecision(m))
		}
		reply.Shards = append(reply.Shards, shard)
	}
	rc.eachNode(func(i *instance) {
		member := rc.Members.At(i.addr)
		reply.Nodes = append(reply.Nodes, replies.ClusterNode{
			Address: c.replicaName(i.addr), Host: c.hostOf(i), Shard: i.of.name, Role: i.role, Sight: c.nodeLiveness(i), Node: rc.NodeAt(i.addr),
			Offset: i.info.OwnOffset(), CurrentEpoch: member.State.CurrentEpoch, MayServePartially: member.MayServePartially,
			IsLinkDown: i.kind == kindReplica && i.info.Role == replication.Replica && !i.info.LinkUp,
		})
	})
	reply.Moves = c.placementMoves(rc)
	return reply.Reply()
}

// refusingMasters are the reachable masters that reply to queries with CLUSTERDOWN or LOADING, as of their last poll.
// They are not SDOWN, so without this list the cluster would be shown as up.
//
// Rule: CL-80.
func (rc *redisCluster) refusingMasters() (refusing []*instance) {
	for _, m := range rc.shards {
		if i := m.announcedInstance(); !i.sdown && (i.info.Loading || rc.Members.At(i.addr).RefusingSince != never) {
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

// hostOf returns the failure domain of a node or peer, for placement and host loss: its zone, or else its host.
func (c *Core) hostOf(i *instance) string {
	if z := c.zone(i); z != "" {
		return z
	}
	return i.addr.Shown(c.announceHostnames)
}

// placementMoves returns the switchovers that would put masters on their preferred nodes and spread them evenly over the hosts.
// Only replicas that could be promoted safely now are considered. A shard prefers the node of its first cluster-shard line.
// The moves are shown to operators, and with cluster-roles restore they are also carried out, one at a time.
//
// Rule: CL-51.
func (c *Core) placementMoves(rc *redisCluster) []cluster.Move {
	preferred := rc.naming().Preferred()
	isWanted := func(i *instance) bool {
		n := rc.NodeAt(i.addr)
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
			if &r.instance != at && d.eligible(k) && areCompatible && c.isFitForMove(r) { // no lag and no disk problem
				seats = append(seats, cluster.Seat{Node: r.name, Host: c.hostOf(&r.instance), Wanted: isWanted(&r.instance)})
			}
		}
		slices.SortStableFunc(seats[1:], func(a, b cluster.Seat) int { return cmp.Compare(a.Node, b.Node) })
		shards = append(shards, seats)
	}
	return cluster.Spread(shards)
}
