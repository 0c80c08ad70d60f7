package sentinel

import (
	"errors"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/problems"
)

// The view (rc.View) is the topology that is merged from the nodes' CLUSTER NODES replies. rc.Members has what the node at
// each address reports about itself. A seed is a configured address from which the nodes are discovered. A sweep re-evaluates
// all shards whose master is down. c.touch makes an object act at the end of this step.

// redisCluster is a monitored Redis Cluster: what its nodes report, and one master for each of its shards. The rest of
// the core treats a shard as a master named `<cluster>/<label>`. A cluster has its own deadline, at which it queries
// seeds and continues the work that concerns all shards.
//
// Rule: CL-1, CL-3, CL-4.
type redisCluster struct {
	scheduleEntry
	name  string
	seeds []conf.Endpoint
	// template is a master that is not monitored. It holds the options that all shards share, and the connection
	// settings for seeds, which belong to no shard.
	template master
	shards   []*master

	*cluster.Topology
	returnedAt     time.Duration // when a master last came back while others were down
	lastDownAt     time.Duration // when a master last went down, or never
	loggedProblems problems.Set  // limits repeated log lines about unusable replies
	seedError      string        // why there is no view yet; "" once a reply was accepted
	sweepState

	seedLink      LinkID           // the connection to a seed; 0 if there is none
	seedAddr      replication.Addr // that seed's address
	seedDialedAt  time.Duration    // when it was dialed
	nextSeed      int              // counts the attempts, so that the seeds take turns
	lastRunAt     time.Duration    // when act last did the periodic work, or never
	bumps         cluster.Bumps
	stability     cluster.Stability
	moves         cluster.MovePacer // paces the restoration of roles
	pendingForget *forgetOperation  // the CLUSTER FORGET in progress, or nil
}

// shard is the additional state of a master that represents a shard of a cluster.
type shard struct {
	of *redisCluster
	cluster.Ownership
	savedNodes     []string // the node IDs that are saved in the file, sorted
	hold           cluster.Hold
	takeoverTarget replication.Addr // the node that was last sent TAKEOVER; it may have complied even if it did not reply
	takeoverSentAt time.Duration    // when that was sent
	importedAt     time.Duration    // when a replica last reported newly imported keys, or never
}

const (
	maxShards          = 500             // per cluster (CL-4)
	seedTimeout        = 2 * time.Second // the timeout for a seed's reply
	settingsPollPeriod = time.Minute     // the period of CONFIG GET polls (CL-11)
)

// addCluster starts to monitor a cluster. Its shards are added when a node has described them.
func (c *Core) addCluster(name string, seeds []conf.Endpoint, options conf.Options) *redisCluster {
	rc := c.newCluster(name, seeds, options)
	c.clusters = append(c.clusters, rc)
	c.touch(rc)
	return rc
}

// newCluster builds the state of a cluster. The template gets an instance, with which the seeds are dialed like a master.
func (c *Core) newCluster(name string, seeds []conf.Endpoint, options conf.Options) *redisCluster {
	rc := &redisCluster{
		name: name, seeds: seeds, Topology: cluster.NewTopology(),
		lastDownAt: never, seedDialedAt: never, lastRunAt: never,
		stability: cluster.Stability{Since: never}, moves: cluster.NewMovePacer(never),
	}
	rc.template.options = options
	rc.template.instance = newInstance(c, kindMaster, &rc.template, replication.Addr{Host: seeds[0].Host, Port: seeds[0].Port})
	rc.template.name = name
	rc.template.deriveOptions()
	return rc
}

// loadCluster adds a cluster and its saved shards from the configuration. The saved node IDs let a restarted Sentinel
// reject a seed that was reset or now belongs to another cluster.
//
// Rule: CL-10.
func (c *Core) loadCluster(f *conf.Cluster) error {
	rc := c.addCluster(f.Name, append([]conf.Endpoint(nil), f.Seeds...), f.Options.Clone())
	for _, s := range f.Shards {
		of := *s
		of.Options = rc.shardOptions()
		if err := c.loadMaster(&of, rc.newShard(s.Nodes)); err != nil {
			return err
		}
		rc.Reports.Remember(s.Nodes)
	}
	return nil
}

// newShard returns the state of a shard whose saved node IDs are nodes. Its owner and slots are unknown until a view lists it.
func (rc *redisCluster) newShard(nodes []string) *shard {
	return &shard{of: rc, Ownership: cluster.NewOwnership(rc.Topology, nodes), savedNodes: slices.Clone(nodes), importedAt: never}
}

// clusterNamed returns nil if no cluster has that name.
func (c *Core) clusterNamed(name string) *redisCluster {
	k := slices.IndexFunc(c.clusters, func(rc *redisCluster) bool { return rc.name == name })
	if k < 0 {
		return nil
	}
	return c.clusters[k]
}

// clusterOrMasterName is the name under which operators configure m: that of its cluster if m is a shard, otherwise its own.
func (m *master) clusterOrMasterName() string {
	if m.shard != nil {
		return m.shard.of.name
	}
	return m.name
}

// shardOptions returns the cluster's options for one shard. The guard against foreign role changes is off, because
// the cluster assigns the roles. The labels concern the cluster as a whole.
func (rc *redisCluster) shardOptions() conf.Options {
	o := rc.template.options.Clone()
	o.GuardForeign, o.ClusterShards = false, nil
	return o
}

// pruneMembers drops the reports of addresses that belong to no shard any more, so that they do not accumulate.
func (rc *redisCluster) pruneMembers() {
	known := make([]replication.Addr, 0, len(rc.Members))
	rc.eachNode(func(i *instance) { known = append(known, i.addr) })
	rc.Members.Keep(known)
}

// eachNode calls f for all nodes of all shards.
func (rc *redisCluster) eachNode(f func(i *instance)) {
	for _, m := range rc.shards {
		f(&m.instance)
		for _, r := range m.replicas {
			f(&r.instance)
		}
	}
}

// act runs a pending sweep and, once per period, the work that concerns the whole cluster. TILT suspends that work,
// because it relies on timers. An earlier call, for a sweep or after a touch, skips it.
func (rc *redisCluster) act(c *Core) {
	if c.now.Mono >= rc.sweep.Due() {
		c.sweepFailedShards(rc)
	}
	if c.now.Mono < rc.due(c) && rc.lastRunAt != never {
		return
	}
	rc.lastRunAt = c.now.Mono
	if c.tilt {
		return
	}
	rc.pruneMembers()
	c.querySeed(rc)
	c.chooseHelloSubscriptions(rc) // two nodes suffice, because each relays all hellos
	c.renameShards(rc)             // a label changes with the configuration or the lowest slot
	c.sweepFailedShards(rc)
	c.bumpNextEpoch(rc) // after a takeover, so that no former master can reclaim its slots
	c.runUpkeep(rc)     // repairs addresses and moves masters back, if those are enabled
}

func (rc *redisCluster) due(*Core) time.Duration {
	if rc.lastRunAt == never {
		return 0
	}
	return min(rc.lastRunAt+rc.period(), rc.sweep.Due())
}

// period is the interval of the periodic work. It is 100 ms while epochs are being raised after a takeover, because
// bumpNextEpoch handles one node per period, and until it has finished a former master could reclaim its slots.
func (rc *redisCluster) period() time.Duration {
	if rc.bumps.IsPending() {
		return tickPeriod
	}
	return time.Second
}

// querySeed sends CLUSTER NODES to the next seed if the cluster has no shards yet, or if their nodes have stopped
// replying for 20 s, for example because all addresses have changed. It also times out the previous query.
//
// Rule: CL-3.
func (c *Core) querySeed(rc *redisCluster) {
	now := c.now.Mono
	if rc.seedLink != 0 && now-rc.seedDialedAt >= seedTimeout {
		c.emitNow(Hangup{Link: rc.seedLink})
		c.failSeedQuery(rc, diagnose.SeedTimedOut)
	}
	hasFreshView := len(rc.shards) > 0 && now-rc.ViewAt < 2*cluster.ViewPeriod
	if rc.seedLink != 0 || hasFreshView {
		return
	}
	seed := rc.seeds[rc.nextSeed%len(rc.seeds)]
	round := rc.nextSeed / len(rc.seeds)
	rc.nextSeed++
	at, ok := c.addressOrLookup(seed.Host, seed.Port)
	if !ok || at.IP == "" {
		return // its name is being looked up
	}
	at = c.names.Rotate(at, round) // a name with several IPs gets another one in each round
	c.renewLookup(seed.Host)       // the nodes may have moved
	rc.seedLink, rc.seedAddr, rc.seedDialedAt = c.dialExtraConnection(&rc.template.instance, at, "-cmd", Dial{Timeout: seedTimeout}), at, now
	c.seedConns[rc.seedLink] = rc
	c.emitNow(&Send{Link: rc.seedLink, Tag: makeTag(rc.seedLink, 1), Cmds: [][]string{{rc.template.commandName("CLUSTER"), "NODES"}}})
}

// endSeedQuery forgets the connection to a seed, which is already closed, so that querySeed can try the next one.
func (c *Core) endSeedQuery(rc *redisCluster) {
	delete(c.seedConns, rc.seedLink)
	rc.seedLink = 0
	c.touch(rc)
}

// failSeedQuery ends the query of a seed that has not replied, and reports the reason.
func (c *Core) failSeedQuery(rc *redisCluster, why string) {
	c.endSeedQuery(rc)
	c.recordUnusableTopology(rc, rc.seedAddr, why)
}

// recordUnusableTopology logs, at a limited rate, why a node's CLUSTER NODES reply is missing or unusable. While there
// is no view, it also keeps the reason for findings and explanations.
func (c *Core) recordUnusableTopology(rc *redisCluster, at replication.Addr, why string) {
	name := c.replicaName(at)
	if rc.View == nil {
		rc.seedError = name + ": " + why
	}
	if rc.loggedProblems.Begin(c.now.Mono, problems.Cluster, name+why) {
		c.logLine(event.LevelWarning, "Cluster '"+rc.name+"': cannot use the topology from "+name+": "+why)
	}
}

// handleSeedReply handles a seed's CLUSTER NODES reply, and closes the connection, which serves only that query.
func (c *Core) handleSeedReply(rc *redisCluster, v resp.Value) {
	c.emitNow(Hangup{Link: rc.seedLink})
	c.endSeedQuery(rc)
	c.handleClusterNodes(rc, nil, v)
}

// pollClusterNode follows an INFO to a node with the cluster queries that are due. CLUSTER NODES replies are large, so that
// query goes only to nodes whose own report is needed, and to one more node when the view needs a refresh.
//
// Rule: CL-11.
func (c *Core) pollClusterNode(i *instance) {
	rc, now, cn := i.of.shard.of, c.now.Mono, &i.link.cmd
	member, word := rc.Members.Writable(i.addr), i.link.commandName("CLUSTER")
	// A replica's CLUSTER INFO is urgent only during an outage and while epochs are being raised.
	if i.kind == kindMaster || now-member.StateAt >= cluster.ViewPeriod || rc.hasMasterDown() || rc.bumps.IsPending() {
		c.sendNow(cn, pending{kind: sendClusterInfo, inst: i}, []string{word, "INFO"})
	}
	isReachable := i.isUpAndConnected()
	askNodes := rc.needsOwnReport(i, member, now) || isReachable && rc.shouldRefreshViewFrom(i, now)
	if askNodes {
		member.NodesRequestedAt = now
		if isReachable { // otherwise another node must still refresh the view
			rc.ViewRequestedAt = now
		}
		c.sendNow(cn, pending{kind: sendClusterNodes, inst: i}, []string{word, "NODES"})
	}
	c.pollMigrations(i, askNodes)                    // a promotion during a slot migration could lose keys
	if now-member.SettingsAt >= settingsPollPeriod { // a takeover depends on the node timeout and on require-full-coverage
		member.SettingsAt = now
		c.sendNow(cn, pending{kind: sendClusterSettings, inst: i}, []string{i.link.commandName("CONFIG"), "GET", "cluster-*"})
	}
}

// isUpAndConnected reports whether a command that is sent to i now can be expected to arrive.
func (i *instance) isUpAndConnected() bool { return !i.sdown && i.connected() }

// needsOwnReport reports whether a decision depends on what i itself lists in CLUSTER NODES.
func (rc *redisCluster) needsOwnReport(i *instance, member *cluster.Member, now time.Duration) bool {
	m := i.of
	if m.sdown {
		// The node may be promoted, or may have been elected already.
		predatesOutageOrConnection := member.NodesReportedAt <= max(m.sdownSince, i.link.cmd.dialedAt)
		if predatesOutageOrConnection || now-member.NodesReportedAt >= max(time.Second, rc.PollPeriod(rc.mastersDown)) {
			return true
		}
	}
	hasUnexpectedRole := (i.kind == kindMaster) != (i.role == replication.Master)                           // the cluster may have switched
	awaitsRepair := member.MisaddressedSince != never && member.NodesReportedAt <= member.MisaddressedSince // a repair needs a fresh report
	return m.failover.state != stateNone || hasUnexpectedRole || awaitsRepair
}

// shouldRefreshViewFrom reports whether to refresh the view from the reachable node i. After a change any node will do, at
// most once a second. The routine refresh, every 10 s, goes to the nodes in turn.
func (rc *redisCluster) shouldRefreshViewFrom(i *instance, now time.Duration) bool {
	return rc.NeedsUrgentRefresh(now) || rc.NeedsRoutineRefresh(now) && rc.isNextToPoll(i)
}

// isNextToPoll reports whether no reachable node has gone longer than i without a CLUSTER NODES poll. The nodes take turns
// because their views differ: each suspects other nodes of having failed.
func (rc *redisCluster) isNextToPoll(i *instance) bool {
	asked := rc.Members.At(i.addr).NodesRequestedAt
	earlier := func(o *instance) bool { return o.isUpAndConnected() && rc.Members.At(o.addr).NodesRequestedAt < asked }
	return !slices.ContainsFunc(rc.shards, func(m *master) bool {
		return earlier(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return earlier(&r.instance) })
	})
}

// handleNodeReply dispatches a node's reply to a cluster query or command. For a replica, it first records whether that has
// copied a different node at its master's address, because such a replica lacks the shard's data and must not be promoted.
func (c *Core) handleNodeReply(i *instance, is sendKind, v resp.Value) {
	if i.of.shard == nil {
		return
	}
	rc := i.of.shard.of
	if i.replica != nil {
		i.of.shard.RecordCopy(i.addr, &i.info, i.replica.copiedOtherNode())
	}
	switch is {
	case sendClusterInfo:
		c.handleClusterInfo(rc, rc.Members.Writable(i.addr), v)
	case sendClusterNodes:
		c.handleClusterNodes(rc, i, v)
	case sendClusterSelf:
		c.handleOwnLine(rc, i, v) // CLUSTER NODES, requested for the slots that the node is migrating
	case sendClusterImports:
		c.handleImportCount(rc, i, v) // INFO commandstats, which shows whether a replica has received migrated keys
	case sendClusterSettings:
		member := rc.Members.Writable(i.addr)
		member.Timeout, member.MayServePartially = cluster.ParseSettings(v, member.Timeout, maxDuration)
	case sendClusterOrder:
		c.handleClusterFailoverReply(i, v)
	case sendClusterBumpEpoch:
		c.handleBumpReply(rc, v)
	case sendClusterForget:
		c.handleForgetReply(i, v)
	}
}

// handleClusterInfo records a CLUSTER INFO reply. A change in it suggests a new topology, so ChangedAt prompts a refresh of
// the view.
func (c *Core) handleClusterInfo(rc *redisCluster, member *cluster.Member, v resp.Value) {
	state, ok := cluster.ParseInfo(v.Str)
	if !ok {
		return
	}
	// The decisions for failed shards depend on the node's cluster_state, and wait for its first reply in an outage.
	wasAwaited := rc.hasMasterDown() && member.StateAt <= rc.lastDownAt
	affectsDecisions := state.OK != member.State.OK || wasAwaited
	if member.RecordInfo(state, v.Str, c.now.Mono) {
		rc.ChangedAt = c.now.Mono
	}
	if affectsDecisions {
		c.sweepFailedShards(rc)
	}
}

// handleClusterNodes merges a CLUSTER NODES reply into the view and updates the shards. The sender is i, or a seed if i is nil.
// A reply from outside the cluster is not merged, but can show that another node has taken a known address.
//
// Rule: CL-3, CL-12.
func (c *Core) handleClusterNodes(rc *redisCluster, i *instance, v resp.Value) {
	if me, open, err := cluster.ParseSelf(v.Str); err == nil && i != nil {
		c.noteOpenSlots(rc, i, open)
		if c.skimNodes(rc, i, me, v.Str) { // a replica's reply that agrees with a fresh view is not parsed whole
			return
		}
	}
	rc.fullReads++
	nodes, err := cluster.ParseNodes(v.Str)
	at := rc.seedAddr
	if i != nil {
		at = i.addr
	}
	cluster.Locate(nodes, at.WithAlias("")) // a node that does not know its own address yet gets the one that was dialed
	switch {
	case v.Kind == resp.Error:
		err = errors.New(problems.Printable(v.Str))
	case err == nil && !rc.Reports.Belongs(nodes):
		err = cluster.ErrOtherCluster
	}
	if err != nil {
		c.recordUnusableTopology(rc, at, err.Error())
		rc.recordOwnReport(i, nodes, c.now.Mono)
		c.recordReplacedNodes(rc)
		// A replica that was reset owns no slots, whatever the other nodes report, because they do not learn of a
		// reset. A master may have been reset by mistake, which must not remove its shard.
		if i != nil && i.kind != kindMaster && rc.RecordLeft(nodes, c.now.Mono) {
			c.reconcileShards(rc)
		}
		return
	}
	hasNewOwnReport := rc.recordOwnReport(i, nodes, c.now.Mono)
	hasNewView := rc.Merge(nodes, c.now.Mono)
	c.recordReplacedNodes(rc)
	rc.seedError = ""
	c.reconcileShards(rc)
	c.bumpUnprovenOwners(rc) // raises the epoch of a new master whose claim the other nodes would reject
	if hasNewOwnReport || hasNewView {
		c.sweepFailedShards(rc)
	} else if i != nil {
		c.touch(&i.of.node)
	}
}

// recordOwnReport records what i lists for itself and its master in CLUSTER NODES. It reports whether failed shards must be
// re-evaluated: the report has changed, or is the first on this connection or since the shard's master went down.
func (rc *redisCluster) recordOwnReport(i *instance, nodes []cluster.Node, now time.Duration) bool {
	if i == nil || cluster.Self(nodes) == nil {
		return false
	}
	member := rc.Members.Writable(i.addr)
	isFirst := member.NodesReportedAt <= max(i.link.cmd.dialedAt, i.of.sdownSince)
	return member.RecordOwnReport(nodes, now) || isFirst
}

// removeCluster stops monitoring a cluster and its shards.
func (c *Core) removeCluster(rc *redisCluster) {
	if f := rc.pendingForget; f != nil {
		rc.pendingForget = nil
		c.unschedule(f)
		c.replyError(f.id, textNoCluster) // its client is still waiting for a reply
	}
	for _, m := range slices.Clone(rc.shards) {
		c.removeShard(m)
	}
	if rc.seedLink != 0 {
		c.emitNow(Hangup{Link: rc.seedLink})
		c.endSeedQuery(rc)
	}
	c.unschedule(rc)
	c.clusters = slices.DeleteFunc(c.clusters, func(other *redisCluster) bool { return other == rc })
}

// removeShard stops monitoring a shard that has lost all its slots, or whose cluster is being removed.
func (c *Core) removeShard(m *master) {
	rc := m.shard.of
	invariant.That(slices.Contains(rc.shards, m), "CL-4", "cannot remove unknown shard %s", m.name)
	rc.shards = slices.DeleteFunc(rc.shards, func(other *master) bool { return other == m })
	c.removeMaster(m)
}

// masterOfHello returns the master that a hello is about, or nil if that is unknown or ambiguous. Sentinels may have
// different labels for a shard for a while, so the address outranks the name.
//
// Rule: CL-9.
func (c *Core) masterOfHello(h *hello.Message) *master {
	named := c.byName[h.Master]
	of, _, isShard := strings.Cut(h.Master, "/")
	if !isShard {
		return named
	}
	rc := c.clusterNamed(of)
	if rc == nil {
		return named
	}
	at, ok := c.cachedAddress(h.MasterIP, h.MasterPort)
	holds := func(m *master) bool { return at.Same(m.addr) || m.findReplica(at) != nil }
	if !ok || named != nil && holds(named) {
		return named
	}
	k := slices.IndexFunc(rc.shards, holds)
	if k < 0 {
		return named
	}
	// Either the labels differ, or the node was moved to the named shard and promoted there. The nodes will show which.
	if named != nil && !rc.shards[k].shard.IsOwnerAt(at) {
		return nil
	}
	return rc.shards[k]
}
