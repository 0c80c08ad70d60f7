package cli

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/membership"
	"gosentinel/sentinel"
)

// downHost combines what a Sentinel reports about one host whose replica or Sentinel is down. The
// Sentinel has a finding and a connection error for each process, and a finding for each consequence.
//
// Rule: O-142.
type downHost struct {
	membership.Absence
	causes, consequences []sentinel.Finding
	lastError            string
}

// downHosts omits shards, whose nodes the cluster manages.
func (m *standing) downHosts() (hosts []*downHost) {
	if strings.Contains(m.Name, "/") {
		return nil
	}
	for _, f := range m.Problems.List() {
		isDown := f.Code == "replica-down" || f.Code == "peer-down"
		name, port, err := net.SplitHostPort(f.Address)
		// Port 0 marks a Sentinel whose address another one has taken.
		if !isDown || err != nil || port == "0" || m.hasOtherCause(f.Address) {
			continue
		}
		at := slices.IndexFunc(hosts, func(h *downHost) bool { return h.Host == name })
		if at < 0 {
			at = len(hosts)
			hosts = append(hosts, &downHost{Absence: membership.Absence{Group: m.Name, Host: name, Supervised: m.supervised}})
		}
		hosts[at].add(m, f)
	}
	return hosts
}

// hasOtherCause reports whether starting the process at an address would not repair it.
func (m *standing) hasOtherCause(address string) bool {
	fault := m.connectionError(address).Fault
	if fault != "" && fault != sentinel.FaultRefused && fault != sentinel.FaultNetwork {
		return true
	}
	return slices.ContainsFunc(m.Problems.List(), func(f sentinel.Finding) bool { return f.Code == "start-failed" && f.Address == address })
}

// connectionError returns the zero value if the address has none.
func (m *standing) connectionError(address string) sentinel.ConnectionError {
	for _, e := range m.ConnectionErrors {
		if e.Address == address {
			return e
		}
	}
	return sentinel.ConnectionError{}
}

func (h *downHost) add(m *standing, down sentinel.Finding) {
	if down.Code == "replica-down" {
		h.Replicas = append(h.Replicas, down.Address)
	} else {
		h.Sentinels = append(h.Sentinels, down.Address)
	}
	h.causes = append(h.causes, down)
	h.lastError = cmp.Or(h.lastError, m.connectionError(down.Address).Text)
	for _, f := range m.Problems.List() {
		switch f.Code {
		case "stale-replica", "stale-peer":
			if f.Address == down.Address {
				h.causes = append(h.causes, f)
			}
		case "sync-no-spare", "sync-at-risk", "sync-member-missing", "no-candidate":
			if strings.Contains(f.Text, down.Address) && !slices.Contains(h.consequences, f) {
				h.consequences = append(h.consequences, f)
			}
		}
	}
}

// notes gives the cause, its consequences and the next step.
func (h *downHost) notes(m *standing) []string {
	var processes []string
	for _, address := range h.Replicas {
		processes = append(processes, "replica "+address)
	}
	for _, address := range h.Sentinels {
		processes = append(processes, "Sentinel "+address)
	}
	cause := strings.Join(processes, " and ") + plural.Form(len(processes), " is down", " are down")
	if h.lastError != "" {
		cause += ": " + h.lastError
	}
	for _, f := range h.causes {
		code := " [" + f.Code + "]"
		if !strings.Contains(cause, code) {
			cause += code
		}
	}
	notes := []string{string(warning) + " " + m.Name + ": " + cause}
	for _, f := range h.consequences {
		notes = append(notes, "    Effect: "+f.Text+" ["+f.Code+"]")
	}
	if h.consequences == nil && m.Ready {
		notes = append(notes, fmt.Sprintf("    Effect: a failover is still possible, with %d of %s and %d of %s (%d needed)",
			m.Promotable, plural.Count(m.Replicas, "replica"), m.Usable, plural.Count(m.Sentinels, "Sentinel"), m.Needed))
	}
	return append(notes, "    "+h.NextStep()+".")
}

// downHostNotes also returns the findings that the notes replace. A host that only has a Sentinel
// appears once, however many masters it monitors.
func downHostNotes(masters []standing) (notes []string, replaced map[sentinel.Finding]bool) {
	replaced = map[sentinel.Finding]bool{}
	seen := map[string]bool{}
	for i := range masters {
		for _, h := range masters[i].downHosts() {
			peers := strings.Join(h.Sentinels, " ")
			if h.Replicas != nil || !seen[peers] {
				notes = append(notes, h.notes(&masters[i])...)
			}
			seen[peers] = true
			for _, f := range slices.Concat(h.causes, h.consequences) {
				replaced[f] = true
			}
		}
	}
	return notes, replaced
}

// isOnDownHost reports whether the notes of a down host cover an address.
func (m *standing) isOnDownHost(address string) bool {
	return slices.ContainsFunc(m.downHosts(), func(h *downHost) bool {
		return slices.Contains(h.Replicas, address) || slices.Contains(h.Sentinels, address)
	})
}
