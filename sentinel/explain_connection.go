package sentinel

import (
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// connectionError returns the last connection error of i, or nil if there is none or it may be transient. An error is
// reported only if i has never replied, is SDOWN, or keeps failing, so that an ordinary reconnection raises no alarm.
func (c *Core) connectionError(i *instance) *status.ConnectionError {
	l := i.link
	f := l.failure
	if i.addr.IP == "" && i.boundName != nil && i.boundName.Failed {
		f = connerr.Unresolved(c.now.Mono)
	}
	confirmed := l.pings.NeverReplied() || i.sdown || f.Persists()
	if f.Fault == "" || !confirmed {
		return nil
	}
	role := "replica"
	switch {
	case i.kind == kindPeer:
		role = "sentinel"
	case i == i.of.announcedInstance():
		role = "master"
	}
	return &status.ConnectionError{
		Address: c.replicaName(i.addr), Role: role, Fault: f.Fault, Text: f.Text, Advice: connerr.Advice(f.Fault, i.kind == kindPeer),
		ForMS: ms(c.now.Mono - f.Since), NeverReplied: l.pings.NeverReplied(),
	}
}

// connectionErrors returns the connection errors of the master, the replicas and the peers, in that order.
func (c *Core) connectionErrors(m *master) (all []status.ConnectionError) {
	m.eachInstance(func(i *instance) {
		e := c.connectionError(i)
		if e != nil {
			all = append(all, *e)
		}
	})
	return all
}

// unreachableReason returns the reason why this Sentinel has no working connection to the master, or nil. It keeps a master
// that is not SDOWN yet from being reported as ready, and its replicas from being blamed for their broken links.
func (c *Core) unreachableReason(m *master) refusal.Reason {
	i := m.announcedInstance()
	e := c.connectionError(i)
	switch {
	case e != nil:
		return refusal.Quoted(e.Summary())
	case i.link.pings.NeverReplied():
		return refusal.NeverReplied{Master: c.replicaName(i.addr)}
	}
	return nil
}

// rootCause returns the master's connection error if the master has never replied or the error suggests a
// misconfiguration, and otherwise nil. In an ordinary outage the state of the failover matters more.
func (c *Core) rootCause(m *master) refusal.Reason {
	i := m.announcedInstance()
	e := c.connectionError(i)
	if i.link.pings.NeverReplied() || e != nil && e.SuggestsMisconfiguration() {
		return c.unreachableReason(m)
	}
	return nil
}

// replicationLinks returns a reason for each replica that responds but does not replicate from a working master. While
// the master is down, loading, unreachable or failing over, there is none, because the fault is not the replica's.
func (e explainer) replicationLinks() (reasons []status.Reason) {
	for _, r := range e.m.replicas {
		if e.c.hasBrokenLink(r) {
			reasons = append(reasons, diagnose.ExplainBrokenLink(r.name))
		}
	}
	return reasons
}
