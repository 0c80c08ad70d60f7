package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/census"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
)

// A Sentinel that starts without known peers, or has lost them through RESET, must not win an election with a majority
// of the few that it has found so far: another subset could do the same. It therefore waits until discovery is closed,
// which means that every known peer has sent its peer list and no list has an unknown running Sentinel.

const (
	// discoveryPeriods limits the wait, in publish periods. Every reachable Sentinel has sent a hello by then.
	discoveryPeriods = 3
	// discoverySettleTime is how long discovery must stay closed before an election. A peer may have begun an election
	// before it knew this Sentinel, and its vote request needs a tick and 1.5 round trips to arrive.
	discoverySettleTime = 500 * time.Millisecond
	// maxListRequests limits the list requests to one peer. A request is repeated if the list lacks this Sentinel or the
	// connection closes.
	maxListRequests = 4
)

// discoveryList is a peer's reply to SENTINEL SENTINELS during discovery. It is valid only for the connection that carried
// it, because the next connection may reach another process.
type discoveryList struct {
	requestedOn LinkID           // the connection of the request; 0 = a request is needed
	isReceived  bool             // the list has arrived and includes this Sentinel
	requests    int              // requests so far
	listed      []peermsg.Listed // the list without this Sentinel
}

// discovery tracks the search for the other Sentinels of a master.
type discovery struct {
	discoverySince time.Duration // when discovery began; never = the peers were loaded from the file
	closedAt       time.Duration // when discovery closed; never = it is open
}

// hasDiscoveryList reports whether p has sent its list on the current connection, and the process there counts as p.
//
// Rule: E-6, E-18.
func (p *peer) hasDiscoveryList() bool {
	isTrusted := p.connected() && p.link.identified && !p.isDisplaced()
	return isTrusted && p.listedSentinels.isReceived && p.listedSentinels.requestedOn == p.link.cmd.id
}

// discovering reports whether the time limit of discovery is still running, even if discovery has closed.
func (c *Core) discovering(m *master) bool { return c.now.Mono < c.discoveryLimit(m) }

// discoveryLimit returns when the wait for discovery ends at the latest, or never if there is no wait.
func (c *Core) discoveryLimit(m *master) time.Duration {
	if m.discoverySince == never {
		return never
	}
	return m.discoverySince + discoveryPeriods*c.params.PublishPeriod
}

// discoveryEnd returns when discovery stops delaying this Sentinel's elections.
//
// Rule: E-18.
func (c *Core) discoveryEnd(m *master) time.Duration {
	end := c.discoveryLimit(m)
	if m.closedAt != never {
		end = min(end, m.closedAt+discoverySettleTime)
	}
	return end
}

// requestDiscoveryList requests p's peer list during discovery, once per connection. p has just acknowledged a hello, so the list
// should include this Sentinel.
//
// Rule: E-18.
func (c *Core) requestDiscoveryList(p *peer) {
	cn := &p.link.cmd
	isRequested := p.listedSentinels.requestedOn == cn.id
	if isRequested || p.listedSentinels.requests >= maxListRequests || !c.discovering(p.of) || p.link.isFull() {
		return
	}
	p.listedSentinels = discoveryList{requestedOn: cn.id, requests: p.listedSentinels.requests + 1}
	c.sendNow(cn, pending{kind: sendDiscoveryQuery, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
}

// discoveryListReply records p's peer list. After an error or a malformed reply, the request is not repeated on this
// connection. A list that lacks this Sentinel shows that p does not count it as a voter yet, so the request is
// repeated after the next hello.
//
// Rule: E-18.
func (c *Core) discoveryListReply(p *peer, v resp.Value) {
	list, ok := peermsg.ParseList(v)
	if !ok {
		return
	}
	others := slices.DeleteFunc(list, func(listed peermsg.Listed) bool { return listed.RunID == c.myID })
	p.listedSentinels.listed, p.listedSentinels.isReceived = others, len(others) < len(list)
	if !p.listedSentinels.isReceived {
		p.listedSentinels.requestedOn = 0
	}
	c.touch(&p.of.node)
}

// updateDiscovery records when discovery closes, and reopens it if the peers' lists no longer agree with the known peers.
func (c *Core) updateDiscovery(m *master) {
	if !c.discovering(m) {
		return
	}
	if _, why := c.takeCensus(m); why != nil {
		m.closedAt = never
	} else if m.closedAt == never {
		m.closedAt = c.now.Mono
	}
}

// takeCensus returns the number of m's Sentinels, including those that only peers know, and why discovery is still open,
// or nil if it is closed.
//
// Rule: E-18.
func (c *Core) takeCensus(m *master) (total int, whyOpen refusal.Reason) {
	peers := make([]census.Peer, len(m.peers))
	for k, p := range m.peers {
		peers[k] = census.Peer{RunID: p.runID, HasList: p.hasDiscoveryList(), Listed: p.listedSentinels.listed}
	}
	return census.Take(peers, m.options.Quorum)
}

// discoveryOpenSuffix returns ": " and the reason why discovery is open, or "" if it is closed.
func (c *Core) discoveryOpenSuffix(m *master) string {
	if _, why := c.takeCensus(m); why != nil {
		return ": " + why.String()
	}
	return ""
}

// reset starts the discovery from the beginning.
func (d *discovery) reset(now time.Duration) { *d = discovery{discoverySince: now, closedAt: never} }

// reopen resumes a closed discovery, because a new peer may know further ones.
func (d *discovery) reopen() { d.closedAt = never }

// skip ends the discovery for a master whose peers were loaded from the state file.
func (d *discovery) skip() { d.discoverySince = never }

// markAsVoter makes p count toward the majority even if its identity is refuted later.
func (p *peer) markAsVoter() { p.isEstablished = true }
