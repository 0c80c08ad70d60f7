package sentinel

import (
	"slices"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// loading reports whether the master replies, but only with LOADING. That counts as
// up for failure detection. Its last INFO may predate the restart, so a LOADING reply
// to PING counts too.
func (m *master) loading() bool {
	return !m.sdown && (m.info.Loading || m.link.complaints.IsActive(problems.State, "LOADING"))
}

// rejectsWrites reports whether the master replies NOREPLICAS to writes. INFO does not
// give the value of min-replicas-to-write, so only a count of zero proves it.
func (m *master) rejectsWrites() bool {
	in := &m.info
	if m.role != replication.Master || !in.MinReplicas || in.GoodReplicas > 0 {
		return false
	}
	if slices.ContainsFunc(in.Replicas, func(r replication.Reported) bool { return r.Online }) {
		return true // they are connected, and lag too much
	}
	// A new master's INFO predates its replicas, and is not repeated for ten seconds.
	return !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown && r.info.LinkUp && r.infoAt >= m.infoAt })
}

// hasRejectedWrites covers a master that has good replicas, but too few. It may be one INFO period out of date.
func (m *master) hasRejectedWrites() bool {
	return m.info.MinReplicas && m.process.rejections.AreCurrent
}

// impairment says why a master that is up does not serve its clients, or nil if it does.
func (m *master) impairment() refusal.Reason {
	switch {
	case m.loading():
		return refusal.Loading
	case m.rejectsWrites():
		return refusal.NoReplicas
	case m.isLinkedSeed():
		return refusal.SeedIsReplica{Source: replication.Join(m.info.MasterHost, m.info.MasterPort)}
	}
	return nil
}

// tlsFailure is the TLS error that ends the connections to i, or "".
func (i *instance) tlsFailure() string {
	if i.link.complaints.IsActive(problems.Connect, connerr.TLSWord) && i.link.failure.Fault == status.FaultTLS {
		return i.link.failure.Text
	}
	return ""
}

// eachTLSFailure calls found for each server and peer of m that TLS keeps unreachable.
func (m *master) eachTLSFailure(found func(i *instance, cause string)) {
	check := func(i *instance) {
		if cause := i.tlsFailure(); cause != "" {
			found(i, cause)
		}
	}
	check(&m.instance)
	for _, r := range m.replicas {
		check(&r.instance)
	}
	for _, p := range m.peers {
		check(&p.instance)
	}
}

// withTLSCause adds the first TLS failure of a replica or peer to a sentence that would otherwise only say "down".
func (c *Core) withTLSCause(m *master, sentence string) string {
	first := ""
	m.eachTLSFailure(func(i *instance, cause string) {
		if first == "" && i != m.currentInstance() {
			first = "; cannot connect to " + c.replicaName(i.addr) + ": " + cause
		}
	})
	return sentence + first
}

// health gives the problems that PING replies do not show.
func (e explainer) health() (reasons []status.Reason) {
	if why := e.m.impairment(); why != nil && !e.m.sdown {
		reasons = append(reasons, status.Reason{Code: "serving", OK: status.Bad, Text: why.String(), Rule: "O-32", Data: facts("loading", e.m.loading())})
	}
	e.m.eachTLSFailure(func(i *instance, cause string) {
		address := e.c.replicaName(i.addr)
		reasons = append(reasons, status.Reason{Code: "tls", OK: status.Bad, Text: "TLS keeps this Sentinel from using " + address, Data: facts("address", address, "cause", cause)})
	})
	return reasons
}
