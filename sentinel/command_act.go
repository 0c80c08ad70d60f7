package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/names"
)

const (
	// monitorLookupTimeout is how long SENTINEL MONITOR waits for a DNS lookup before it fails.
	monitorLookupTimeout = 2 * time.Second
	// maxPendingMonitors limits the memory that waiting commands can use.
	maxPendingMonitors = 128
)

// pendingMonitor is a SENTINEL MONITOR that waits for a DNS lookup, because the core must never block. It is a node of
// the deadline queue, so that it can time out.
//
// Rule: R-10.
type pendingMonitor struct {
	scheduleEntry
	id     ReqID
	name   string
	host   string
	port   int
	quorum int
	until  time.Duration
}

// act fails the command once its lookup has timed out. An empty address signals that to finishMonitor.
func (p *pendingMonitor) act(c *Core) {
	if c.now.Mono >= p.until {
		c.finishMonitor(p, replication.Addr{})
	}
}

func (p *pendingMonitor) due(*Core) time.Duration { return p.until }

// monitorCommand handles SENTINEL MONITOR. It adds a master with a known IP immediately, and otherwise postpones the reply
// until the host name has resolved.
//
// Rule: K-2.8, R-3, R-10.
func (c *Core) monitorCommand(in Request) {
	name, host := string(in.Args[2]), string(in.Args[3])
	port, quorum, rejected := cmdargs.ParseMonitor(in.Args[4], in.Args[5])
	if rejected != nil {
		c.replyError(in.ID, rejected.String())
		return
	}
	addr, isHostValid := c.monitorAddress(host)
	if rejected := cmdargs.CheckMonitor(name, isHostValid, port); rejected != nil {
		c.replyError(in.ID, rejected.String())
		return
	}
	p := &pendingMonitor{
		id: in.ID, name: name, host: host, port: int(port), quorum: quorum,
		until: c.now.Mono + monitorLookupTimeout,
	}
	if addr.IP != "" {
		c.finishMonitor(p, addr)
		return
	}
	c.resolve(host, c.names.Find(host))
	c.monitors = append(c.monitors, p)
	c.touch(p)
}

// monitorAddress returns the address of host without a port, and with an empty IP if a lookup is needed. It reports
// false if host is invalid, or if there is no room for another name or another waiting command.
func (c *Core) monitorAddress(host string) (replication.Addr, bool) {
	addr, ok := c.addressOrLookup(host, 0)
	if !ok || addr.IP != "" {
		return addr, ok
	}
	known := c.names.Find(host) != nil
	return addr, known && len(c.monitors) < maxPendingMonitors
}

// resumePendingMonitors finishes each SENTINEL MONITOR that has waited for this lookup.
//
// Rule: R-10.
func (c *Core) resumePendingMonitors(in Resolved) {
	for _, p := range slices.Clone(c.monitors) {
		if !equalFold(p.host, in.Host) {
			continue
		}
		var addr replication.Addr
		if len(in.IPs) > 0 {
			addr.IP = in.IPs[0]
		}
		c.finishMonitor(p, addr)
	}
}

// finishMonitor adds the master and replies. An empty addr.IP means that the lookup has failed or timed out. The name
// is checked for duplicates only now, because another command may have taken it during the lookup.
//
// Rule: K-2.8, B-105.
func (c *Core) finishMonitor(p *pendingMonitor, addr replication.Addr) {
	c.monitors = slices.DeleteFunc(c.monitors, func(o *pendingMonitor) bool { return o == p })
	c.unschedule(p)
	isNameForbidden := !c.resolveHostnames && !names.IsIP(p.host) // the setting can change during the lookup
	switch {
	case addr.IP == "" || isNameForbidden:
		c.replyError(p.id, cmdargs.InvalidAddress)
		return
	case c.nameTaken(p.name):
		c.replyError(p.id, cmdargs.DuplicateName)
		return
	}
	if addr.Host == "" {
		addr.Host = p.host
	}
	addr.Port = p.port
	options := conf.DefaultOptions(p.quorum)
	options.DownAfter, options.FailoverTimeout = c.params.DefaultDownAfter, c.params.DefaultFailoverTimeout
	m := c.addMaster(p.name, addr, options, nil)
	// Mark the change first, so that the view, the reply and the event all wait for its write.
	c.markMasterChanged(m)
	c.publishView(m)
	c.replyOnceSaved(p.id)
	// The +monitor event follows the reply, as in Redis Sentinel (K-2.0).
	c.announceMonitor(m)
}

// removeCommand handles SENTINEL REMOVE, which stops monitoring a master or a whole cluster.
//
// Rule: K-2.9, B-105.
func (c *Core) removeCommand(in Request) {
	m, rc := c.optionsOrRefuse(in)
	if m == nil {
		return
	}
	if rc != nil {
		c.markChanged()
		c.removeCluster(rc)
		c.replyOnceSaved(in.ID)
		return
	}
	c.removeMaster(m)
	c.replyOnceSaved(in.ID)
}

// resetCommand handles SENTINEL RESET. Each master whose name matches the pattern drops its replicas, peers and failover,
// so that stale entries disappear and the others are discovered again. The reply is the number of such masters.
//
// Rule: K-2.4.
func (c *Core) resetCommand(in Request) {
	n := int64(0)
	for _, m := range c.masters {
		if command.Glob(string(in.Args[2]), m.name, false) {
			c.resetMaster(m)
			n++
		}
	}
	c.reply(in.ID, resp.Int(n))
}

// flushConfigCommand handles SENTINEL FLUSHCONFIG, which rewrites the configuration file even if nothing has changed.
func (c *Core) flushConfigCommand(in Request) {
	c.markChanged()
	c.replyOnceSaved(in.ID)
}

// isMasterDownCommand handles SENTINEL IS-MASTER-DOWN-BY-ADDR, with which a peer requests this Sentinel's opinion of a master
// and, if it sends a run ID instead of "*", its vote. For an unknown address, the reply is "not down, no vote".
//
// Rule: K-2.3, K-10.
func (c *Core) isMasterDownCommand(in Request) {
	args, ok := cmdargs.ParseIsMasterDown(in.Args[3:])
	if !ok {
		c.replyError(in.ID, textNotNumber)
		return
	}
	m := c.findMasterByAddr(string(in.Args[2]), args.Port)
	if m == nil {
		c.reply(in.ID, resp.List(resp.Int(0), resp.Str("*"), resp.Int(0)))
		return
	}
	c.handleIsMasterDown(m, in, args.Epoch, args.Candidate)
}

// findMasterByAddr returns the master at an address, or nil. It uses only cached IPs, because a vote must not wait for DNS.
//
// Rule: K-2.3, R-10.
func (c *Core) findMasterByAddr(host string, port int64) *master {
	if port < 0 || port > 65535 {
		return nil
	}
	a := replication.Addr{Host: host, Port: int(port)}
	if ip, ok := conf.CanonicalIP(host); ok {
		a.IP = ip
	} else if c.resolveHostnames {
		a = c.names.Complete(a)
	}
	return c.byAddr.Find(a)
}

// simulateFailureCommand handles SENTINEL SIMULATE-FAILURE, which sets the points of a failover at which this Sentinel
// crashes, for testing. As in Redis Sentinel, every call first clears the previous points, even with "help".
//
// Rule: K-2.15, B-750.
func (c *Core) simulateFailureCommand(in Request) {
	c.simulate = 0
	for _, mode := range in.Args[2:] {
		switch strings.ToLower(string(mode)) {
		case "crash-after-election":
			c.simulate |= afterElection
			c.logLine(event.LevelWarning, "Failure simulation: this Sentinel will crash after being successfully elected as failover leader")
		case "crash-after-promotion":
			c.simulate |= afterPromotion
			c.logLine(event.LevelWarning, "Failure simulation: this Sentinel will crash after promoting the selected replica to master")
		case "help":
			c.reply(in.ID, resp.List(resp.Str("crash-after-election"), resp.Str("crash-after-promotion")))
			return
		default:
			c.replyError(in.ID, "ERR Unknown failure simulation specified")
			return
		}
	}
	c.reply(in.ID, resp.OK)
}
