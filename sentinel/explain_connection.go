package sentinel

import (
	"strings"
)

// ConnectionError says why this Sentinel cannot use a server or a peer.
//
// Rule: O-31a.
type ConnectionError struct {
	Address string          `json:"address"`
	Role    string          `json:"role"` // master, replica or sentinel
	Fault   ConnectionFault `json:"fault"`
	Text    string          `json:"error"` // the last error, without passwords
	Advice  string          `json:"advice"`
	// ForMS is the time since the first error after the last valid reply. It is 0 for FaultDNS.
	ForMS        int64 `json:"for_ms,omitempty"`
	NeverReplied bool  `json:"never_replied,omitempty"` // since this Sentinel began to monitor it
}

// Summary describes the error in a clause that names the server or peer.
func (e *ConnectionError) Summary() string {
	subject := e.Role + " " + e.Address
	if e.Role == "sentinel" {
		subject = "Sentinel " + e.Address
	}
	switch e.Fault {
	case FaultAuth:
		return "cannot authenticate to " + subject + ": " + e.Text
	case FaultProtected, FaultReply:
		return subject + " replies with an error: " + e.Text
	}
	return "cannot connect to " + subject + ": " + e.Text
}

// suggestsMisconfiguration reports whether the error differs from that of an ordinary crash or
// network partition.
func (e *ConnectionError) suggestsMisconfiguration() bool {
	return e.NeverReplied || e.Fault == FaultAuth || e.Fault == FaultProtected || e.Fault == FaultTLS
}

// connectionError returns the last error of i, or nil if there is none or it may be transient.
func (c *Core) connectionError(i *instance) *ConnectionError {
	l := i.link
	f := l.failure
	if i.addr.IP == "" && i.boundName != nil && i.boundName.failed {
		f = linkFailure{fault: FaultDNS, text: "its host name does not resolve", first: c.now.Mono, last: c.now.Mono}
	}
	confirmed := l.neverReplied() || i.sdown || f.persists()
	if f.fault == "" || !confirmed {
		return nil
	}
	role := "replica"
	switch {
	case i.kind == kindPeer:
		role = "sentinel"
	case i == i.of.currentInstance():
		role = "master"
	}
	return &ConnectionError{
		Address: c.replicaName(i.addr), Role: role, Fault: f.fault, Text: f.text, Advice: adviceFor(f.fault, i.kind == kindPeer),
		ForMS: ms(c.now.Mono - f.first), NeverReplied: l.neverReplied(),
	}
}

func adviceFor(fault ConnectionFault, isPeer bool) string {
	switch fault {
	case FaultDNS:
		return "check the host name and the DNS resolver of the Sentinel's host"
	case FaultRefused:
		return "check that it is running, that the port is correct, and that its bind setting includes this address"
	case FaultNetwork:
		return "check the address, the route to its host and the firewall"
	case FaultLocal:
		return "check the Sentinel's file descriptor limit, memory and bind-source-addr"
	case FaultTLS:
		return "compare the Sentinel's tls-replication setting and CA certificates with that port"
	case FaultClosed:
		return "check that the port belongs to this server, and read its log"
	case FaultProtected:
		return "give it a password, because protected mode accepts only loopback clients without one"
	case FaultAuth:
		if isPeer {
			return "set sentinel-user and sentinel-pass to a login that it accepts"
		}
		return "set auth-user and auth-pass to a login that it accepts"
	}
	return "correct the cause of that error on the server"
}

// connectionErrors lists those of the master, the replicas and the peers, in that order.
func (c *Core) connectionErrors(m *master) (all []ConnectionError) {
	m.eachInstance(func(i *instance) {
		e := c.connectionError(i)
		if e != nil {
			all = append(all, *e)
		}
	})
	return all
}

// unreachable says why this Sentinel has no working connection to the master, or returns "".
func (c *Core) unreachable(m *master) string {
	i := m.currentInstance()
	e := c.connectionError(i)
	switch {
	case e != nil:
		return e.Summary()
	case i.link.neverReplied():
		return "master " + c.replicaName(i.addr) + " has not replied since monitoring began"
	}
	return ""
}

// withRootCause starts a sentence with the master's connection error if that explains the rest.
// In an ordinary outage the state of the failover matters more, so the sentence stays as it is.
func (c *Core) withRootCause(m *master, sentence string) string {
	i := m.currentInstance()
	e := c.connectionError(i)
	isRootCause := i.link.neverReplied() || e != nil && e.suggestsMisconfiguration()
	if !isRootCause {
		return sentence
	}
	cause := c.unreachable(m)
	if strings.HasPrefix(sentence, cause) {
		return sentence
	}
	return cause + "; " + sentence
}

// undiscovered lists what a Sentinel lacks if it has never reached the master.
func undiscovered(neverReplied bool, replicas, peers int) (effects []string) {
	if !neverReplied || replicas > 0 {
		return nil
	}
	effects = append(effects, "no replica is known, because the master lists them")
	if peers == 0 {
		effects = append(effects, "no other Sentinel is known, because Sentinels discover each other through the servers")
	}
	return effects
}

// connections gives a reason for each connection error, with its consequences and its fix.
func (e explainer) connections(all []ConnectionError) (reasons []Reason) {
	for k := range all {
		x := &all[k]
		r := Reason{Code: "connection", OK: Bad, Text: x.Summary(), Rule: "O-31a", Data: facts("address", x.Address, "fault", string(x.Fault))}
		if x.Role == "master" {
			for _, effect := range undiscovered(e.m.link.neverReplied(), len(e.m.replicas), len(e.m.peers)) {
				r.Sub = append(r.Sub, Reason{Code: "consequence", OK: Bad, Text: "as a result, " + effect})
			}
		}
		r.Sub = append(r.Sub, Reason{Code: "advice", OK: Neutral, Text: x.Advice})
		reasons = append(reasons, r)
	}
	return reasons
}

// replicationLinks gives a reason for each replica that responds but does not replicate from a working master.
func (e explainer) replicationLinks() (reasons []Reason) {
	for _, r := range e.m.replicas {
		if !e.c.hasBrokenLink(r) {
			continue
		}
		text := "replica " + r.name + " is not replicating: its link to the master was down in its last INFO reply"
		reasons = append(reasons, Reason{Code: "replica_link", OK: Bad, Text: text, Rule: "O-31a", Data: facts("address", r.name)})
	}
	return reasons
}
