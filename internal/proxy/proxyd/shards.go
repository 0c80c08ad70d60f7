package proxyd

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/isolation"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
)

const (
	nodesMost = 1000
	// Each node is asked in turn: in a large cluster less often, as each tells of all.
	nodePeriod  = 200 * time.Millisecond
	nodeShare   = 20 * time.Millisecond // of the period, for each node
	nodeHurry   = 2 * time.Millisecond  // the same while a client waits
	nodeGap     = 25 * time.Millisecond // the least between two questions then
	defaultNode = 15 * time.Second      // the default cluster-node-timeout
	shardHold   = time.Minute           // the longest default hold
)

// shards finds out who has which slot, and tells those who serve the clients.
//
// Rule: P-70, P-75, P-76, P-77.
type shards struct {
	tracking
	nodes []*clusterNode
	heard chan opinion

	confirmations confirmations
	probes        map[string]*masterProbe // by the master's name
	lockout       isolation.Detector
	verdict       isolationVerdict

	timeout  time.Duration // cluster-node-timeout, the longest that a node has told
	hurryAt  time.Time     // when all nodes were last polled for a waiting client
	lookedAt time.Time
	said     cluster.Map   // by all nodes
	now      *cluster.View // the same as one view; nil until a node has replied
	state    string        // in words, "" before anything is known
	slot     int           // that the master of the one shard has

	// What the engine has: all nodes, or the master of the one shard.
	published []engine.Node
	owners    *[cluster.Slots]int16

	readOnly      bool              // there is a read-only endpoint
	readers       engine.Topology   // of that endpoint; nil until the first one
	readerMasters map[string]string // the master of each replica in readers, by node ID
}

func newShards(set *Settings, keys *keys, log *slog.Logger) *shards {
	return &shards{tracking: newTracking(set, keys, log), heard: make(chan opinion), timeout: cmp.Or(set.NodeTimeout, defaultNode), slot: -1, readOnly: set.hasReadOnlyEndpoint()}
}

// leave always allows a hot restart, because cluster mode has no HOLD.
func (l *shards) leave(bool) bool { return true }

// run decides until ctx ends.
func (l *shards) run(ctx context.Context) {
	for _, addr := range l.set.seeds() {
		l.watch(ctx, addr, true)
	}
	timer := time.NewTicker(nodePeriod / 2)
	defer timer.Stop()
	var pollDue <-chan time.Time // nil unless the engine has requested an early poll
	for {
		l.completeConfirmations()
		if l.dormancy.isWaking() && l.hasCurrentRoute() {
			l.finishWaking(ctx)
		}
		select {
		case <-ctx.Done():
			return
		case o := <-l.heard:
			l.hear(ctx, &o)
		case <-l.wanted:
			if pollDue == nil {
				pollDue = time.After(max(nodeGap, time.Duration(len(l.nodes))*nodeHurry) - time.Since(l.hurryAt))
			}
		case <-pollDue:
			pollDue = nil
			l.pollAll(ctx)
		case <-l.dormancy.alarm:
			l.wake(ctx)
		case <-l.dormancy.deadline:
			l.finishWaking(ctx)
		case set := <-l.settings:
			l.change(ctx, &set)
			l.wake(ctx) // to test the new settings
		case q := <-l.asked:
			l.control(q)
		case q := <-l.inspect:
			q.reply <- l.currentSnapshot()
		case result := <-l.resolver.results:
			l.resolver.record(result)
			l.look(ctx)
		case <-timer.C:
			l.tick(ctx)
		}
	}
}

func (l *shards) tick(ctx context.Context) {
	l.dormancy.sleep(l.mustStayAwake() || l.hasUndecidedProbe())
	l.checkLockout(engine.Now())
	if l.dormancy.isDormant() && time.Since(l.lookedAt) < pollPeriod {
		return
	}
	l.look(ctx)
	if !l.dormancy.isDormant() {
		l.probeMasters(ctx, l.engine.Unreachable())
	}
}

func (l *shards) pollAll(ctx context.Context) {
	l.hurryAt = time.Now()
	l.resolver.hurry(ctx)
	for _, n := range l.nodes {
		newest(n.ask, struct{}{})
	}
}

// setPollPeriod applies from each node's next poll.
func (l *shards) setPollPeriod() {
	period := max(nodePeriod, time.Duration(len(l.nodes))*nodeShare, l.dormancy.slack())
	for _, n := range l.nodes {
		n.pause.Store(int64(period))
	}
}

// watch begins to ask a node, if that is not done yet.
func (l *shards) watch(ctx context.Context, addr string, seed bool) {
	for _, n := range l.nodes {
		if n.addr == addr {
			n.listed = time.Now()
			return
		}
	}
	if len(l.nodes) >= nodesMost {
		return
	}
	ctx, end := context.WithCancel(ctx)
	n := &clusterNode{addr: addr, seed: seed, end: end, ask: make(chan struct{}, 1), listed: time.Now(), pollsLink: l.readOnly}
	n.pause.Store(int64(nodePeriod))
	l.nodes = append(l.nodes, n)
	go n.run(ctx, l.keys, l.heard)
}

// errElsewhere is why what a node says is not used: clients would be led to the data of others.
var errElsewhere = errors.New("the node belongs to a different cluster; if the cluster was recreated, restart the proxy")

// hear takes what a node has said, or that it says nothing.
//
// Rule: P-70.
func (l *shards) hear(ctx context.Context, o *opinion) {
	n := o.from
	if o.err == nil && !l.said.Belongs(o.nodes) {
		o.err = errElsewhere
	}
	if o.err != nil {
		isKnown := n.err != nil && (n.err.Error() == o.err.Error() || (isDeadHost(n.err) && isDeadHost(o.err)))
		if !isKnown {
			l.log.Warn("cannot read the cluster topology from node", "address", n.addr, "error", o.err)
		}
		n.err, n.migrations = o.err, migrations{}
		return
	}
	if o.timeout > 0 {
		l.timeout = o.timeout
		l.engine.SetHold(l.hold())
	}
	changed := n.heardAt.IsZero() || n.err != nil || n.runID != o.runID || n.migrations != o.migrations || n.linked != o.linked
	if o.linkErr != nil && n.linkErr == nil {
		l.log.Warn("the read-only endpoint cannot use a replica; allow INFO for cluster-user", "address", n.addr, "error", o.linkErr)
	}
	n.linked, n.linkErr = o.linked, o.linkErr
	n.err, n.heardAt, n.nodes, n.runID = nil, time.Now(), o.nodes, o.runID
	n.polledAt, n.migrations = o.polledAt, o.migrations
	for _, other := range o.nodes {
		if !other.Unknown && other.Addr.Port > 0 {
			addr := l.resolver.mapped(addressOf(&other))
			l.keys.names.noteNode(addr, &other, l.timeout, l.silent())
			l.watch(ctx, addr, false)
		}
	}
	if l.said.Hear(o.nodes, engine.Now()) || l.now == nil {
		l.now, changed = l.said.View(), true
	}
	if changed {
		l.publish(ctx)
	}
}

// addressOf is where a node says that it is.
func addressOf(n *cluster.Node) string { return net.JoinHostPort(n.Addr.IP, strconv.Itoa(n.Addr.Port)) }

// silent is after how long without an answer a node has no vote.
func (l *shards) silent() time.Duration {
	limit := max(l.timeout/2, 3*time.Duration(len(l.nodes))*nodeShare, 3*nodePeriod)
	if l.dormancy.isDormant() || l.dormancy.isWaking() {
		return limit + dormantPeriod
	}
	return limit
}

// look forgets nodes that are gone, and looks who answers still.
func (l *shards) look(ctx context.Context) {
	l.lookedAt = time.Now()
	l.setPollPeriod()
	for k := len(l.nodes) - 1; k >= 0; k-- {
		n := l.nodes[k]
		if !n.seed && n.err != nil && time.Since(n.listed) > forgetAfter && time.Since(n.heardAt) > forgetAfter {
			n.end()
			l.nodes = slices.Delete(l.nodes, k, k+1)
		}
	}
	if l.now != nil {
		l.publish(ctx)
	}
}

// doubts tells how many masters answer, and, by id, how many of them do not reach a node.
//
// Rule: P-75.
func (l *shards) doubts() (votes int, about map[string]int) {
	about = map[string]int{}
	heard := map[string]bool{} // one node may have two addresses here
	for _, n := range l.nodes {
		id := n.id()
		if heard[id] || !l.now.Owns(id) || time.Since(n.heardAt) > l.silent() {
			continue
		}
		heard[id] = true
		votes++
		for k := range n.nodes {
			if n.nodes[k].Suspected || n.nodes[k].Failed {
				about[n.nodes[k].ID]++
			}
		}
	}
	return votes, about
}

// publish passes the topology to the engine if it has changed.
func (l *shards) publish(ctx context.Context) {
	nodes, owners := l.topology(ctx)
	if l.set.Shard != "" {
		l.publishShard(nodes, owners)
	} else if l.owners == nil || *l.owners != *owners || !reflect.DeepEqual(l.published, nodes) {
		l.published, l.owners = nodes, owners
		l.engine.Update(engine.Cluster(nodes, owners), 0)
	}
	if l.readOnly {
		l.publishReaders(nodes, owners)
	}
	unpolled := func(n *clusterNode) bool { return n.heardAt.IsZero() && n.err == nil }
	if len(l.now.Shards) > 0 && len(l.published) > 0 && resolved(l.published) && !slices.ContainsFunc(l.nodes, unpolled) {
		l.markReady()
	}
}

// topology returns the nodes in the order of l.now.Nodes, and the index of each slot's owner or -1.
//
// Rule: P-75.
func (l *shards) topology(ctx context.Context) ([]engine.Node, *[cluster.Slots]int16) {
	votes, doubts := l.doubts()
	minority := 2*votes <= len(l.now.Shards) // the reachable masters may have been replaced
	runIDs, open := map[string]string{}, map[string]migrations{}
	liveness := map[string]engine.Liveness{} // by address, because a node that has never replied has no known ID
	for _, n := range l.nodes {
		liveness[n.addr] = n.liveness(l.silent())
		if id := n.id(); n.err == nil || runIDs[id] == "" {
			runIDs[id], open[id] = n.runID, n.migrations
		}
	}
	nodes, index := make([]engine.Node, len(l.now.Nodes)), map[string]int{}
	for k := range l.now.Nodes {
		n := &l.now.Nodes[k]
		port, owner := ":"+strconv.Itoa(n.Addr.Port), l.now.Owns(n.ID)
		index[n.ID], nodes[k] = k, engine.Node{
			ID: n.ID, Name: n.Addr.IP + port, Addr: l.resolver.resolve(ctx, addressOf(n), n.ID+strconv.FormatBool(owner)),
			Writes: engine.WritesAllowed, LeaseEnd: engine.Forever, Standby: !owner, FirstSlot: -1, ClusterID: n.ID, Incarnation: runIDs[n.ID],
			Liveness:  liveness[l.resolver.mapped(addressOf(n))],
			Importing: n.Master && open[n.ID].importing, Migrating: open[n.ID].migrating, AwaitsSlots: open[n.ID].awaitsSlots,
		}
		if n.Name != "" {
			nodes[k].Alias = n.Name + port
		}
		if 2*doubts[n.ID] > votes || owner && minority {
			nodes[k].Writes = engine.WritesHeld
		}
	}
	l.resolver.prune()
	owners, held := new([cluster.Slots]int16), 0
	for slot := range owners {
		owners[slot] = -1
	}
	for _, shard := range l.now.Shards {
		k := index[shard.Owner]
		if nodes[k].FirstSlot = shard.Slots[0].First; nodes[k].Writes == engine.WritesHeld {
			held++
		}
		for _, r := range shard.Slots {
			for slot := r.First; slot <= r.Last; slot++ {
				owners[slot] = int16(k)
			}
		}
	}
	l.tell(held, minority)
	return nodes, owners
}

// publishShard routes to the master of the shard that the configured node belongs to.
//
// Rule: P-77.
func (l *shards) publishShard(nodes []engine.Node, owners *[cluster.Slots]int16) {
	id := l.idAt(l.set.Shard)
	for k := range l.now.Nodes {
		if n := &l.now.Nodes[k]; id == "" && slices.Contains([]string{addressOf(n), l.resolver.mapped(addressOf(n)), nodes[k].Alias}, l.set.Shard) {
			id = n.ID
		}
	}
	if shard := l.now.ShardOf(id); shard != nil {
		l.slot = shard.Slots[0].First
	}
	var master engine.Node
	if l.slot >= 0 && owners[l.slot] >= 0 { // if the node has left the cluster, its shard is the one that has its slots
		master = nodes[owners[l.slot]]
		if master.RequireMaster = true; master.Name != l.shardMaster() {
			l.log.Info("routing to shard master " + master.Name)
		}
	}
	if topology := engine.Single(master); !reflect.DeepEqual(l.published, topology.Nodes()) {
		l.published = topology.Nodes()
		l.engine.Update(topology, 0)
	}
}

// shardMaster returns the address of the one shard's master, or "".
func (l *shards) shardMaster() string {
	if l.set.Shard == "" || len(l.published) == 0 {
		return ""
	}
	return l.published[0].Name
}

// idAt is the id of the node that answers at an address, or "".
func (l *shards) idAt(addr string) string {
	for _, n := range l.nodes {
		if n.addr == addr {
			return n.id()
		}
	}
	return ""
}

// tell notes in words how things stand, and logs what has changed.
func (l *shards) tell(held int, cut bool) {
	state := "writes"
	switch {
	case l.now.Covered < cluster.Slots:
		state = "unassigned slots: " + strconv.Itoa(cluster.Slots-l.now.Covered)
	case cut:
		state = "a majority of masters is unreachable"
	case held > 0:
		state = "nodes with paused writes: " + strconv.Itoa(held)
	}
	if state != l.state {
		l.log.Info("cluster state changed", "state", state, "masters", len(l.now.Shards), "nodes", len(l.now.Nodes))
	}
	l.state = state
}

// hold returns how long requests wait, by default for as long as a cluster failover takes.
//
// Rule: P-74.
func (l *shards) hold() time.Duration {
	if l.set.Hold >= 0 {
		return l.set.Hold
	}
	return min(l.timeout+l.timeout/2+holdBeyond, shardHold)
}

// change goes by other settings.
//
// Rule: P-8.
func (l *shards) change(ctx context.Context, set *Settings) {
	l.set, l.resolver.rules = set, set.Map
	for _, n := range l.nodes {
		n.seed = slices.Contains(set.seeds(), n.addr)
	}
	for _, addr := range set.seeds() {
		l.watch(ctx, addr, true)
	}
	l.engine.SetHold(l.hold())
}

// control answers an order.
//
// Rule: P-110.
func (l *shards) control(q order) {
	switch name := q.name(); {
	case name == "PING" && len(q.words) == 1:
		q.answer <- resp.Value{Kind: resp.Simple, Str: "PONG"}
	case name == "STATUS" && len(q.words) == 1:
		q.answer <- l.status()
	case name == serviceOrder:
		go answerService(q, l.engine, l.failedProbe())
	case name == "HOLD" || name == "RESUME":
		q.answer <- resp.Err("ERR HOLD and RESUME are not supported in cluster mode; use CLUSTER FAILOVER for a planned switchover")
	default:
		q.answer <- resp.Err("ERR unknown control command or wrong arguments; use STATUS or PING")
	}
}

func (l *shards) status() resp.Value {
	state, masters, nodes := l.state, 0, 0
	if state == "" {
		state = "no cluster node is responding"
	}
	if l.now != nil {
		masters, nodes = len(l.now.Shards), len(l.now.Nodes)
	}
	return pairsOf(slices.Concat([][2]string{{"state", state}, {"master", l.shardMaster()}, {"masters", strconv.Itoa(masters)}, {"nodes", strconv.Itoa(nodes)},
		{"connected-nodes", strconv.Itoa(l.currentSnapshot().sources)}, {"clients", strconv.Itoa(l.engine.Clients(engine.Main))},
		{"read-only-clients", strconv.Itoa(l.engine.Clients(engine.ReadOnly))}}, l.exposure.statusFields(), l.verdict.statusFields()))
}

func (l *shards) currentSnapshot() snapshot {
	state := snapshot{nodes: l.published, isolated: l.verdict.err()}
	if l.now != nil && l.set.Shard == "" {
		state.unassigned = cluster.Slots - l.now.Covered
	}
	for _, n := range l.nodes {
		if n.err == nil && !n.heardAt.IsZero() {
			state.sources++
		}
	}
	return state
}
