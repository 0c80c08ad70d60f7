package sentinel

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/problems"
)

// redisCluster is a Redis Cluster that is watched: what its nodes say of it, and the
// master that stands for each of its shards. To all others a shard is a master of the
// name `<cluster>/<label>`. It is a node: it asks, and goes on with what it has begun.
//
// Rule: CL-1, CL-3, CL-4.
type redisCluster struct {
	place
	name  string
	seeds []conf.Endpoint
	// proto is watched by nobody: it has the options of all shards, and what it takes to
	// talk to a node that is of none.
	proto  master
	shards []*master

	told      cluster.Map
	view      *cluster.View // nil = nobody has answered yet
	viewAt    time.Duration // when a node last told all of it; never
	askedAt   time.Duration // … and was last asked to; never
	changedAt time.Duration // since when what nodes say of it is not what it was
	// returnedAt is when a master last came back while others were down.
	returnedAt time.Duration
	lastDownAt time.Duration // when a master last went down; never
	// openChangedAt is when a node last reported other open slots than before.
	openChangedAt time.Duration
	members       map[nodeAddr]*member
	complaints    problems.Set // about what nodes say of it
	sweep         sweeper
	noAnswer      string // why no seed has told of it; "" = somebody has

	called   LinkID // the connection to a seed; 0 = there is none
	calledIs replication.Addr
	calledAt time.Duration
	nextSeed int
	wokenAt  time.Duration
	raising  raising
	tending  tending
	forgets  *forgetting // nil = no node is being forgotten
}

// nodeAddr is where a node is, however it is called.
type nodeAddr struct {
	ip   string
	port int
}

// member is what a node has said of its cluster, and what was done about it.
type member struct {
	id string // what it calls itself; "" = unknown
	// strangeSince is since when that is the name of nobody in this cluster; farAway = it is not.
	strangeSince time.Duration
	state        cluster.Info
	stateAt      time.Duration // never = nothing
	timeout      time.Duration // its cluster-node-timeout; 0 = unknown
	partial      bool          // it may serve though slots have no owner, as far as is known
	settingsAt   time.Duration // when it was asked for these two; never
	electedAt    time.Duration // when it was seen to have become a master; never
	masterAt     time.Duration // when it was last seen to be one; never
	raisedAt     time.Duration // when it was told to rise, as it or another had taken over under an old epoch; never
	wrongSince   time.Duration // since when others cannot reach it, or it its master; never = they can
	mendedAt     time.Duration // when that was last mended; never
	askedAt      time.Duration // when it was last asked to tell of all nodes; never
	toldAt       time.Duration // when it last did; never
	owns         bool          // it had slots then
	behind       bool          // it followed one that owned nothing, as far as it knew

	masterSlots   []cluster.Range     // the slots that it listed for its master
	open          []cluster.Migration // its open slots
	selfAt        time.Duration       // when it last reported them; never
	imports       uint64              // keys that it has received through MIGRATE
	importsAt     time.Duration       // when it last replied to that query; never
	refusingSince time.Duration       // since when it has reported that it refuses queries; never = it does not
	foreignReplID string              // its replication ID when it was found to have copied another node than the owner

	migratesAtomically bool // according to its last CLUSTER INFO
}

// unheard is the state of a node that has reported nothing. It is assumed to serve without full coverage, because
// that is the setting under which a takeover is more dangerous.
var unheard = member{
	strangeSince: farAway, partial: true,
	stateAt: never, settingsAt: never, electedAt: never, masterAt: never, raisedAt: never, wrongSince: never,
	mendedAt: never, askedAt: never, toldAt: never, selfAt: never, importsAt: never, refusingSince: never,
}

// shard is what makes a master that of a shard.
type shard struct {
	of       *redisCluster
	owner    string          // the id of the node that has its slots; "" = not known yet
	nodes    []string        // the ids of all of its nodes …
	slots    []cluster.Range // as of the last view that had the shard; nil = not known yet
	known    []string        // … and those that the file has, sorted
	goneAt   time.Duration
	stranded bool // its master was lost while no majority of masters was up
	// passed is the config epoch under which its slots were known to be owned when we last took another
	// master for it. Who says later that it owns them under no higher one has not heard of the switch.
	passed uint64
	told   replication.Addr // the node that we have last told to take over without a vote, …
	toldAt time.Duration    // … and when; it may have done so though it does not answer
	held   bool             // there was something to wait for when it was last judged
	freeAt time.Duration    // when that was over

	importedAt time.Duration // when a replica last reported newly imported keys; never
	holdLogged bool          // the current hold has been logged

	ownerData replication.Process // the master's data when it last identified itself as the owner
}

const (
	maxShards     = 500              // of one cluster (CL-4)
	seedPatience  = 2 * time.Second  // for the answer of a seed
	viewPeriod    = 10 * time.Second // how often somebody tells all of it, at least (CL-11)
	shardGone     = 10 * time.Second // how long a shard must have had no slot to be none
	settlePeriod  = time.Minute      // how long all must stay as it is for shards to be named anew (CL-5)
	settingsEvery = time.Minute      // how often nodes are asked for their settings (CL-11)
)

// addCluster begins to watch a cluster, as the file or a command describes it.
func (c *Core) addCluster(name string, seeds []conf.Endpoint, options conf.Options) *redisCluster {
	rc := c.newCluster(name, seeds, options)
	c.clusters = append(c.clusters, rc)
	c.touch(rc)
	return rc
}

func (c *Core) newCluster(name string, seeds []conf.Endpoint, options conf.Options) *redisCluster {
	rc := &redisCluster{
		name: name, seeds: seeds, members: map[nodeAddr]*member{},
		viewAt: never, askedAt: never, changedAt: never, lastDownAt: never, calledAt: never, wokenAt: never,
	}
	rc.tending = tending{calmSince: never, moves: cluster.NewMovePacer(never)}
	rc.proto.options = options
	rc.proto.instance = newInstance(c, kindMaster, &rc.proto, replication.Addr{Host: seeds[0].Host, Port: seeds[0].Port})
	rc.proto.name = name
	rc.proto.derive()
	return rc
}

// loadCluster adds a cluster with the shards that the file knows.
//
// Rule: CL-10.
func (c *Core) loadCluster(f *conf.Cluster) error {
	rc := c.addCluster(f.Name, append([]conf.Endpoint(nil), f.Seeds...), f.Options.Clone())
	for _, s := range f.Shards {
		of := *s
		of.Options = rc.shardOptions()
		if err := c.load(&of, &shard{of: rc, goneAt: never, importedAt: never, nodes: slices.Clone(s.Nodes), known: slices.Clone(s.Nodes)}); err != nil {
			return err
		}
		rc.told.Remember(s.Nodes)
	}
	return nil
}

// clusterNamed finds a cluster; nil if there is none.
func (c *Core) clusterNamed(name string) *redisCluster {
	k := slices.IndexFunc(c.clusters, func(rc *redisCluster) bool { return rc.name == name })
	if k < 0 {
		return nil
	}
	return c.clusters[k]
}

// familyName is what operators set things of: a master, or the cluster of a shard.
func (m *master) familyName() string {
	if m.shard != nil {
		return m.shard.of.name
	}
	return m.name
}

// shardOptions are those of the cluster, as one of its shards has them. Its nodes are told
// no roles, so there is nothing to guard them from.
func (rc *redisCluster) shardOptions() conf.Options {
	o := rc.proto.options.Clone()
	o.GuardForeign, o.ClusterShards = false, nil
	return o
}

// member is what the node at an address has said. It is a copy: any number may look at a
// core at once, and none of them may change it.
func (rc *redisCluster) member(a replication.Addr) member {
	if member := rc.members[nodeAddr{a.IP, a.Port}]; member != nil {
		return *member
	}
	return unheard
}

// memberToChange is the same for who has news of that node.
func (rc *redisCluster) memberToChange(a replication.Addr) *member {
	key := nodeAddr{a.IP, a.Port}
	member := rc.members[key]
	if member == nil {
		member = new(unheard)
		rc.members[key] = member
	}
	return member
}

// forgetMembers forgets what was said at addresses where no node is any more.
func (rc *redisCluster) forgetMembers() {
	known := map[nodeAddr]bool{}
	rc.eachNode(func(i *instance) { known[nodeAddr{i.addr.IP, i.addr.Port}] = true })
	maps.DeleteFunc(rc.members, func(a nodeAddr, _ *member) bool { return !known[a] })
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

func (rc *redisCluster) act(c *Core) {
	if c.now.Mono >= rc.sweepDue() {
		c.touchLost(rc)
	}
	if c.now.Mono < rc.due(c) && rc.wokenAt != never {
		return
	}
	rc.wokenAt = c.now.Mono
	if c.tilt {
		return
	}
	rc.forgetMembers()
	c.callSeed(rc)
	c.listen(rc)
	c.nameShards(rc)
	c.touchLost(rc)
	c.raiseEpochs(rc)
	c.tend(rc)
}

func (rc *redisCluster) due(*Core) time.Duration {
	if rc.wokenAt == never {
		return 0
	}
	return min(rc.wokenAt+rc.period(), rc.sweepDue())
}

// period is how often it has something to do.
func (rc *redisCluster) period() time.Duration {
	if rc.raising.waits() {
		return tickEvery
	}
	return time.Second
}

// callSeed asks a node that is of no shard yet for the cluster, one after the other, as
// long as nobody else tells of it.
//
// Rule: CL-3.
func (c *Core) callSeed(rc *redisCluster) {
	now := c.now.Mono
	if rc.called != 0 && now-rc.calledAt >= seedPatience {
		c.emitNow(Hangup{Link: rc.called})
		c.callFailed(rc, "timed out")
	}
	hasFreshView := len(rc.shards) > 0 && now-rc.viewAt < 2*viewPeriod
	if rc.called != 0 || hasFreshView {
		return
	}
	seed := rc.seeds[rc.nextSeed%len(rc.seeds)]
	round := rc.nextSeed / len(rc.seeds)
	rc.nextSeed++
	at, ok := c.address(seed.Host, seed.Port)
	if !ok || at.IP == "" {
		return // its name is being looked up
	}
	at = c.names.Rotate(at, round)
	c.renewLookup(seed.Host)
	rc.called, rc.calledIs, rc.calledAt = c.callAside(&rc.proto.instance, at, "-cmd", Dial{Timeout: seedPatience}), at, now
	c.calls[rc.called] = rc
	c.emitNow(&Send{Link: rc.called, Tag: makeTag(rc.called, 1), Cmds: [][]string{{rc.proto.rename("CLUSTER"), "NODES"}}})
}

// endCall forgets the connection to a seed.
func (c *Core) endCall(rc *redisCluster) {
	delete(c.calls, rc.called)
	rc.called = 0
	c.touch(rc)
}

// callFailed takes why a seed has said nothing.
func (c *Core) callFailed(rc *redisCluster, why string) {
	c.endCall(rc)
	c.recordUnusableTopology(rc, rc.calledIs, why)
}

// recordUnusableTopology logs, at a limited rate, why a node's CLUSTER NODES reply is missing or unusable. While there
// is no view, it also keeps the reason for findings and explanations.
func (c *Core) recordUnusableTopology(rc *redisCluster, at replication.Addr, why string) {
	name := c.replicaName(at)
	if rc.view == nil {
		rc.noAnswer = name + ": " + why
	}
	if rc.complaints.Begin(c.now.Mono, problems.Cluster, name+why) {
		c.logLine(event.LevelWarning, "Cluster '"+rc.name+"': cannot use the topology from "+name+": "+why)
	}
}

// seedAnswer takes what a seed says.
func (c *Core) seedAnswer(rc *redisCluster, v resp.Value) {
	c.emitNow(Hangup{Link: rc.called})
	c.endCall(rc)
	c.hearNodes(rc, nil, v)
}

// askNode asks a node, behind its INFO, for what it knows of the cluster: how it does if
// that matters now, who is in it if that has changed, or may have.
//
// Rule: CL-11.
func (c *Core) askNode(i *instance) {
	rc, now, cn := i.of.shard.of, c.now.Mono, &i.link.cmd
	member, word := rc.memberToChange(i.addr), i.link.word("CLUSTER")
	if i.kind == kindMaster || now-member.stateAt >= viewPeriod || rc.troubled() || rc.raising.waits() {
		c.sendNow(cn, pending{is: sendClusterInfo, inst: i}, []string{word, "INFO"})
	}
	isReachable := i.isUpAndConnected()
	askNodes := rc.needsOwnReport(i, member, now) || isReachable && rc.shouldRefreshViewFrom(i, now)
	if askNodes {
		member.askedAt = now
		if isReachable { // otherwise another node must still refresh the view
			rc.askedAt = now
		}
		c.sendNow(cn, pending{is: sendClusterNodes, inst: i}, []string{word, "NODES"})
	}
	c.pollMigrations(i, askNodes)
	if now-member.settingsAt >= settingsEvery {
		member.settingsAt = now
		c.sendNow(cn, pending{is: sendClusterSettings, inst: i}, []string{i.link.word("CONFIG"), "GET", "cluster-*"})
	}
}

// isUpAndConnected reports whether a command that is sent to i now can be expected to arrive.
func (i *instance) isUpAndConnected() bool { return !i.sdown && i.connected() }

// needsOwnReport reports whether a decision depends on what i itself lists in CLUSTER NODES.
func (rc *redisCluster) needsOwnReport(i *instance, member *member, now time.Duration) bool {
	m := i.of
	if m.sdown {
		// The node may be promoted, or may have been elected already.
		predatesOutageOrConnection := member.toldAt <= max(m.sdownSince, i.link.cmd.triedAt)
		if predatesOutageOrConnection || now-member.toldAt >= max(time.Second, rc.pollPeriod(rc.sweep.down)) {
			return true
		}
	}
	hasUnexpectedRole := (i.kind == kindMaster) != (i.role == replication.Master)    // the cluster may have switched
	awaitsRepair := member.wrongSince != never && member.toldAt <= member.wrongSince // a repair needs a fresh report
	return m.failover.state != stateNone || hasUnexpectedRole || awaitsRepair
}

// shouldRefreshViewFrom reports whether to refresh the view from the reachable node i. After a change any node will do,
// at most once a second. The routine refresh goes to the nodes in turn.
func (rc *redisCluster) shouldRefreshViewFrom(i *instance, now time.Duration) bool {
	hasChanged := rc.changedAt > rc.askedAt || rc.changedAt >= rc.viewAt
	if hasChanged && now-rc.askedAt >= time.Second {
		return true
	}
	return now-rc.askedAt >= viewPeriod && rc.isNext(i)
}

// isNext reports whether no reachable node has gone longer than i without a CLUSTER NODES poll. The nodes take turns
// because their views differ: each suspects other nodes of having failed.
func (rc *redisCluster) isNext(i *instance) bool {
	asked := rc.member(i.addr).askedAt
	earlier := func(o *instance) bool { return o.isUpAndConnected() && rc.member(o.addr).askedAt < asked }
	return !slices.ContainsFunc(rc.shards, func(m *master) bool {
		return earlier(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return earlier(&r.instance) })
	})
}

// nodeReply takes the answer of a node to one of those.
func (c *Core) nodeReply(i *instance, is sendKind, v resp.Value) {
	if i.of.shard == nil {
		return
	}
	rc := i.of.shard.of
	if i.replica != nil {
		i.replica.noteForeignCopy()
	}
	switch is {
	case sendClusterInfo:
		c.hearState(rc, rc.memberToChange(i.addr), v)
	case sendClusterNodes:
		c.hearNodes(rc, i, v)
	case sendClusterSelf:
		c.hearSelf(rc, i, v)
	case sendClusterImports:
		c.hearImports(rc, i, v)
	case sendClusterSettings:
		rc.memberToChange(i.addr).hearSettings(v)
	case sendClusterOrder:
		c.orderedNode(i, v)
	case sendClusterRaise:
		c.raisedEpoch(rc, v)
	case sendClusterForget:
		c.forgotten(i, v)
	}
}

// hearState takes a reply of CLUSTER INFO.
func (c *Core) hearState(rc *redisCluster, member *member, v resp.Value) {
	state, ok := cluster.ParseInfo(v.Str)
	if !ok {
		return
	}
	if member.stateAt != never && state != member.state {
		rc.changedAt = c.now.Mono
	}
	// The decisions for failed shards depend on the node's cluster_state, and wait for its first reply in an outage.
	wasAwaited := rc.troubled() && member.stateAt <= rc.lastDownAt
	affectsDecisions := state.OK != member.state.OK || wasAwaited
	member.state, member.stateAt = state, c.now.Mono
	member.migratesAtomically = cluster.HasAtomicMigration(v.Str)
	// Without full coverage a node reports ok, and still answers CLUSTERDOWN for slots that have no owner.
	if state.OK && state.Covered == cluster.Slots {
		member.refusingSince = never
	} else if member.refusingSince == never {
		member.refusingSince = c.now.Mono
	}
	if affectsDecisions {
		c.touchLost(rc)
	}
}

// hearSettings takes a reply of CONFIG GET. Who may not be asked is thought to serve on
// without full coverage.
//
// Rule: CL-11, CL-33.
func (member *member) hearSettings(v resp.Value) {
	member.partial = true
	for k := 0; k+1 < len(v.Elems); k += 2 {
		switch value := v.Elems[k+1].Str; v.Elems[k].Str {
		case "cluster-node-timeout":
			n, _ := strconv.ParseInt(value, 10, 64)
			member.timeout = span(time.Duration(min(max(n, 0), ms(longest))) * time.Millisecond)
		case "cluster-require-full-coverage":
			member.partial = value != "yes"
		}
	}
}

// hearNodes takes a reply of CLUSTER NODES, of a node i or, if that is nil, of a seed.
//
// Rule: CL-3, CL-12.
func (c *Core) hearNodes(rc *redisCluster, i *instance, v resp.Value) {
	if me, open, err := cluster.ParseSelf(v.Str); err == nil && i != nil {
		c.noteOpenSlots(rc, i, open)
		if c.skimNodes(rc, i, me, v.Str) {
			return
		}
	}
	rc.sweep.fullReads++
	nodes, err := cluster.ParseNodes(v.Str)
	at := rc.calledIs
	if i != nil {
		at = i.addr
	}
	cluster.Locate(nodes, at.WithAlias(""))
	why := ""
	switch {
	case v.Kind == resp.Error:
		why = problems.Printable(v.Str)
	case err != nil:
		why = err.Error()
	case !rc.told.Belongs(nodes):
		why = "it belongs to a different cluster (if the cluster was re-created, remove it and monitor it again)"
	}
	if why != "" {
		c.recordUnusableTopology(rc, at, why)
		rc.noteWord(i, nodes, c.now.Mono)
		c.noteStrangers(rc)
		// A replica that was reset says truly that it has no slots. A master may have been reset by
		// mistake: its shard is not to vanish for that.
		if len(nodes) == 0 || i == nil || i.kind == kindMaster || !rc.told.Left(nodes, c.now.Mono) {
			return
		}
		c.viewAnew(rc)
		c.arrange(rc)
		return
	}
	rc.viewAt = c.now.Mono
	affectsDecisions := rc.noteWord(i, nodes, c.now.Mono)
	if rc.told.Hear(nodes, c.now.Mono) || rc.view == nil {
		c.viewAnew(rc)
		affectsDecisions = true
	}
	c.noteStrangers(rc)
	rc.noAnswer = ""
	c.arrange(rc)
	c.confirmOwners(rc)
	if affectsDecisions {
		c.touchLost(rc)
	} else if i != nil {
		c.touch(&i.of.node)
	}
}

// noteWord records what i lists for itself and its master in CLUSTER NODES. It reports whether failed shards must be
// re-evaluated: the report has changed, or is the first on this connection or since the shard's master went down.
func (rc *redisCluster) noteWord(i *instance, nodes []cluster.Node, now time.Duration) bool {
	me := cluster.Self(nodes)
	if i == nil || me == nil {
		return false
	}
	member := rc.memberToChange(i.addr)
	before := *member
	member.id, member.toldAt, member.owns, member.behind = me.ID, now, me.Owns(), cluster.FollowsNobody(nodes)
	member.masterSlots = cluster.MasterSlots(nodes)
	hasChanged := before.id != member.id || before.owns != member.owns || before.behind != member.behind ||
		!slices.Equal(before.masterSlots, member.masterSlots)
	return hasChanged || before.toldAt <= max(i.link.cmd.triedAt, i.of.sdownSince)
}

// viewAnew makes the view of a cluster of which something else is known now.
func (c *Core) viewAnew(rc *redisCluster) {
	rc.view = rc.told.View()
	rc.changedAt = c.now.Mono
}

// removeCluster forgets a cluster and its shards.
func (c *Core) removeCluster(rc *redisCluster) {
	if f := rc.forgets; f != nil {
		rc.forgets = nil
		c.drop(f)
		c.refuse(f.id, textNoCluster) // who asked for it is waiting
	}
	for _, m := range slices.Clone(rc.shards) {
		c.removeShard(m)
	}
	if rc.called != 0 {
		c.emitNow(Hangup{Link: rc.called})
		c.endCall(rc)
	}
	c.drop(rc)
	c.clusters = slices.DeleteFunc(c.clusters, func(other *redisCluster) bool { return other == rc })
}

// removeShard forgets a shard that has no slots any more.
func (c *Core) removeShard(m *master) {
	rc := m.shard.of
	invariant.That(slices.Contains(rc.shards, m), "CL-4", "cannot remove unknown shard %s", m.name)
	rc.shards = slices.DeleteFunc(rc.shards, func(other *master) bool { return other == m })
	c.removeMaster(m)
}

// mentioned is the master that a hello is about; nil if that is unknown. Sentinels may have different labels for a
// shard for a while, so the address counts for more than the name.
//
// Rule: CL-9.
func (c *Core) mentioned(h *hello.Message) *master {
	named := c.byName[h.Master]
	of, _, isShard := strings.Cut(h.Master, "/")
	if !isShard {
		return named
	}
	rc := c.clusterNamed(of)
	if rc == nil {
		return named
	}
	at, ok := c.addressAsKnown(h.MasterIP, h.MasterPort)
	holds := func(m *master) bool { return at.Same(m.addr) || m.findReplica(at) != nil }
	if !ok || named != nil && holds(named) {
		return named
	}
	k := slices.IndexFunc(rc.shards, holds)
	if k < 0 {
		return named
	}
	// Either the labels differ, or the node was moved to the named shard and promoted there. The nodes will show which.
	if n := rc.nodeAt(at); named != nil && (n == nil || n.ID != rc.shards[k].shard.owner) {
		return nil
	}
	return rc.shards[k]
}
