package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// serverCauses are in order of depth: on one server, each can cause the later ones and the serverSymptoms.
var serverCauses = []string{membership.DiskFull, membership.StartFailed, membership.RewriteNeeded, "persistence", Importing, "master-loading", "sync-loop"}

// absenceFindings say only that a process cannot be used.
var absenceFindings = []string{"replica-down", "peer-down", "stale-replica", "stale-peer", "never-reached", "tls-mismatch"}

var serverSymptoms = slices.Concat(serverCauses, absenceFindings, []string{"replica-link-down", "stalled-disk"})

// groupSymptoms follow from a fault of a server or a Sentinel, if there is one.
var groupSymptoms = []string{
	"no-majority", "no-candidate", "few-good-replicas", "held", "cluster-down", "cluster-stuck",
	"sync-blocked", "sync-activating", "sync-at-risk", "sync-no-spare", "sync-member-missing",
}

func (d *diagnoser) addEach(code string) {
	for _, f := range d.take(func(f Finding) bool { return f.Code == code }) {
		d.problems = append(d.problems, d.problemOf(f))
	}
}

func (d *diagnoser) addServerCauses() {
	for _, code := range serverCauses {
		for _, f := range d.take(func(f Finding) bool { return f.Code == code }) {
			p, address := d.problemOf(f), d.server(f)
			if address != "" {
				p.cover(d.take(func(s Finding) bool { return d.server(s) == address && slices.Contains(serverSymptoms, s.Code) })...)
				d.Failures = slices.DeleteFunc(d.Failures, func(x Failure) bool { return x.Address == address })
			}
			d.problems = append(d.problems, p)
		}
	}
}

// takeAbsence removes the findings that say only that the process at an address cannot be used.
func (d *diagnoser) takeAbsence(address string) []Finding {
	return d.take(func(f Finding) bool {
		return cmp.Or(f.Address, d.Master) == address && slices.Contains(absenceFindings, f.Code)
	})
}

// addMisconfigured reports the processes that starting would not repair.
func (d *diagnoser) addMisconfigured() {
	var dead []Failure
	for _, x := range d.Failures {
		// Without any contact, a wrong address is as likely as a stopped server.
		isUnknown := x.Address == d.Master && d.Undiscovered != nil
		if (x.Kind == Refused || x.Kind == NoRoute) && !isUnknown {
			dead = append(dead, x)
			continue
		}
		p := Problem{Code: Connection, Host: hostOf(x.Address), Addresses: []string{x.Address}, Cause: x.Summary, Step: "To repair it, " + x.Advice}
		p.cover(d.takeAbsence(x.Address)...)
		if p.Codes != nil {
			p.Code = p.Codes[0]
		}
		if isUnknown {
			for _, effect := range d.Undiscovered {
				p.Consequences = append(p.Consequences, Consequence{Text: effect})
			}
		}
		d.problems = append(d.problems, p)
	}
	d.Failures = dead
}

// isExplained reports whether a problem already is about the process at an address.
func (d *diagnoser) isExplained(address string) bool {
	return slices.ContainsFunc(d.problems, func(p Problem) bool { return p.Code != "lost-writes" && slices.Contains(p.Addresses, address) })
}

// deadHost lists the processes of one host that are down.
type deadHost struct {
	membership.Absence
	hasMaster bool
}

func (d *diagnoser) addDeadHosts() {
	var hosts []*deadHost
	host := func(address string) *deadHost {
		k := slices.IndexFunc(hosts, func(h *deadHost) bool { return h.Host == hostOf(address) })
		if k >= 0 {
			return hosts[k]
		}
		// The members of a shard are removed under the name of their cluster.
		group, _, _ := strings.Cut(d.Name, "/")
		hosts = append(hosts, &deadHost{Absence: membership.Absence{Group: group, Host: hostOf(address), Supervised: d.Supervised}})
		return hosts[len(hosts)-1]
	}
	if d.DownCause != "" && !d.MasterResponds && !d.PeerReachesMaster && !d.isExplained(d.Master) {
		host(d.Master).hasMaster = true
	}
	for _, f := range d.Findings {
		switch {
		case f.Address == "", strings.HasSuffix(f.Address, ":0"): // another Sentinel has taken its address, so its host runs
		case f.Code == "replica-down":
			host(f.Address).Replicas = append(host(f.Address).Replicas, f.Address)
		case f.Code == "peer-down":
			host(f.Address).Sentinels = append(host(f.Address).Sentinels, f.Address)
		}
	}
	for _, h := range hosts {
		d.problems = append(d.problems, d.deadHostProblem(h))
	}
}

func (d *diagnoser) deadHostProblem(h *deadHost) Problem {
	p := Problem{Code: "replica-down", Host: h.Host}
	var processes []string
	add := func(role string, addresses ...string) {
		for _, address := range addresses {
			processes, p.Addresses = append(processes, role+" "+address), append(p.Addresses, address)
			p.cover(d.takeAbsence(address)...)
		}
	}
	if h.hasMaster {
		p.Code, p.Codes = MasterDown, []string{MasterDown}
		add("master", d.Master)
	}
	add("replica", h.Replicas...)
	add("Sentinel", h.Sentinels...)
	// Prometheus sees a dead Sentinel itself. Under this code, its rules raise one alert for the host.
	if h.Sentinels != nil {
		last := len(p.Addresses) - 1
		p.Code, p.Addresses = "peer-down", append([]string{p.Addresses[last]}, p.Addresses[:last]...)
	}
	p.Cause = strings.Join(processes, " and ") + plural.Form(len(processes), " is down", " are down")
	isOnHost := func(x Failure) bool { return slices.Contains(p.Addresses, x.Address) }
	if k := slices.IndexFunc(d.Failures, isOnHost); k >= 0 {
		p.Cause += ": " + d.Failures[k].Error
		h.HasNoRoute = d.Failures[k].Kind == NoRoute
	}
	d.Failures = slices.DeleteFunc(d.Failures, isOnHost)
	p.Step = d.stepForDeadHost(h, len(processes))
	hasLostWrites := func(loss Problem) bool {
		return loss.Code == "lost-writes" && slices.ContainsFunc(h.Replicas, func(address string) bool { return mentions(loss.Step, address) })
	}
	if slices.ContainsFunc(d.problems, hasLostWrites) {
		p.Step = "First copy the server's data files, which may have the lost writes. " + p.Step
	}
	return p
}

func (d *diagnoser) stepForDeadHost(h *deadHost, processes int) string {
	// A removal needs a master and a majority. Until then, the missing host may also have the only copy of a write.
	if d.outage == "" && !d.InMinority && !h.hasMaster {
		return h.NextStep()
	}
	step := h.StartStep(processes)
	if h.hasMaster {
		step += d.alternativeToMaster()
	}
	return step
}

// alternativeToMaster is a further sentence if the operator can replace a master that is down, or "".
func (d *diagnoser) alternativeToMaster() string {
	cluster, _, _ := strings.Cut(d.Name, "/")
	switch {
	case d.InMaintenance:
		return ". To allow a failover instead, run `gosentinel maintenance off " + syntax.ShellWord(cluster) + "`"
	case d.NeedsForce && !slices.ContainsFunc(d.problems, func(p Problem) bool { return p.Explains(membership.StartFailed) }):
		// A server that cannot start may have the writes that a forced failover would lose.
		return ". If the missing servers cannot return, run `gosentinel failover " + syntax.ShellWord(d.Name) + " --force`, which shows what it would lose before you confirm"
	}
	return ""
}

// addRemaining attaches each symptom of the group to its cause, and reports whatever has none.
func (d *diagnoser) addRemaining() {
	for _, x := range d.Failures {
		d.problems = append(d.problems, Problem{Code: Connection, Host: hostOf(x.Address), Addresses: []string{x.Address}, Cause: x.Summary, Step: "To repair it, " + x.Advice})
	}
	symptoms := d.take(func(f Finding) bool {
		return slices.Contains(groupSymptoms, f.Code) || (f.Code == ProxyError && d.outage != "")
	})
	for _, f := range d.Findings {
		d.problems = append(d.problems, d.problemOf(f))
	}
	for _, f := range symptoms {
		p := d.causeOf(f)
		if p == nil {
			d.problems = append(d.problems, d.problemOf(f))
			continue
		}
		effect, _, _ := strings.Cut(f.Text, ". ")
		p.Consequences = append(p.Consequences, Consequence{f.Code, effect})
	}
	for k := range d.problems {
		p := &d.problems[k]
		if p.Consequences == nil && d.Readiness != "" && (p.Explains("replica-down") || p.Explains("peer-down")) {
			p.Consequences = []Consequence{{Text: d.Readiness}}
		}
	}
	d.addWaitingMaster()
}

// addWaitingMaster covers a master that responds but may not serve, as after a restart with too little data.
func (d *diagnoser) addWaitingMaster() {
	if d.DownCause == "" || !d.MasterResponds || d.isExplained(d.Master) {
		return
	}
	k := slices.IndexFunc(d.problems, func(p Problem) bool { return p.Explains("replica-down") || p.Explains("sync-blocked") })
	if k >= 0 {
		d.problems[k].Step += d.alternativeToMaster()
		return
	}
	d.problems = append(d.problems, Problem{
		Code: MasterDown, Codes: []string{MasterDown}, Host: hostOf(d.Master), Addresses: []string{d.Master},
		Cause: "master " + d.Master + " counts as down: " + d.DownCause,
		Step:  "Wait for the failover" + d.alternativeToMaster(),
	})
}

// causeOf returns the problem that explains a symptom of the group, or nil.
func (d *diagnoser) causeOf(symptom Finding) *Problem {
	var first *Problem
	for k := range d.problems {
		p := &d.problems[k]
		isCause := p.Code == MasterDown || p.Code == Connection || slices.Contains(serverSymptoms, p.Code) || slices.Contains(groupSymptoms, p.Code)
		if !isCause || (symptom.Code == "no-majority" && !p.Explains("peer-down")) || (symptom.Code == "few-good-replicas" && isOnlyPeers(p)) {
			continue
		}
		if slices.ContainsFunc(p.Addresses, func(a string) bool { return a == symptom.Address || mentions(symptom.Text, a) }) {
			return p
		}
		first = cmp.Or(first, p)
	}
	// These name the servers that they are about. If that is no faulty one, they have a cause of their own.
	namesServers := slices.Contains([]string{"no-candidate", "sync-no-spare", "sync-member-missing", "sync-at-risk"}, symptom.Code)
	if namesServers && first != nil && !slices.Contains(groupSymptoms, first.Code) && d.outage == "" {
		return nil
	}
	return first
}

// isOnlyPeers reports whether a problem affects no server.
func isOnlyPeers(p *Problem) bool {
	return p.Code == "peer-down" && !p.Explains("replica-down") && !p.Explains(MasterDown)
}
