package sentinel

import (
	"strings"

	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// connectionError returns the last error of i, or nil if there is none or it may be transient.
func (c *Core) connectionError(i *instance) *status.ConnectionError {
	l := i.link
	f := l.failure
	if i.addr.IP == "" && i.boundName != nil && i.boundName.Failed {
		f = connerr.Unresolved(c.now.Mono)
	}
	confirmed := l.neverReplied() || i.sdown || f.Persists()
	if f.Fault == "" || !confirmed {
		return nil
	}
	role := "replica"
	switch {
	case i.kind == kindPeer:
		role = "sentinel"
	case i == i.of.currentInstance():
		role = "master"
	}
	return &status.ConnectionError{
		Address: c.replicaName(i.addr), Role: role, Fault: f.Fault, Text: f.Text, Advice: connerr.Advice(f.Fault, i.kind == kindPeer),
		ForMS: ms(c.now.Mono - f.Since), NeverReplied: l.neverReplied(),
	}
}

// connectionErrors lists those of the master, the replicas and the peers, in that order.
func (c *Core) connectionErrors(m *master) (all []status.ConnectionError) {
	m.eachInstance(func(i *instance) {
		e := c.connectionError(i)
		if e != nil {
			all = append(all, *e)
		}
	})
	return all
}

// unreachable says why this Sentinel has no working connection to the master, or returns nil.
func (c *Core) unreachable(m *master) refusal.Reason {
	i := m.currentInstance()
	e := c.connectionError(i)
	switch {
	case e != nil:
		return refusal.Quote(e.Summary())
	case i.link.neverReplied():
		return refusal.NeverReplied{Master: c.replicaName(i.addr)}
	}
	return nil
}

// withRootCause starts a sentence with the master's connection error if that explains the rest.
// In an ordinary outage the state of the failover matters more, so the sentence stays as it is.
func (c *Core) withRootCause(m *master, sentence string) string {
	i := m.currentInstance()
	e := c.connectionError(i)
	isRootCause := i.link.neverReplied() || e != nil && e.SuggestsMisconfiguration()
	if !isRootCause {
		return sentence
	}
	cause := refusal.Text(c.unreachable(m))
	if strings.HasPrefix(sentence, cause) {
		return sentence
	}
	return cause + "; " + sentence
}

// connections gives a reason for each connection error, with its consequences and its fix.
func (e explainer) connections(all []status.ConnectionError) (reasons []status.Reason) {
	for k := range all {
		x := &all[k]
		r := status.Reason{Code: "connection", OK: status.Bad, Text: x.Summary(), Rule: "O-31a", Data: facts("address", x.Address, "fault", string(x.Fault))}
		if x.Role == "master" {
			for _, effect := range status.Undiscovered(e.m.link.neverReplied(), len(e.m.replicas), len(e.m.peers)) {
				r.Sub = append(r.Sub, status.Reason{Code: "consequence", OK: status.Bad, Text: "as a result, " + effect})
			}
		}
		r.Sub = append(r.Sub, status.Reason{Code: "advice", OK: status.Neutral, Text: x.Advice})
		reasons = append(reasons, r)
	}
	return reasons
}

// replicationLinks gives a reason for each replica that responds but does not replicate from a working master.
func (e explainer) replicationLinks() (reasons []status.Reason) {
	for _, r := range e.m.replicas {
		if !e.c.hasBrokenLink(r) {
			continue
		}
		text := "replica " + r.name + " is not replicating: its link to the master was down in its last INFO reply"
		reasons = append(reasons, status.Reason{Code: "replica_link", OK: status.Bad, Text: text, Rule: "O-31a", Data: facts("address", r.name)})
	}
	return reasons
}
