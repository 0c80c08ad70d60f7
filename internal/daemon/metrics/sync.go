package metrics

import (
	dto "github.com/prometheus/client_model/go"

	"gosentinel/sentinel/status"
)

// syncFamilies describe synchronous mode. A master without it has only the replicas series.
// The reason for a block is not a label, because its text contains durations.
//
// Rule: O-24, SY-14.
type syncFamilies struct {
	replicas, state, atRisk, valid, needed, member *family
}

func newSyncFamilies() syncFamilies {
	gauge := func(name, help string, labels ...string) *family {
		return newFamily("gosentinel_master_sync_"+name, help, dto.MetricType_GAUGE, append([]string{"master_name"}, labels...)...)
	}
	return syncFamilies{
		replicas: gauge("replicas", "Replicas that must confirm each write; 0 unless synchronous mode is in force."),
		state:    gauge("state", "1 for the current state of synchronous mode.", "state"),
		atRisk:   gauge("at_risk", "1 if the group accepts writes but a failover would be blocked."),
		valid:    gauge("members_valid", "Members that respond and have kept their data."),
		needed:   gauge("members_needed", "Valid members that a failover needs."),
		member:   gauge("member_info", "Always 1; the labels describe a member of the synchronous group.", "address", "state"),
	}
}

func (f *syncFamilies) add(master string, s *status.SyncStatus) {
	if s == nil {
		f.replicas.add(0, master)
		return
	}
	f.replicas.add(float64(s.Replicas), master)
	for _, state := range []status.SyncState{status.SyncActivating, status.SyncActive, status.SyncBlocked} {
		f.state.add(is(s.State == state), master, string(state))
	}
	valid := 0.0
	for _, member := range s.Members {
		valid += is(member.State == "valid")
		f.member.add(1, master, member.Address, member.State)
	}
	f.atRisk.add(is(s.Risk != ""), master)
	f.valid.add(valid, master)
	f.needed.add(float64(s.Quorum), master)
}

func (f *syncFamilies) all() []*family {
	return []*family{f.replicas, f.state, f.atRisk, f.valid, f.needed, f.member}
}
