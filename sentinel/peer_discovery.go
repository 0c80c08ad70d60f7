package sentinel

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/census"
	"gosentinel/sentinel/internal/refusal"
)

// A Sentinel that starts without known peers, or has lost them through RESET, must not win an election with a majority
// of the few that it has found so far: another subset could do the same. It therefore waits until discovery is closed,
// which means that every known peer has sent its peer list and no list has an unknown running Sentinel.
// There must also be a peer, and the known Sentinels must be enough to elect a leader even if the unknown ones count.

// discoveryPeriods limits the wait, in publish periods. Every reachable Sentinel has sent a hello by then.
const discoveryPeriods = 3

// hasDiscoveryList reports whether p has sent its list on the current connection, and the process there counts as p.
//
// Rule: E-6, E-18.
func (p *peer) hasDiscoveryList() bool {
	isTrusted := p.connected() && p.link.identity.IsCurrent && !p.isDisplaced()
	return isTrusted && p.listedSentinels.WasReceivedOn(census.Conn(p.link.cmd.id))
}

// discovering reports whether the time limit of discovery is still running, even if discovery has closed. Until it ends,
// discovery can reopen, and an election counts the Sentinels that only peers know.
func (c *Core) discovering(m *master) bool { return c.now.Mono < c.discoveryLimit(m) }

// discoveryLimit returns when the wait for discovery ends at the latest, or never if there is no wait.
func (c *Core) discoveryLimit(m *master) time.Duration {
	return m.discovery.Limit(discoveryPeriods * c.params.PublishPeriod)
}

// discoveryEnd returns when discovery stops delaying this Sentinel's elections: shortly after it closed, or at its time limit.
//
// Rule: E-18.
func (c *Core) discoveryEnd(m *master) time.Duration {
	return m.discovery.End(discoveryPeriods * c.params.PublishPeriod)
}

// requestDiscoveryList requests p's peer list during discovery, once per connection. p has just acknowledged a hello, so the list
// should include this Sentinel.
//
// Rule: E-18.
func (c *Core) requestDiscoveryList(p *peer) {
	cn := &p.link.cmd
	if !p.listedSentinels.NeedsRequest(census.Conn(cn.id)) || !c.discovering(p.of) || p.link.isFull() {
		return
	}
	p.listedSentinels.RecordRequest(census.Conn(cn.id))
	c.sendNow(cn, pending{kind: sendDiscoveryQuery, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
}

// discoveryListReply records p's peer list, which may close discovery.
//
// Rule: E-18.
func (c *Core) discoveryListReply(p *peer, v resp.Value) {
	if isList := p.listedSentinels.RecordReply(v, c.myID); isList {
		c.touch(&p.of.node)
	}
}

// updateDiscovery records when discovery closes, and reopens it if the peers' lists no longer agree with the known peers.
func (c *Core) updateDiscovery(m *master) {
	if !c.discovering(m) {
		return
	}
	if _, why := c.takeCensus(m); why != nil {
		m.discovery.Reopen()
	} else {
		m.discovery.Close(c.now.Mono)
	}
}

// takeCensus returns the number of m's Sentinels, including those that only peers know, and why discovery is still open,
// or nil if it is closed.
//
// Rule: E-18.
func (c *Core) takeCensus(m *master) (total int, whyOpen refusal.Reason) {
	peers := make([]census.Peer, len(m.peers))
	for k, p := range m.peers {
		peers[k] = census.Peer{RunID: p.runID, HasList: p.hasDiscoveryList(), Listed: p.listedSentinels.Listed}
	}
	return census.Take(peers, m.options.Quorum)
}

// markAsVoter makes p count toward the majority even if its identity is refuted later. It is used for saved peers, so
// that a forged hello that moves one to a wrong address cannot lower the majority.
func (p *peer) markAsVoter() { p.isEstablished = true }
