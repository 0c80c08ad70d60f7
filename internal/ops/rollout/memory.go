package rollout

import (
	"cmp"
	"errors"
	"slices"

	"gosentinel/internal/ops/hostplan"
)

// presentLimit returns the derived maxmemory of the running group, or 0. After an interrupted run the
// hosts differ, and a master's limit is the one that is in effect.
func (r *run) presentLimit() int64 {
	var masters []int64
	var highest int64
	for _, m := range r.members {
		limit := m.Files().DerivedLimit()
		highest = max(highest, limit)
		if m.before.IsMaster {
			masters = append(masters, limit)
		}
	}
	for _, h := range r.leaving {
		highest = max(highest, h.Files().DerivedLimit())
	}
	if len(masters) == 0 {
		return highest
	}
	if slices.Contains(masters, 0) {
		return 0
	}
	return slices.Max(masters)
}

// mastersOwnLimit returns the maxmemory that the master's supervisor has derived, or 0. Each shard of a
// cluster derives its own, and only the highest is known to fit the data of all.
//
// Rule: M-141.
func (r *run) mastersOwnLimit() int64 {
	var limits []int64
	for _, m := range r.members {
		data := m.plan.Data
		if !m.Files().LeavesLimitToHost() || data == nil || data.Before.MaxMemory != 0 {
			continue
		}
		if m.before.IsMaster && data.Usage != nil {
			limits = append(limits, data.Usage.MaxMemory)
		}
		if m.plan.Memory != nil {
			limits = append(limits, m.plan.Memory.NodeLimits...)
		}
	}
	if len(limits) == 0 || slices.Contains(limits, 0) {
		return 0
	}
	return slices.Max(limits)
}

// planWithLimit has the hosts check the files with the present maxmemory. If their replies call for another,
// they check the files again.
//
// Rule: M-140.
func (r *run) planWithLimit() (warnings []string, err error) {
	// Hosts with files from --local keep their own limits until this run has one for all.
	r.dir.LeaveLimitToHosts(slices.ContainsFunc(r.members, func(m *member) bool { return m.Files().LeavesLimitToHost() }))
	planned := r.presentLimit()
	err = r.plan(planned)
	if err != nil {
		return nil, err
	}
	group := hostplan.MemoryGroup{Present: cmp.Or(planned, r.mastersOwnLimit())}
	for _, m := range r.members {
		if m.plan.Memory != nil {
			group.Hosts = append(group.Hosts, hostplan.MemoryHost{Memory: *m.plan.Memory, Name: m.name, Servers: len(r.dir.Files[m.name].Servers()), IsNew: m.plan.IsNew})
		}
	}
	group.IsNew, group.IsPartial = r.isFirstRun(), len(group.Hosts) < len(r.dir.Servers())
	limit := group.Limit()
	if limit.Risk != "" && !r.Force {
		return nil, errors.New(limit.Risk + ". To add the host anyway, add --force")
	}
	if limit.Risk != "" {
		limit.Warnings = append(limit.Warnings, limit.Risk)
	}
	if limit.Bytes == planned {
		return limit.Warnings, nil
	}
	return limit.Warnings, r.plan(limit.Bytes)
}
