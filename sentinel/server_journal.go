package sentinel

import (
	"slices"

	"gosentinel/internal/rules/timeline"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// This file relays what the supervisors report about their journals. No decision depends on it.
//
// Rule: M-85.

// serverJournal belongs to an address, so that it outlasts the failover after that host's crash.
type serverJournal struct {
	addr    replication.Addr
	summary string
}

func (m *master) recordJournal(addr replication.Addr, summary string) {
	m.journals = slices.DeleteFunc(m.journals, func(j serverJournal) bool { return j.addr.Same(addr) || m.instanceAt(j.addr) == nil })
	if summary != "" {
		m.journals = append(m.journals, serverJournal{addr, summary})
	}
}

func (t printer) journal(i *instance) {
	for _, j := range i.of.journals {
		if j.addr.Same(i.addr) {
			t.Str(timeline.SummaryField, j.summary)
			return
		}
	}
}

func (m *master) journalReach() (reach status.JournalReach) {
	var seconds []timeline.Second
	for _, j := range m.journals {
		server := m.instanceAt(j.addr)
		if server == nil || server.sdown {
			continue
		}
		summary, _ := timeline.ParseSummary(j.summary)
		for _, span := range summary.Exact {
			seconds = append(seconds, span[:]...)
		}
	}
	if len(seconds) == 0 {
		return reach
	}
	return status.JournalReach{int64(slices.Min(seconds)), int64(slices.Max(seconds))}
}
