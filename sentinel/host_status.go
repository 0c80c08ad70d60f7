package sentinel

import (
	"cmp"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/hoststatus"
)

// This file shares with the peers what only a Sentinel itself can see, so that every Sentinel reports the
// faults of every host. It uses the open connections, which still work after a certificate has expired.
//
// Rule: O-147.

const (
	// hostWord marks a SENTINEL ACK that carries a hoststatus.Status. The peers' ACL users may already run that command.
	hostWord = "HOST"
	// hostStatusLasts allows for one lost report.
	hostStatusLasts = 2*findingsPeriod + findingsPeriod/2
)

// StateUnwritable is the input that says that the permissions or the file system no longer seem to allow
// a save. The Sentinel then tries one, so that it does not first meet the fault in an election.
type StateUnwritable struct{}

func (StateUnwritable) isInput() {}

// ownStatus returns the problems of this Sentinel's host, and the state of the embedded proxies of m's group.
func (c *Core) ownStatus(m *master) hoststatus.Status {
	h := hoststatus.Status{NotSaved: c.diskProblem().String()}
	if c.certificate.ExpiresSoon(c.now.Wall) {
		h.Certificate = c.certificate
	}
	for _, p := range c.proxies {
		if p.Name == m.clusterOrMasterName() {
			h.Proxies = append(h.Proxies, p)
		}
	}
	return h
}

// ownName is the address under which the peers know this Sentinel, or "" if it is unknown. It labels this Sentinel in
// findings and status reports, so that they can be distinguished from those of its peers.
func (c *Core) ownName(m *master) string {
	host := c.ownHost(m)
	if host == "" {
		return ""
	}
	return replication.Join(host, c.helloPort())
}

// ownHost is the announced host, or else the local IP of the connection to m. It is "" if neither is known.
func (c *Core) ownHost(m *master) string { return cmp.Or(c.announcedHost(), m.link.cmd.localIP) }

// shareHostStatus sends this Sentinel's status to p, with the IPs at which it reaches named servers (M-7). ClaimSend lets an
// empty status through only once, to clear the previous one.
func (c *Core) shareHostStatus(p *peer) {
	status := c.ownStatus(p.of)
	status.ServerIPs = c.serverIPs(p.of)
	if p.acceptsShared() && p.host.ClaimSend(status) {
		c.sendNow(&p.link.cmd, pending{kind: sendPlain, inst: &p.instance}, []string{"SENTINEL", "ACK", p.of.name, hostWord, c.myID, status.Encode()})
	}
}

// acceptsShared reports whether this Sentinel's own observations can be sent to p now. Redis Sentinel does not
// know these commands. A displaced peer's address may belong to another process, and a full link already has a backlog.
func (p *peer) acceptsShared() bool {
	return p.connected() && p.link.isGosentinel && !p.isDisplaced() && !p.link.isFull()
}

// shareChangedStatus sends the status to all peers now, so that they do not keep reporting a fault after its repair.
func (c *Core) shareChangedStatus() {
	for _, m := range c.masters {
		for _, p := range m.peers {
			c.shareHostStatus(p)
		}
	}
}

// unsavedPeers counts the peers that are up, but cannot vote if they need to save first. With strict-durability
// a vote must be saved before it is sent, so readiness does not count on these peers.
func (c *Core) unsavedPeers(m *master) (count int) {
	c.eachHost(m, func(i *instance, _ string, status hoststatus.Status) {
		if i.kind == kindPeer && status.CannotSave() {
			count++
		}
	})
	return count
}

// receiveHostStatus handles SENTINEL ACK <master> HOST <run ID> <JSON>. A report from an unknown Sentinel is
// acknowledged but ignored. A first report with server IPs is answered with this Sentinel's status, because a new peer has
// ignored any that arrived before it knew this Sentinel.
func (c *Core) receiveHostStatus(id ReqID, m *master, runID string, text []byte) {
	status, isValid := hoststatus.Parse(text)
	if !isValid {
		c.replyError(id, "ERR Invalid status of a host")
		return
	}
	if p := m.findPeer(runID); p != nil && p.host.Receive(status, c.now.Mono, hostStatusLasts) {
		c.shareHostStatus(p)
	}
	c.reply(id, resp.OK)
}

// eachHost visits this Sentinel, whose instance is m's, and each peer that is up and has reported.
func (c *Core) eachHost(m *master, visit func(i *instance, host string, status hoststatus.Status)) {
	visit(&m.instance, c.ownHost(m), c.ownStatus(m))
	for _, p := range m.peers {
		if !p.sdown && p.host.IsCurrent(c.now.Mono) {
			visit(&p.instance, p.addr.Shown(c.announceHostnames), p.host.Received)
		}
	}
}

// impairedHosts counts the hosts that are up but cannot save, or have an expired certificate or a failing proxy. They are
// subtracted from the spare hosts, because they might not vote, connect or serve clients after another host has failed.
func (c *Core) impairedHosts(m *master) (count int) {
	c.eachHost(m, func(_ *instance, _ string, status hoststatus.Status) {
		if status.IsImpaired(c.now.Wall) {
			count++
		}
	})
	return count
}

// Certificate is the input that gives the validity of the Sentinel's TLS certificate, in Unix
// milliseconds. Of a server and a client certificate, it is the one that expires first.
type Certificate struct{ NotBefore, NotAfter int64 }

func (Certificate) isInput() {}
