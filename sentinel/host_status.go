package sentinel

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// This file shares with the peers what only a Sentinel itself can see, so that every Sentinel reports the
// faults of every host. It uses the open connections, which still work after a certificate has expired.
//
// Rule: O-147.

const (
	// hostWord marks a SENTINEL ACK that carries a hostStatus. The peers' ACL users may already run that command.
	hostWord = "HOST"
	// hostStatusLasts allows for one lost report.
	hostStatusLasts = 2*findingsPeriod + findingsPeriod/2
	// maxHostStatusBytes has room for dozens of failing proxies of one group.
	maxHostStatusBytes = 16 << 10
)

// hostStatus is the part of a Sentinel's own state that concerns one group. Except for ServerIPs, it only causes findings.
type hostStatus struct {
	NotSaved    string               `json:"not_saved,omitempty"`
	Certificate diagnose.Certificate `json:"certificate,omitzero"` // only if it expires soon
	Proxies     []ProxyService       `json:"proxies,omitempty"`

	ServerIPs map[string]string `json:"server_ips,omitempty"` // by lower-case host name, for replication without DNS
}

func (h hostStatus) isEmpty() bool {
	return h.NotSaved == "" && h.Certificate == (diagnose.Certificate{}) && h.Proxies == nil && h.ServerIPs == nil
}

func isFailing(p ProxyService) bool { return p.Cause != "" }

// peerHost is the exchange of hostStatus with one peer.
type peerHost struct {
	status    hostStatus
	expiresAt time.Duration
	isShared  bool // the last status that this Sentinel sent was not empty
}

// StateUnwritable is the input that says that the permissions or the file system no longer seem to allow
// a save. The Sentinel then tries one, so that it does not first meet the fault in an election.
type StateUnwritable struct{}

func (StateUnwritable) isInput() {}

// ownStatus returns the problems of this Sentinel's host, and the state of the embedded proxies of m's group.
func (c *Core) ownStatus(m *master) hostStatus {
	h := hostStatus{NotSaved: c.diskProblem().String()}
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

// ownName is the address under which the peers know this Sentinel, or "" if it is unknown.
func (c *Core) ownName(m *master) string {
	host := c.ownHost(m)
	if host == "" {
		return ""
	}
	return replication.Join(host, c.helloPort())
}

func (c *Core) ownHost(m *master) string { return cmp.Or(c.announcedHost(), m.link.cmd.localIP) }

// shareHostStatus sends this Sentinel's status to p. An empty status is sent only once, to clear the previous one, so
// a healthy Sentinel without proxies or IPs to share causes no traffic.
func (c *Core) shareHostStatus(p *peer) {
	status := c.ownStatus(p.of)
	status.ServerIPs = c.serverIPs(p.of)
	canSend := p.connected() && p.link.isGosentinel && !p.isDisplaced() && !p.link.isFull()
	if !canSend || (status.isEmpty() && !p.host.isShared) {
		return
	}
	p.host.isShared = !status.isEmpty()
	text, _ := escape.Marshal(status) // strings and numbers cannot fail
	c.sendNow(&p.link.cmd, pending{kind: sendPlain, inst: &p.instance}, []string{"SENTINEL", "ACK", p.of.name, hostWord, c.myID, string(text)})
}

// shareChangedStatus sends the status to all peers now, so that they do not keep reporting a fault after its repair.
func (c *Core) shareChangedStatus() {
	for _, m := range c.masters {
		for _, p := range m.peers {
			c.shareHostStatus(p)
		}
	}
}

// unsavedPeers counts the peers that are up, but cannot vote if they need to save first.
func (c *Core) unsavedPeers(m *master) (count int) {
	c.eachHost(m, func(i *instance, _ string, status hostStatus) {
		if i.kind == kindPeer && status.NotSaved != "" {
			count++
		}
	})
	return count
}

// receiveHostStatus handles SENTINEL ACK <master> HOST <run ID> <JSON>. A report from an unknown Sentinel is
// acknowledged but ignored.
func (c *Core) receiveHostStatus(id ReqID, m *master, runID string, text []byte) {
	var status hostStatus
	if len(text) > maxHostStatusBytes || escape.Unmarshal(text, &status) != nil {
		c.replyError(id, "ERR Invalid status of a host")
		return
	}
	if p := m.findPeer(runID); p != nil {
		isFirst := c.now.Mono >= p.host.expiresAt
		p.host.status, p.host.expiresAt = status, c.now.Mono+hostStatusLasts
		// The peer has dropped any report that arrived before it had discovered this Sentinel.
		if isFirst && status.ServerIPs != nil {
			c.shareHostStatus(p)
		}
	}
	c.reply(id, resp.OK)
}

// eachHost visits this Sentinel, whose instance is m's, and each peer that is up and has reported.
func (c *Core) eachHost(m *master, visit func(i *instance, host string, status hostStatus)) {
	visit(&m.instance, c.ownHost(m), c.ownStatus(m))
	for _, p := range m.peers {
		if !p.sdown && c.now.Mono < p.host.expiresAt {
			visit(&p.instance, p.addr.Shown(c.announceHostnames), p.host.status)
		}
	}
}

// impairedHosts counts the hosts that could not vote, make new connections or serve clients after another has failed.
func (c *Core) impairedHosts(m *master) (count int) {
	c.eachHost(m, func(_ *instance, _ string, status hostStatus) {
		if status.NotSaved != "" || status.Certificate.HasExpired(c.now.Wall) || slices.ContainsFunc(status.Proxies, isFailing) {
			count++
		}
	})
	return count
}

// Certificate is the input that gives the validity of the Sentinel's TLS certificate, in Unix
// milliseconds. Of a server and a client certificate, it is the one that expires first.
type Certificate struct{ NotBefore, NotAfter int64 }

func (Certificate) isInput() {}
