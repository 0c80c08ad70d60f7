package sentinel

import (
	"fmt"
	"time"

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

// blockedClients is what a coordinated failover knows about the blocked clients of the master.
type blockedClients struct {
	// atPause is their number in the first INFO after the pause. Later replies also count the
	// writers that the pause has postponed.
	atPause    int64
	listedOn   LinkID     // the connection that carries CLIENT LIST, until its reply arrives
	decided    bool       // disconnect is final
	disconnect [][]string // the commands that precede the role change
	woken      int64      // how many clients the role change disconnects or unblocks
}

// maxExtraTime keeps the pause of a switchover that must abort below a proxy's hold and stuckInProgress.
const maxExtraTime = time.Second

// extraTime is how much longer the role change may take because the woken clients reconnect. Each gets 2 ms,
// or twice a TLS login.
func (b *blockedClients) extraTime() time.Duration {
	return max(0, min(time.Duration(b.woken)*2*time.Millisecond, maxExtraTime))
}

// listAndAwaitBlockedClients reports whether the role change of m must wait, and sends CLIENT LIST when it is due.
func (c *Core) listAndAwaitBlockedClients(m *master) bool {
	h := &m.failover.switchoverProgress
	b := &h.blocked
	switch {
	case !h.isPaused:
		// Without the pause, a client could be disconnected just as it is sent a popped element.
		return false
	case b.decided:
		return false
	case !m.connected(), b.listedOn == m.link.cmd.id:
		return true
	case b.listedOn != 0:
		c.disconnectUnlisted(m, "the connection closed during CLIENT LIST")
	case h.target.Missing(&m.failover.promoted.info) > 0:
		// The pause does not postpone XREAD, so clients can still block while the replica catches up.
		return true
	case m.info.Clients > blocked.MaxListed:
		c.disconnectUnlisted(m, fmt.Sprintf("the master has more than %d clients, which is too many to list", blocked.MaxListed))
	default:
		b.listedOn = m.link.cmd.id
		c.sendNow(&m.link.cmd, pending{kind: sendClientList, inst: &m.instance}, []string{m.commandName("CLIENT"), "LIST", "TYPE", "normal"})
	}
	return !b.decided
}

// clientListReply selects the clients to disconnect from m's reply to CLIENT LIST.
func (c *Core) clientListReply(m *master, v resp.Value) {
	h := &m.failover.switchoverProgress
	if !m.failover.awaitsSwitchover() || h.blocked.listedOn == 0 {
		return
	}
	c.touch(&m.node)
	h.minPauseEnd = c.now.Mono // this round trip must not abort a failover whose replica has caught up
	if v.Kind == resp.Error {
		c.disconnectUnlisted(m, "the master refused CLIENT LIST. Allow +client|list. It replied "+c.printableError(m.link, v.Str))
		return
	}
	ids := blocked.Select(v.Str)
	if int64(len(ids))*m.info.Clients > blocked.MaxSearched {
		c.disconnectUnlisted(m, fmt.Sprintf("closing %d of %d clients one by one would take too long", len(ids), m.info.Clients))
		return
	}
	h.blocked = blockedClients{decided: true, woken: h.blocked.atPause}
	for _, id := range ids {
		h.blocked.disconnect = append(h.blocked.disconnect, []string{m.commandName("CLIENT"), "KILL", "ID", id})
	}
}

// disconnectUnlisted decides without the list of clients: if any client was blocked, all are disconnected.
func (c *Core) disconnectUnlisted(m *master, reason string) {
	b := &m.failover.switchoverProgress.blocked
	b.listedOn, b.decided = 0, true
	if b.atPause == 0 {
		return
	}
	b.woken = m.info.Clients
	b.disconnect = [][]string{{m.commandName("CLIENT"), "KILL", "TYPE", "normal"}}
	c.logLine(event.LevelWarning, fmt.Sprintf("Coordinated failover of '%s' disconnects all clients before the role change, not only the blocked ones, "+
		"so writers may get -READONLY: %s", m.name, reason))
}
