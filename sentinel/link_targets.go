package sentinel

import (
	"cmp"
	"strings"
	"time"

	"gosentinel/internal/wire/certname"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/problems"
)

// The caller judges the names in certificates, because only it sees them. This file gives it the evidence, and
// handles its refusals, which arrive as LinkDown. The exported methods may be called between any two steps.

// VerifyHostnames returns the current value of tls-verify-hostnames.
func (c *Core) VerifyHostnames() string { return cmp.Or(c.verifyHostnames, certname.Auto) }

// LinkTarget returns what a connection is meant to reach. It reports false for one that has been closed, and
// for a second connection to a monitored replica.
//
// Rule: B-126.
func (c *Core) LinkTarget(id LinkID) (t certname.Target, ok bool) {
	if cn := c.conns[id]; cn != nil {
		return c.targetOf(cn.link.users[0]), true
	}
	if rc := c.seedConns[id]; rc != nil {
		return c.targetAt(rc.name, rc.seedAddr), true
	}
	// A server of the group replicates from this address, or an authenticated supervisor has registered it.
	if g := c.serverQueries[id]; g != nil {
		return c.targetAt(g.of.configuredName(), g.addr), true
	}
	return t, false
}

// EachTarget visits every monitored address. loggedIn is its command connection if that has accepted the login, or 0.
func (c *Core) EachTarget(visit func(t certname.Target, loggedIn LinkID)) {
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) {
			var loggedIn LinkID
			if cn := &i.link.cmd; cn.hasReplied && cn.authError == "" && i.link.failure.Fault == "" {
				loggedIn = cn.id
			}
			visit(c.targetOf(i), loggedIn)
		})
	}
}

// targetAt uses the address in the form in which it is saved, so that it is the same after a restart.
func (c *Core) targetAt(group string, at replication.Addr) certname.Target {
	address := strings.ToLower(replication.Join(at.Shown(c.announceHostnames), at.Port))
	return certname.Target{Key: certname.Key{Group: group, Address: address}, Hosts: []string{at.Host}, IP: at.IP, Standing: certname.Vouched}
}

// clusterDetection is longer than the default node timeout, after which a cluster suspects a node that is gone.
const clusterDetection = 20 * time.Second

func (c *Core) targetOf(i *instance) certname.Target {
	if i.kind == kindPeer {
		return c.targetAt("", i.addr)
	}
	m := i.of
	t := c.targetAt(m.configuredName(), i.addr)
	if i.kind == kindMaster {
		return t
	}
	t.WasListed = m.info.EntryOf(i.addr) != nil
	switch {
	// A failover that this Sentinel has missed may have promoted it.
	case m.role == replication.Replica && (replication.Reported{Host: m.info.MasterHost, Port: m.info.MasterPort}).Is(i.addr):
	case m.sdown || m.infoError || m.role == replication.Replica || c.unresponsiveFor(m.link) > 0:
		t.Standing = certname.MasterAway
	case m.infoAt == never:
		t.Standing = certname.MasterPending
	case t.WasListed:
		t.Standing, t.AliveAt = certname.Listed, m.infoSentAt-time.Second // INFO counts whole seconds
		for listed, seconds := range replication.SecondsSinceAck(m.infoText) {
			if listed.Is(i.addr) {
				t.AliveAt -= time.Duration(seconds) * time.Second
				break
			}
		}
	// A node can announce another address to the cluster than its master sees.
	case i.isHealthyInCluster():
		t.Standing, t.AliveAt = certname.Listed, c.now.Mono-clusterDetection
	default:
		t.Standing = certname.Unlisted
	}
	return t
}

func (i *instance) isHealthyInCluster() bool {
	if i.of.shard == nil || i.of.shard.of.View == nil {
		return false
	}
	n := i.of.shard.of.View.At(i.addr.WithAlias(""))
	return n != nil && !n.Failed && !n.Suspected && !n.Doubted && !n.Lost
}

// reportIdentityMismatch handles a connection that the caller has refused because of the names in its certificate.
// It reports false for any other end.
//
// Rule: B-125, B-126.
func (c *Core) reportIdentityMismatch(cn *conn, end connerr.End) bool {
	why, isMismatch := strings.CutPrefix(end.Reason.Text, certname.MismatchPrefix)
	if !isMismatch {
		return false
	}
	l := cn.link
	i := l.users[0]
	if i.kind == kindReplica && !cn.pubsub {
		c.requestInfoNow(&i.of.instance) // the master may list it by the next attempt
	}
	if l.openProblems.Begin(c.now.Mono, problems.Connect, connerr.TLSWord) {
		c.event(event.TLSIdentityMismatch, i, " #"+problems.PrintableReason(why)+
			". If this is the right server, "+certname.Remedy+".")
	}
	return true
}
