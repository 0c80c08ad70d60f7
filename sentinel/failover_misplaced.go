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

// serverProbe is a connection for one INFO request to a server that is not monitored, such as the one that the configured
// master replicates from. It is not an instance, because the server may belong to another group: nothing is published
// there, and its role is never changed. It is a node, so that it can time out.
type serverProbe struct {
	scheduleEntry
	of     *master
	addr   replication.Addr
	id     LinkID
	sentAt time.Duration
	round  int  // how many other IPs of the same name this attempt has tried before
	isDone bool // the reply has arrived, or the query has failed or timed out
	info   replication.Info

	listsMaster bool // its INFO lists the configured master as an online replica
}

func (g *serverProbe) act(c *Core) {
	if g.due(c) <= c.now.Mono {
		c.closeServerProbe(g)
	}
}

func (g *serverProbe) due(*Core) time.Duration {
	if g.isDone {
		return farAway
	}
	return g.sentAt + selectionTimeout
}

// adoptUpstream moves the configuration to the master that m replicates from, once that server has reported its role
// since the election. It returns true while it waits too, and false only if the server cannot be queried.
//
// Rule: D-12, E-81.
// Departs: ADR 0002.
func (c *Core) adoptUpstream(m *master, d *decision) bool {
	f := &m.failover
	to, valid := c.addressOrLookup(m.info.MasterHost, m.info.MasterPort)
	member := d.replica()
	switch {
	case member != nil && member.infoAt <= f.electedAt:
		return true
	case member != nil:
		to = member.addr
	case c.upstreamInfo(m) != nil:
		to = m.upstreamProbe.addr
	case !valid || c.now.Mono >= c.selectEnd(m):
		f.upstreamFailed = true
		return false
	case to.IP == "", c.mayBeUnresolvedService(m, to): // its name is being resolved
		return true
	case !m.hasUpstreamProbe():
		c.probeUpstream(m, c.names.Rotate(to, 0), 0)
		return true
	case m.upstreamProbe.isDone: // the server may listen on the name's next IP
		round := m.upstreamProbe.round + 1
		c.probeUpstream(m, c.names.Rotate(to, round), round)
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
	c.setConfigEpoch(m, m.failover.epoch)
	c.runReconfigScript(m, "leader", c.announcedEndpoint(m.addr), c.announcedEndpoint(to))
	c.event(event.FailoverEnd, &m.instance, "")
	c.recordAndPublishSwitch(m, c.announcedEndpoint(m.addr), c.announcedEndpoint(to))
	c.switchMaster(m, to, "")
}

// hasUpstreamProbe reports whether this attempt has queried the server that m replicates from.
func (m *master) hasUpstreamProbe() bool {
	f, g := &m.failover, m.upstreamProbe
	return f.state == stateSelectSlave && g != nil && g.sentAt >= f.electedAt && m.reportsToFollow(g.addr)
}

// upstreamInfo returns the INFO of the server that m replicates from, for bestcopy.Group.Upstream. It is nil while the
// query is pending, and empty if the query has failed.
func (c *Core) upstreamInfo(m *master) *replication.Info {
	switch {
	case m.failover.upstreamFailed:
		return &replication.Info{}
	case !m.hasUpstreamProbe() || !m.upstreamProbe.isDone:
		return nil
	}
	g := m.upstreamProbe
	if g.info.Role == replication.Unknown && g.round+1 < c.names.CountIPs(g.addr.Host) {
		return nil // the server may listen on the name's next IP
	}
	return &g.info
}

// probeUpstream queries the server that m replicates from, and cancels any earlier query.
//
// Rule: B-113.
func (c *Core) probeUpstream(m *master, to replication.Addr, round int) {
	if m.upstreamProbe != nil {
		c.closeServerProbe(m.upstreamProbe)
	}
	m.upstreamProbe = c.probeUnmonitored(m, to, round)
}

// probeUnmonitored sends one INFO to a server that is not monitored, with the credentials of m. It checks the server that
// m replicates from, or one that a supervisor registers, because either may belong to another group.
//
// The dial timeout is divided among the IPs of a host name, so that an unreachable IP leaves the election time for the
// next. The wait for the reply is not: an IP that accepts the connection and never replies uses all of selectionTimeout.
func (c *Core) probeUnmonitored(m *master, to replication.Addr, round int) *serverProbe {
	timeout := selectionTimeout / time.Duration(max(1, c.names.CountIPs(to.Host)))
	g := &serverProbe{of: m, addr: to, round: round, id: c.dialExtraConnection(&m.instance, to, "-cmd", Dial{Timeout: timeout}), sentAt: c.now.Mono}
	c.serverQueries[g.id] = g
	c.emitNow(&Send{Link: g.id, Tag: makeTag(g.id, 1), Cmds: [][]string{{m.commandName("INFO")}}})
	c.touch(g)
	return g
}

// dialExtraConnection opens and authenticates an extra connection with the credentials of i, and returns its ID. suffix ends its
// client name.
//
// Rule: B-113.
func (c *Core) dialExtraConnection(i *instance, to replication.Addr, suffix string, d Dial) LinkID {
	d.Link, d.Addr = c.nextLinkID(), to.WithAlias("")
	c.emitNow(d)
	if auth := c.credentials(i); auth != nil {
		c.emitNow(&Send{Link: d.Link, Cmds: [][]string{append([]string{i.of.commandName("AUTH")}, auth...)}, Secret: true})
	}
	c.emitNow(&Send{Link: d.Link, Cmds: [][]string{{i.of.commandName("CLIENT"), "SETNAME", "sentinel-" + c.myID[:8] + suffix}}})
	return d.Link
}

// handleServerProbeReply stores the INFO reply of an unmonitored server, and closes the connection.
func (c *Core) handleServerProbeReply(in *Answer) {
	g := c.serverQueries[in.Tag.Link()]
	if g == nil {
		return
	}
	if v := in.Value; v.Kind == resp.Bulk || v.Kind == resp.Verbatim {
		var all replication.Info
		all.Read(v.Str)
		g.listsMaster = all.ListsOnline(g.of.addr)
		// The text can have any size, so only copies of the fields in use are kept.
		g.info = replication.Info{
			Role: all.Role, RunID: strings.Clone(all.RunID), ReplID: strings.Clone(all.ReplID), ReplID2: strings.Clone(all.ReplID2),
			MasterHost: strings.Clone(all.MasterHost), MasterPort: all.MasterPort, Loading: all.Loading, Empty: all.Empty,
		}
	}
	// An error ends the query too, because it is not repeated on this connection.
	c.closeServerProbe(g)
}

// handleServerProbeClosed ends the query whose connection has closed, if there is one.
func (c *Core) handleServerProbeClosed(id LinkID) {
	if g := c.serverQueries[id]; g != nil {
		c.finishServerProbe(g)
	}
}

// closeServerProbe closes the connection of g if it is still open. The reply stays available.
func (c *Core) closeServerProbe(g *serverProbe) {
	if c.serverQueries[g.id] == g {
		c.emitNow(Hangup{Link: g.id})
		c.finishServerProbe(g)
	}
}

// finishServerProbe marks g as finished, and wakes the master that waits for it.
func (c *Core) finishServerProbe(g *serverProbe) {
	delete(c.serverQueries, g.id)
	g.isDone = true
	c.unschedule(g)
	c.touch(&g.of.node)
}
