package sentinel

import (
	"strings"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// A role change is SLAVEOF plus follow-up commands (CONFIG REWRITE, CLIENT KILL).
// They normally go in one transaction, so that no client sees the new role on an
// old connection. If the server refuses the transaction, or is expected to
// refuse SLAVEOF, then SLAVEOF goes alone and the follow-up commands wait for its
// +OK: a server whose role did not change keeps its clients. Only INFO confirms
// the new role, so that wait never delays a promotion.
//
// Rule: B-713, E-52, G-53.

// order is a role change that is sent to a server.
type order struct {
	to      replication.Addr // the server to replicate from; the zero value means REPLICAOF NO ONE
	alone   bool             // not in a transaction
	unpause bool             // CLIENT UNPAUSE follows once the clients are disconnected (G-24)
}

// orderState records how a server has refused commands that change its role.
type orderState struct {
	loggedError         string // the last error that was logged, to suppress repetitions
	loggedErrorAt       time.Duration
	refusesTransactions bool // it refused a role-change transaction, so it gets SLAVEOF alone from now on (E-52)
}

func (o *order) promotes() bool { return o.to.Host == "" }

// roleChangeCommands returns the transaction that carries out o on i.
func (c *Core) roleChangeCommands(i *instance, o *order) [][]string {
	m := i.of
	if o.promotes() {
		return replication.Promote(m.commandName)
	}
	return i.withoutStalledRewrite(replication.Follow(m.commandName, c.replicaofHost(i, o.to), o.to.Port))
}

// sendOrder makes i a replica of to, or a master if to is the zero Addr.
func (c *Core) sendOrder(i *instance, to replication.Addr) { c.changeRole(i, order{to: to}) }

// changeRole sends the first attempt at o. A promotion is sent immediately. Any other change reveals the master's
// address, so it is held until that configuration is on disk.
//
// Rule: B-713, E-40, G-35, G-53.
func (c *Core) changeRole(i *instance, o order) {
	invariant.That(!i.isClusterNode(), "E-83", "changing the role of cluster node %s", i.name)
	invariant.That(i.link.cmd.state != connClosed, "B-713", "changing the role of %s without a connection", i.name)
	cmds := c.roleChangeCommands(i, &o)
	if o.alone = i.mayRefuseSlaveof(); o.alone {
		cmds = replication.Alone(cmds)[:1]
	}
	p := pending{kind: sendOrder, inst: i, order: &o}
	if o.promotes() {
		c.assertLeadership(i)
		// The leader's own vote has been on disk since the election (S-3), and a promotion reveals nothing else.
		c.sendNow(&i.link.cmd, p, cmds...)
		return
	}
	// During a FAILOVER, the server refuses SLAVEOF and keeps its writers paused. The abort goes in the same packet,
	// so that no writer runs between the two commands (G-35).
	if i.info.Failover > replication.NoFailover {
		cmds = append([][]string{{i.of.commandName("FAILOVER"), "ABORT"}}, cmds...)
	}
	c.sendGated(&i.link.cmd, p, cmds...)
}

// mayRefuseSlaveof reports whether a transaction could run its follow-up commands
// on i without changing its role. EXEC continues after a command that fails, and
// where MULTI is refused each command runs on its own.
//
// Rule: G-53.
func (i *instance) mayRefuseSlaveof() bool {
	return i.refusesTransactions || i.info.Loading || i.info.Failover > replication.NoFailover
}

// assertLeadership asserts that this Sentinel is still the leader, just before it sends i a promotion, which cannot be
// undone.
//
// Rule: E-34, S-3.
func (c *Core) assertLeadership(i *instance) {
	m := i.of
	f := &m.failover
	invariant.That(i == &m.instance || f.promoted != nil && i == &f.promoted.instance, "B-712", "promoting %s, which was not selected", i.name)
	invariant.That(m.configEpoch < f.epoch, "E-34", "promotion in epoch %d, but the config epoch is %d", f.epoch, m.configEpoch)
	invariant.That(m.ballot.Epoch == f.epoch && m.ballot.Vote == c.self(), "E-34", "promotion in epoch %d, but the last vote was for %q in epoch %d", f.epoch, m.ballot.Vote, m.ballot.Epoch)
	invariant.That(c.ownVoteCounts(m) && !c.disk.Blocking, "S-3", "promotion in epoch %d, which cannot be written to disk", f.epoch)
}

// sendAlone sends SLAVEOF outside a transaction, and aloneReply sends the follow-up commands. It repeats a refused
// promotion, promotes in a switchover without FAILOVER, and restores the role of the configured master.
func (c *Core) sendAlone(i *instance, to replication.Addr) { c.resendAlone(i, order{to: to}) }

// resendAlone is sendAlone for an existing order. It waits for no write, because it reveals nothing that the refused
// transaction has not revealed.
func (c *Core) resendAlone(i *instance, o order) {
	o.alone = true
	if o.promotes() {
		c.assertLeadership(i)
	}
	c.sendNow(&i.link.cmd, pending{kind: sendOrder, inst: i, order: &o}, replication.Alone(c.roleChangeCommands(i, &o))[0])
	// Only INFO proves the new role, so it is requested immediately.
	c.requestInfoAfterCommand(i)
}

// sendFollowUps sends the commands that follow a successful role change, each on
// its own. Their errors are only logged.
//
// Rule: E-52, G-53.
func (c *Core) sendFollowUps(i *instance, o *order) {
	i.clientsDisconnected(c.now.Mono) // they include CLIENT KILL, so a former master may need no second one
	for _, cmd := range replication.Alone(c.roleChangeCommands(i, o))[1:] {
		c.sendNow(&i.link.cmd, pending{kind: sendFollowUp, inst: i}, cmd)
	}
	if o.unpause {
		c.unpause(i)
	}
}

// orderReply handles the reply to a role change. If the server has refused the transaction, SLAVEOF is repeated
// alone.
//
// Rule: E-52.
func (c *Core) orderReply(i *instance, p *pending, v resp.Value) {
	c.touch(i) // hellos may have waited for this reply (G-24)
	if p.order.alone {
		c.aloneReply(i, p, v)
		return
	}
	refused := roleChangeError(v)
	if refused == "" {
		i.clientsDisconnected(c.now.Mono)
		// EXEC worked, but single commands in it may have failed.
		for _, e := range v.Elems {
			c.followUpReply(i, e)
		}
		if p.order.unpause {
			c.unpause(i)
		}
		return
	}
	c.logRoleChangeError(i, "refused the reconfiguration transaction", refused)
	if !strings.HasPrefix(refused, "EXECABORT") {
		// The transaction was not discarded, so its follow-up commands may have run (G-53).
		i.refusesTransactions = true
		// If the server does not know EXEC, the transaction is still open.
		c.sendNow(&i.link.cmd, pending{}, []string{i.of.commandName("DISCARD")})
	}
	c.repeatAlone(i, *p.order)
}

// roleChangeError is the error of a transaction or of the SLAVEOF in it, or "".
func roleChangeError(v resp.Value) string {
	// SLAVEOF is the first command in the transaction, and only its result decides the role.
	if v.Kind == resp.Array && len(v.Elems) > 0 {
		v = v.Elems[0]
	}
	if v.Kind == resp.Error {
		return v.Str
	}
	return ""
}

// repeatAlone repeats a refused role change outside a transaction, unless it has become outdated or unsafe.
//
// Rule: E-52, E-44.
func (c *Core) repeatAlone(i *instance, o order) {
	m, to := i.of, o.to
	switch {
	case o.promotes() && i.role == replication.Master && !i.isClusterNode() && i.link.cmd.state != connClosed:
		// A switchover has already made it a master. It still needs CONFIG REWRITE, or a restart would make it a
		// replica of its own replica.
		c.sendFollowUps(i, &o)
	case o.promotes():
		// Repeating a promotion needs another leadership check, so promoteAlone sends it (E-34).
		if i.isBeingPromoted() {
			m.failover.mustResendAlone = true
			c.touch(&m.node)
		}
	case i.isClusterNode(): // it has turned out to be a cluster node, which refuses SLAVEOF
	case i.replica != nil && c.mayBePromotedByPeer(m, i.replica): // demoting it could undo another leader's promotion
	case to.Same(m.announcedAddr()) && !i.addr.Same(to) && i.link.cmd.state != connClosed:
		c.resendAlone(i, o)
	}
}

// isBeingPromoted reports whether i is the selected replica and its promotion is not confirmed yet.
func (i *instance) isBeingPromoted() bool {
	return i.replica != nil && i.replica.promoted && i.of.failover.state == stateWaitPromotion
}

// mayBePromotedByPeer reports whether r's master role may be the work of another leader: this Sentinel has voted for a peer and
// does not know the outcome yet.
//
// Rule: E-44.
func (c *Core) mayBePromotedByPeer(m *master, r *replica) bool {
	votedForPeer := m.ballot.Unfinished(m.configEpoch) && m.ballot.Vote != c.self()
	return votedForPeer && r.role == replication.Master && c.now.Mono < c.demotionTime(m, r)
}

// promoteAlone repeats a refused promotion outside a transaction. That is as irreversible as the first attempt, so
// this Sentinel must still be the leader.
//
// Rule: E-34, E-52.
func (c *Core) promoteAlone(m *master) {
	f := &m.failover
	r := f.promoted
	if !r.connected() {
		return // watchPromotion handles the lost connection
	}
	if !c.confirmLeadOrAbort(m) {
		// If the attempt was aborted, the outcome of the first promotion stays unknown.
		r.unconfirmedPromotion = r.unconfirmedPromotion || m.failover.state == stateNone
		return
	}
	// The polling interval grows with each reply. It is reset, because the result is due within milliseconds (E-52).
	f.mustResendAlone, f.polls = false, 0
	r.promotionSent.on = r.link.cmd.id
	c.sendAlone(&r.instance, replication.Addr{})
}

// aloneReply handles the reply to a SLAVEOF that was sent outside a transaction.
func (c *Core) aloneReply(i *instance, p *pending, v resp.Value) {
	m := i.of
	switch {
	case v.Kind == resp.Simple && v.Str == "QUEUED":
		// Neither EXEC nor DISCARD has closed the earlier transaction, so only a new connection can run commands.
		c.replaceCommandConn(i.link)
		c.repeatAlone(i, *p.order)
	case v.Kind == resp.Error:
		c.logRoleChangeError(i, "refused SLAVEOF", v.Str)
		if f := &m.failover; p.order.promotes() && i.isBeingPromoted() {
			// This is not a failure yet: the INFO that follows may still report the master role (E-52).
			f.refusalText, f.refusedAt = c.printableError(i.link, v.Str), p.sentAt
		}
	default:
		c.sendFollowUps(i, p.order)
	}
}

// followUpReply logs the failure of a follow-up command. It does not affect the role, so the command is not repeated.
func (c *Core) followUpReply(i *instance, v resp.Value) {
	if v.Kind == resp.Error {
		c.logRoleChangeError(i, "returned an error during reconfiguration", v.Str)
	}
}

// roleChangeLogPeriod is how long an identical error of one instance is not logged again.
const roleChangeLogPeriod = time.Minute

// logRoleChangeError logs why a role change, a switchover or a repair of replication failed or cannot start. All of these
// are retried, so repetitions are suppressed.
func (c *Core) logRoleChangeError(i *instance, what, text string) {
	line := what + ": " + c.printableError(i.link, text)
	if i.loggedError == line && c.now.Mono-i.loggedErrorAt < roleChangeLogPeriod {
		return
	}
	i.loggedError, i.loggedErrorAt = line, c.now.Mono
	c.logLine(event.LevelNotice, i.describe(c)+" "+line)
}
