package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"gosentinel/cluster"
	"gosentinel/guard"
	"gosentinel/internal/proxy"
	"gosentinel/internal/resp"
	"gosentinel/internal/router"
)

const (
	nodesMost = 1000
	// Each node is asked in turn: in a large cluster less often, as each tells of all.
	nodePeriod  = 200 * time.Millisecond
	nodeShare   = 20 * time.Millisecond // of the period, for each node
	nodeHurry   = 2 * time.Millisecond  // the same while somebody waits
	nodeGap     = 25 * time.Millisecond // the least between two questions then
	defaultNode = 15 * time.Second      // cluster-node-timeout by itself
	shardHold   = time.Minute           // the longest hold by itself
)

// shards finds out who has which slot, and tells those who serve the clients.
//
// Rule: P-70, P-75, P-76, P-77.
type shards struct {
	set      *Settings
	keys     *keys
	log      *slog.Logger
	names    *names
	router   *router.Router // nil = the address leads to one shard
	master   *proxy.Proxy   // that of one shard; nil = it leads to all
	nodes    []*clusterNode
	heard    chan opinion
	wanted   chan struct{}
	asked    chan order
	settings chan Settings

	timeout time.Duration // cluster-node-timeout, the longest that a node has told
	hurryAt time.Time     // when all were last asked since somebody waits
	said    cluster.Map   // by all nodes
	now     *cluster.View // the same as one; nil = nobody has said anything
	view    *router.View  // that is shown
	state   string        // in words, "" before anything is known
	slot    int           // that the master of the one shard has
	lease   guard.Lease   // that is shown for it
}

func newShards(set *Settings, keys *keys, log *slog.Logger) *shards {
	return &shards{set: set, keys: keys, log: log, names: newNames(set.Map), heard: make(chan opinion), wanted: make(chan struct{}, 1), asked: make(chan order),
		settings: make(chan Settings), timeout: defaultNode, slot: -1}
}

// run decides until ctx ends.
func (l *shards) run(ctx context.Context) {
	for _, addr := range l.set.seeds() {
		l.watch(ctx, addr, true)
	}
	timer := time.NewTicker(nodePeriod / 2)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-l.heard:
			l.hear(ctx, &o)
		case <-l.wanted:
			if time.Since(l.hurryAt) >= max(nodeGap, time.Duration(len(l.nodes))*nodeHurry) {
				l.hurryAt = time.Now()
				for _, n := range l.nodes {
					newest(n.ask, struct{}{})
				}
			}
		case set := <-l.settings:
			l.change(ctx, &set)
		case q := <-l.asked:
			l.control(q)
		case f := <-l.names.found:
			l.names.known[f.host], _ = netip.ParseAddr(f.ip)
			l.look(ctx)
		case <-timer.C:
			l.look(ctx)
		}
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
	n := &clusterNode{addr: addr, seed: seed, end: end, ask: make(chan struct{}, 1), listed: time.Now()}
	n.pause.Store(int64(nodePeriod))
	l.nodes = append(l.nodes, n)
	go n.run(ctx, l.keys, l.set.ClusterUser, l.set.ClusterPassword, l.heard)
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
		if n.err == nil || n.err.Error() != o.err.Error() {
			l.log.Warn("cannot read the cluster topology from node", "address", n.addr, "error", o.err)
		}
		n.err = o.err
		return
	}
	if o.timeout > 0 {
		l.timeout = o.timeout
		l.setHold()
	}
	n.err, n.heardAt, n.nodes = nil, time.Now(), o.nodes
	for _, other := range o.nodes {
		if !other.Unknown && other.Addr.Port > 0 {
			l.watch(ctx, l.names.mapped(addressOf(&other)), false)
		}
	}
	if l.said.Hear(o.nodes, proxy.Now()) || l.now == nil {
		l.now = l.said.View()
		l.show(ctx)
	}
}

// addressOf is where a node says that it is.
func addressOf(n *cluster.Node) string { return net.JoinHostPort(n.Addr.IP, strconv.Itoa(n.Addr.Port)) }

// silent is after how long without an answer a node has no vote.
func (l *shards) silent() time.Duration {
	return max(l.timeout/2, 3*time.Duration(len(l.nodes))*nodeShare, 3*nodePeriod)
}

// look forgets nodes that are gone, and looks who answers still.
func (l *shards) look(ctx context.Context) {
	period := max(nodePeriod, time.Duration(len(l.nodes))*nodeShare)
	for k := len(l.nodes) - 1; k >= 0; k-- {
		n := l.nodes[k]
		n.pause.Store(int64(period))
		if !n.seed && n.err != nil && time.Since(n.listed) > forgetAfter && time.Since(n.heardAt) > forgetAfter {
			n.end()
			l.nodes = slices.Delete(l.nodes, k, k+1)
		}
	}
	if l.now != nil {
		l.show(ctx)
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

// show tells the address where to go, if that has changed.
func (l *shards) show(ctx context.Context) {
	votes, doubts := l.doubts()
	cut := 2*votes <= len(l.now.Shards) // then those that are in reach may have successors
	v := &router.View{}
	at := map[string]int{}
	for k := range l.now.Nodes {
		n := &l.now.Nodes[k]
		at[n.ID] = k
		port := ":" + strconv.Itoa(n.Addr.Port)
		to := router.Node{ID: n.ID, Name: n.Addr.IP + port, Addr: l.names.find(ctx, addressOf(n)), Lowest: -1, Held: 2*doubts[n.ID] > votes}
		if n.Name != "" {
			to.Host = n.Name + port
		}
		v.Nodes = append(v.Nodes, to)
	}
	for slot := range v.Owners {
		v.Owners[slot] = -1
	}
	held := 0
	for _, shard := range l.now.Shards {
		k := at[shard.Owner]
		n := &v.Nodes[k]
		n.Lowest = shard.Slots[0].First
		if n.Held = n.Held || cut; n.Held {
			held++
		}
		for _, r := range shard.Slots {
			for slot := r.First; slot <= r.Last; slot++ {
				v.Owners[slot] = int16(k)
			}
		}
	}
	l.tell(held, cut)
	if l.view != nil && l.view.Owners == v.Owners && slices.Equal(l.view.Nodes, v.Nodes) {
		return
	}
	l.view = v
	if l.router != nil {
		l.router.Show(v)
	} else {
		l.showShard()
	}
}

// showShard has the address lead to the master of the shard to which a node belongs.
//
// Rule: P-77.
func (l *shards) showShard() {
	id := l.idAt(l.set.Shard)
	for k := range l.now.Nodes {
		if n := &l.now.Nodes[k]; id == "" && slices.Contains([]string{addressOf(n), l.names.mapped(addressOf(n)), l.view.Nodes[k].Host}, l.set.Shard) {
			id = n.ID
		}
	}
	at := -1
	if shard := l.now.ShardOf(id); shard != nil {
		l.slot = shard.Slots[0].First
	}
	if l.slot >= 0 { // a node that is gone belongs to whoever has its slots now
		at = int(l.view.Owners[l.slot])
	}
	next := guard.Lease{Until: 1 << 62, Round: l.lease.Round + 1}
	var addr netip.AddrPort
	if at >= 0 {
		n := &l.view.Nodes[at]
		addr = n.Addr
		next.Route = guard.Route{Addr: n.Name, Epoch: l.lease.Route.Epoch}
		next.Sends, next.Ends = !n.Held, !n.Held
		if n.Name != l.lease.Route.Addr {
			next.Route.Epoch++
			l.log.Info("routing to shard master " + n.Name)
		}
	}
	l.lease = next
	l.master.Show(next, addr)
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

// setHold has requests wait for as long as the cluster takes for a failover.
//
// Rule: P-74.
func (l *shards) setHold() {
	hold := l.set.Hold
	if hold < 0 {
		hold = min(l.timeout+l.timeout/2+holdBeyond, shardHold)
	}
	if l.router != nil {
		l.router.SetHold(hold)
	} else {
		l.master.SetHold(hold)
	}
}

// change goes by other settings.
//
// Rule: P-8.
func (l *shards) change(ctx context.Context, set *Settings) {
	login := set.ClusterUser != l.set.ClusterUser || set.ClusterPassword != l.set.ClusterPassword
	l.set, l.names.rules = set, set.Map
	if login {
		for _, n := range l.nodes {
			n.end() // it is asked anew
		}
		l.nodes = nil
	}
	for _, n := range l.nodes {
		n.seed = slices.Contains(set.seeds(), n.addr)
	}
	for _, addr := range set.seeds() {
		l.watch(ctx, addr, true)
	}
	l.setHold()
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
	case name == "HOLD" || name == "RESUME":
		q.answer <- resp.Err("ERR HOLD and RESUME are not supported in cluster mode; use CLUSTER FAILOVER for a planned switchover")
	default:
		q.answer <- resp.Err("ERR unknown control command or wrong arguments; use STATUS or PING")
	}
}

func (l *shards) status() resp.Value {
	state, masters, nodes, clients := l.state, 0, 0, 0
	if state == "" {
		state = "no cluster node is responding"
	}
	if l.now != nil {
		masters, nodes = len(l.now.Shards), len(l.now.Nodes)
	}
	if l.router != nil {
		clients = l.router.Clients()
	} else {
		clients = l.master.Clients()
	}
	connected := 0
	for _, n := range l.nodes {
		if n.err == nil && !n.heardAt.IsZero() {
			connected++
		}
	}
	return pairsOf([][2]string{{"state", state}, {"master", l.lease.Route.Addr}, {"masters", strconv.Itoa(masters)}, {"nodes", strconv.Itoa(nodes)},
		{"connected-nodes", strconv.Itoa(connected)}, {"clients", strconv.Itoa(clients)}})
}
