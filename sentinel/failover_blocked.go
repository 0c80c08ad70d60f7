package sentinel

import (
	"fmt"

	"gosentinel/internal/rules/blocked"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// A coordinated failover disconnects the clients that wait in a blocking command, because the role
// change would send them -UNBLOCKED. It does so in the same packet as the role change: a stream
// reader that reconnected in between would block again, and an abort would have disconnected
// clients for nothing.
//
// Rule: G-38.

// listAndAwaitBlockedClients reports whether the role change of m must wait, and sends CLIENT LIST when it is due.
func (c *Core) listAndAwaitBlockedClients(m *master) bool {
	h := &m.failover.switchover
	b := &h.Blocked
	switch {
	case !h.IsPaused:
		// Without the pause, a client could be disconnected just as it is sent a popped element.
		return false
	case b.IsDecided:
		return false
	case !m.connected(), b.ListedOn == m.link.cmd.id: // waits for a connection, or for the reply to CLIENT LIST
		return true
	case b.ListedOn != 0:
		c.disconnectUnlisted(m, "the connection closed during CLIENT LIST")
	case h.Target.Missing(&m.failover.promoted.info) > 0:
		// The pause does not postpone XREAD, so clients can still block while the replica catches up.
		return true
	case m.info.Clients > blocked.MaxListed:
		c.disconnectUnlisted(m, fmt.Sprintf("the master has more than %d clients, which is too many to list", blocked.MaxListed))
	default:
		b.ListedOn = m.link.cmd.id
		c.sendNow(&m.link.cmd, pending{kind: sendClientList, inst: &m.instance}, []string{m.commandName("CLIENT"), "LIST", "TYPE", "normal"})
	}
	return !b.IsDecided
}

// clientListReply selects the clients to disconnect from m's reply to CLIENT LIST. The master searches all its clients for
// each ID, so too many IDs would outlast the 2 s pause of its writers.
func (c *Core) clientListReply(m *master, v resp.Value) {
	h := &m.failover.switchover
	if !m.failover.awaitsSwitchover() || h.Blocked.ListedOn == 0 {
		return
	}
	c.touch(&m.node)
	h.MinPauseEnd = c.now.Mono // this round trip must not abort a failover whose replica has caught up
	if v.Kind == resp.Error {
		c.disconnectUnlisted(m, "the master refused CLIENT LIST. Allow +client|list. It replied "+c.printableError(m.link, v.Str))
		return
	}
	ids := blocked.Select(v.Str)
	if int64(len(ids))*m.info.Clients > blocked.MaxSearched {
		c.disconnectUnlisted(m, fmt.Sprintf("closing %d of %d clients one by one would take too long", len(ids), m.info.Clients))
		return
	}
	h.Blocked.DecideListed(m.commandName("CLIENT"), ids)
}

// disconnectUnlisted decides without the list of clients: if any client was blocked, all are disconnected.
func (c *Core) disconnectUnlisted(m *master, reason string) {
	if m.failover.switchover.Blocked.DecideUnlisted(m.commandName("CLIENT"), m.info.Clients) {
		c.logLine(event.LevelWarning, fmt.Sprintf("Coordinated failover of '%s' disconnects all clients before the role change, not only the blocked ones, "+
			"so writers may get -READONLY: %s", m.name, reason))
	}
}
