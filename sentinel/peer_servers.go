package sentinel

import (
	"slices"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/peermsg"
)

// Each Sentinel discovers replicas on its own, so a leader may not know the server that has the best copy. Before it
// promotes a server that is not current, it queries its peers for their replicas, and for whether the master still
// replies to them. A current server is one that has the master's data, apart from replication lag.
//
// Rule: D-16.

// serverQuery is the state of SENTINEL REPLICAS to one peer in this attempt.
type serverQuery struct {
	sentOn   LinkID
	answered bool
}

// queryAndAwaitPeerServers reports whether the selection d must wait, because a peer may know a server with better
// data. It sends the queries that are still needed. A manual failover does not wait, and a cluster knows its own
// members. Replicas that a peer has just named get replyWait to send their first INFO.
func (c *Core) queryAndAwaitPeerServers(m *master, d *decision) bool {
	f := &m.failover
	comparesCopies := d.Action == bestcopy.Wait || d.Basis == bestcopy.BestAvailable
	if !comparesCopies || f.kind.IsManual() || m.belongsToCluster() {
		return false
	}
	answered, outstanding := 1, false
	for _, p := range m.peers {
		switch {
		case p.voteReply.servers.answered:
			answered++
		case p.connected() && !p.sdown && !p.isDisplaced():
			c.queryServers(p)
			outstanding = true
		}
	}
	mayStillReply := outstanding && c.now.Mono < f.electedAt+replyWait
	// A server becomes ready only once enough Sentinels know it, so any majority includes one that does.
	if answered < m.votesNeeded() || mayStillReply {
		return true
	}
	return c.now.Mono < f.learnedReplicasUntil && slices.ContainsFunc(m.replicas, (*replica).awaitsFirstInfo)
}

// awaitsFirstInfo reports whether r has yet to reveal its data. A host that refuses connections is not worth the wait.
func (r *replica) awaitsFirstInfo() bool { return r.infoAt == never && r.link.refusals.Count == 0 }

// queryServers requests p's view of the master and its replicas, once per connection and attempt. A master that still
// replies to p with an error is running, so it may have the best copy.
func (c *Core) queryServers(p *peer) {
	query, cn := &p.voteReply.servers, &p.link.cmd
	if query.sentOn == cn.id || p.link.isFull() {
		return
	}
	query.sentOn = cn.id
	// This reply arrives first, so the leader has it when the list completes the query.
	c.sendNow(cn, pending{kind: sendMasterQuery, inst: &p.instance}, []string{"SENTINEL", "MASTER", p.of.name})
	sent := pending{kind: sendServerQuery, inst: &p.instance, epoch: p.of.failover.epoch}
	c.sendNow(cn, sent, []string{"SENTINEL", "REPLICAS", p.of.name})
}

// serversReply starts monitoring the replicas that p knows. An error counts as an empty list: an
// ACL that denies the command must not prevent every failover.
func (c *Core) serversReply(p *peer, v resp.Value, sent pending) {
	m, f := p.of, &p.of.failover
	if f.state != stateSelectSlave || sent.epoch != f.epoch || p.isDisplaced() {
		return
	}
	p.voteReply.servers.answered = true
	c.touch(&m.node)
	_, hasOtherMaster := c.masterAddrForPeer(p)
	if hasOtherMaster { // p announces another master, and its list is that server's
		return
	}
	known := len(m.replicas)
	for _, listed := range peermsg.ParseReplicas(v) {
		// A replica that an operator has removed with FORGET is not added again.
		if addr, ok := c.cachedAddress(listed.Host, listed.Port); ok && !addr.Same(m.addr) && !m.isForgotten(addr) {
			c.addListedReplica(m, listed)
		}
	}
	if len(m.replicas) > known {
		f.awaitLearnedReplicas(c.now.Mono)
	}
}
