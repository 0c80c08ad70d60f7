package sentinel

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// A configured master that replicates from another master was named by mistake or demoted
// manually. If bestcopy allows it, the leader moves the configuration to that other master.

// guide is a connection for one INFO request to a server that is not monitored, such as the one that the configured
// master replicates from. It is not an instance, because the server may belong to another group: nothing is published
// there, and its role is never changed. It is a node, so that it can time out.
type guide struct {
	place
	of    *master
	addr  replication.Addr
	id    LinkID
	asked time.Duration
	round int  // how many other IPs of the same name this attempt has tried before
	over  bool // the reply has arrived, or the query has failed or timed out
	info  replication.Info

	listsMaster bool // its INFO lists the configured master as an online replica
}

func (g *guide) act(c *Core) {
	if g.due(c) <= c.now.Mono {
		c.dismissGuide(g)
	}
}

func (g *guide) due(*Core) time.Duration {
	if g.over {
		return farAway
	}
	return g.asked + selectMax
}

// adoptUpstream moves the configuration to the master that m replicates from, once that server has reported its role
// since the election. It returns true while it waits too, and false only if the server cannot be queried.
//
// Rule: D-12, E-81.
// Departs: ADR 0002.
func (c *Core) adoptUpstream(m *master, d *decision) bool {
	f := &m.failover
	to, valid := c.address(m.info.MasterHost, m.info.MasterPort)
	member := d.replica()
	switch {
	case member != nil && member.infoAt <= f.electedAt:
		return true
	case member != nil:
		to = member.addr
	case c.upstreamInfo(m) != nil:
		to = m.guide.addr
	case !valid || c.now.Mono >= c.selectEnd(m):
		f.upstreamFailed = true
		return false
	case to.IP == "", c.mayBeUnresolvedService(m, to): // its name is being resolved
		return true
	case !m.hasGuide():
		c.callGuide(m, c.names.Rotate(to, 0), 0)
		return true
	case m.guide.over: // the server may listen on the name's next IP
		round := m.guide.round + 1
		c.callGuide(m, c.names.Rotate(to, round), round)
		return true
	default: // the query is in flight
		return true
	}
	if !c.confirmLeadOrAbort(m) {
		return true
	}
	c.logLine(event.LevelWarning, fmt.Sprintf("%s has been a replica of the master %s for %d s: adopting that master without promoting a replica",
		m.describe(c), c.replicaName(to), (c.now.Mono-m.roleSince)/time.Second))
	c.holdIfPlanned(m, member, true) // no Sentinel has chosen this master
	c.adoptMaster(m, to)
	return true
}

// adoptMaster ends the leader's attempt with a switch to a server that is a master already.
func (c *Core) adoptMaster(m *master, to replication.Addr) {
	c.newConfiguration(m, m.failover.epoch)
	c.runReconfigScript(m, "leader", c.text(m.addr), c.text(to))
	c.event(event.FailoverEnd, &m.instance, "")
	c.recordAndSaySwitch(m, c.text(m.addr), c.text(to))
	c.switchMaster(m, to, "")
}

// hasGuide reports whether this attempt has queried the server that m replicates from.
func (m *master) hasGuide() bool {
	f, g := &m.failover, m.guide
	return f.state == stateSelectSlave && g != nil && g.asked >= f.electedAt && m.reportsToFollow(g.addr)
}

// upstreamInfo returns the INFO of the server that m replicates from, for bestcopy.Group.Upstream. It is nil while the
// query is pending, and empty if the query has failed.
func (c *Core) upstreamInfo(m *master) *replication.Info {
	switch {
	case m.failover.upstreamFailed:
		return &replication.Info{}
	case !m.hasGuide() || !m.guide.over:
		return nil
	}
	g := m.guide
	if g.info.Role == replication.Unknown && g.round+1 < c.names.CountIPs(g.addr.Host) {
		return nil // the server may listen on the name's next IP
	}
	return &g.info
}

// callGuide queries the server that m replicates from, and cancels any earlier query.
//
// Rule: B-113.
func (c *Core) callGuide(m *master, to replication.Addr, round int) {
	if m.guide != nil {
		c.dismissGuide(m.guide)
	}
	m.guide = c.queryAside(m, to, round)
}

// queryAside sends one INFO to a server that is not monitored, with the credentials of m. The IPs of a host name share
// the time limit, so that one election can try them all.
func (c *Core) queryAside(m *master, to replication.Addr, round int) *guide {
	timeout := selectMax / time.Duration(max(1, c.names.CountIPs(to.Host)))
	g := &guide{of: m, addr: to, round: round, id: c.callAside(&m.instance, to, "-cmd", Dial{Timeout: timeout}), asked: c.now.Mono}
	c.guides[g.id] = g
	c.emitNow(&Send{Link: g.id, Tag: makeTag(g.id, 1), Cmds: [][]string{{m.rename("INFO")}}})
	c.touch(g)
	return g
}

// callAside opens and authenticates an extra connection with the credentials of i, and returns its ID. suffix ends its
// client name.
//
// Rule: B-113.
func (c *Core) callAside(i *instance, to replication.Addr, suffix string, d Dial) LinkID {
	d.Link, d.Addr = c.nextLinkID(), to.WithAlias("")
	c.emitNow(d)
	if auth := c.credentials(i); auth != nil {
		c.emitNow(&Send{Link: d.Link, Cmds: [][]string{append([]string{i.of.rename("AUTH")}, auth...)}, Secret: true})
	}
	c.emitNow(&Send{Link: d.Link, Cmds: [][]string{{i.of.rename("CLIENT"), "SETNAME", "sentinel-" + c.myID[:8] + suffix}}})
	return d.Link
}

// guideAnswer stores the INFO reply of an unmonitored server, and closes the connection.
func (c *Core) guideAnswer(in *Answer) {
	g := c.guides[in.Tag.Link()]
	if g == nil {
		return
	}
	if v := in.Value; v.Kind == resp.Bulk || v.Kind == resp.Verbatim {
		var all replication.Info
		all.Read(v.Str)
		g.listsMaster = listsOnline(&all, g.of.addr)
		// The text can have any size, so only copies of the fields in use are kept.
		g.info = replication.Info{
			Role: all.Role, RunID: strings.Clone(all.RunID), ReplID: strings.Clone(all.ReplID), ReplID2: strings.Clone(all.ReplID2),
			MasterHost: strings.Clone(all.MasterHost), MasterPort: all.MasterPort, Loading: all.Loading, Empty: all.Empty,
		}
	}
	// An error ends the query too, because it is not repeated on this connection.
	c.dismissGuide(g)
}

// guideDown ends the query whose connection has closed, if there is one.
func (c *Core) guideDown(id LinkID) {
	if g := c.guides[id]; g != nil {
		c.forgetGuide(g)
	}
}

// dismissGuide closes the connection of g if it is still open. The reply stays available.
func (c *Core) dismissGuide(g *guide) {
	if c.guides[g.id] == g {
		c.emitNow(Hangup{Link: g.id})
		c.forgetGuide(g)
	}
}

// forgetGuide marks g as finished, and wakes the master that waits for it.
func (c *Core) forgetGuide(g *guide) {
	delete(c.guides, g.id)
	g.over = true
	c.drop(g)
	c.touch(&g.of.node)
}
