package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/census"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
)

// A Sentinel that starts with an empty file, or was made to forget its peers,
// must not elect itself by the majority of the few that it has met: others may
// do the same elsewhere. So it waits until discovery is closed: everybody whom
// it has met has told whom he has met, and none of these is a stranger.

const (
	// discoveryPeriods is how many publish periods the wait lasts at most: who
	// is alive has been heard by then.
	discoveryPeriods = 3
	// discoveryRest is how long discovery must have been closed. An attempt
	// that began before its Sentinel met us may be under way; that Sentinel
	// connects within its tick and a round trip, and asks us. It costs nothing
	// where down-after is longer.
	discoveryRest = 500 * time.Millisecond
	// maxListAsks bounds how often one peer is asked, whose list did not name us
	// or whose connection ended before it came.
	maxListAsks = 4
)

// listing is what a peer told of the Sentinels that it knows: on one
// connection, so that it ends with that. The zero listing was not asked for.
type listing struct {
	on    LinkID // it was asked for there
	told  bool   // … and came, and we are in it
	asks  int
	named []peermsg.Listed
}

// discovery tracks the search for the other Sentinels of a master.
type discovery struct {
	discoverySince time.Duration // since when its peers are being discovered (E-18); never = loaded with peers
	closedAt       time.Duration // since when that discovery is closed; never = it is not
}

// toldList reports whether p, and nobody else, has told its list on the
// connection that is up.
//
// Rule: E-6, E-18.
func (p *peer) toldList() bool {
	isTrusted := p.connected() && p.link.identified && !p.mute()
	return isTrusted && p.list.told && p.list.on == p.link.cmd.id
}

// discovering reports whether E-18's wait may still be on.
func (c *Core) discovering(m *master) bool { return c.now.Mono < c.discoveryLimit(m) }

// discoveryLimit is when E-18's wait ends at the latest; never = there is none.
func (c *Core) discoveryLimit(m *master) time.Duration {
	if m.discoverySince == never {
		return never
	}
	return m.discoverySince + discoveryPeriods*c.params.PublishPeriod
}

// discoveryEnd is when an own start is no longer held back by discovery.
//
// Rule: E-18.
func (c *Core) discoveryEnd(m *master) time.Duration {
	end := c.discoveryLimit(m)
	if m.closedAt != never {
		end = min(end, m.closedAt+discoveryRest)
	}
	return end
}

// askList asks p, which has just taken our hello, for the Sentinels that it
// knows, once in the life of the connection.
//
// Rule: E-18.
func (c *Core) askList(p *peer) {
	cn := &p.link.cmd
	// A list is of one connection: behind another there may be another process (E-6).
	isRequested := p.list.on == cn.id
	if isRequested || p.list.asks >= maxListAsks || !c.discovering(p.of) || p.link.full() {
		return
	}
	p.list = listing{on: cn.id, asks: p.list.asks + 1}
	c.sendNow(cn, pending{is: sendListQuestion, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
}

// listReply takes the Sentinels that p knows. An error is final for this
// connection. A list without ourselves is none: p does not count us as a voter
// yet, and is asked again after our next hello.
//
// Rule: E-18.
func (c *Core) listReply(p *peer, v resp.Value) {
	list, ok := peermsg.ParseList(v)
	if !ok {
		return
	}
	others := slices.DeleteFunc(list, func(listed peermsg.Listed) bool { return listed.RunID == c.myID })
	p.list.named, p.list.told = others, len(others) < len(list)
	if !p.list.told {
		p.list.on = 0
	}
	c.touch(&p.of.node)
}

// discover notes whether discovery is closed.
func (c *Core) discover(m *master) {
	if !c.discovering(m) {
		return
	}
	if _, why := c.census(m); why != nil {
		m.closedAt = never
	} else if m.closedAt == never {
		m.closedAt = c.now.Mono
	}
}

// census counts the Sentinels of m, those that we know and those that only our
// peers know, and says why discovery is not closed; nil if it is.
//
// Rule: E-18.
func (c *Core) census(m *master) (total int, whyOpen refusal.Reason) {
	peers := make([]census.Peer, len(m.peers))
	for k, p := range m.peers {
		peers[k] = census.Peer{RunID: p.runID, HasList: p.toldList(), Listed: p.list.named}
	}
	return census.Take(peers, m.options.Quorum)
}

// stillOpen is why discovery is not closed, to be read after a noun.
func (c *Core) stillOpen(m *master) string {
	if _, why := c.census(m); why != nil {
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

// vouch counts the peer as a Sentinel without waiting for proof of its identity.
func (p *peer) vouch() { p.vouched = true }
