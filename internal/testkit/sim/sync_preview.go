package sim

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// previewLag is how long the announced replica receives nothing. It is shorter than every down-after
// and than the wait of a planned failover, so it must not change the choice.
const previewLag = 150 * time.Millisecond

// checkPreview ends a run with a dry run and the failover that it describes. Both must name the same
// replica. Priorities are made distinct first, because the offsets change in between.
//
// Rule: D-1.
func (f *syncFaults) checkPreview() {
	w, n, master := f.w, f.node(), f.leader()
	first := f.r.IntN(len(w.insts))
	for k, i := range w.insts {
		if i.opt.Priority > 0 {
			i.SetPriority(1 + (first+k)%len(w.insts))
			f.priorities[i] = i.opt.Priority // an earlier fault may yet restore this value
		}
	}
	request := []string{"SENTINEL", "FAILOVER", syncGroup}
	if f.p.Handover {
		request = append(request, "COORDINATED", "TIMEOUT", "2000")
	}
	before := w.check.sync.newest()
	began := w.now
	announced, unreachable := f.dryRun(n, request)
	if announced == nil {
		return
	}
	late := w.check.missedPreview(n, began)
	w.Cut(master.host.ip, announced.host.ip)
	n.Command(nil, request...)
	w.Run(previewLag)
	w.HealAll()
	w.RunUntil(infoRound, func() bool { return w.check.sync.newest().Epoch > before.Epoch })
	promoted := w.member(w.check.sync.newest().Members[0])
	// A server that has joined or become reachable since the dry run can change the choice.
	if promoted == master || !before.HasProcess(promoted.runID) || unreachable[promoted.name] {
		return
	}
	if late[promoted] || late[announced] {
		w.check.countExemption("late-info")
		return
	}
	w.check.sync.Previews++
	if promoted != announced {
		w.check.fail(n.name, "D-1", "announces %s in a dry run, and promotes %s", announced.name, promoted.name)
	}
}

// previewWait is how long a dry run waits for INFO (G-12).
const previewWait = 500 * time.Millisecond

// missedPreview returns the servers for whose INFO a dry run has waited in vain. It has ranked them
// by their previous priority. This is the exemption late-info.
func (k *checker) missedPreview(n *Node, began time.Duration) map[*Instance]bool {
	if k.w.now-began < previewWait {
		return nil
	}
	late := map[*Instance]bool{}
	for _, i := range k.w.insts {
		late[i] = k.node(n).infos[i.addr].asked < began
	}
	return late
}

// dryRun returns the replica that n would promote, or nil if it would refuse the request, and the
// names of the replicas that it reports as unreachable.
func (f *syncFaults) dryRun(n *Node, request []string) (announced *Instance, unreachable map[string]bool) {
	var lines []resp.Value
	n.Command(func(v resp.Value) { lines = v.Unfold().Elems }, append(slices.Clone(request), "DRYRUN")...)
	f.w.RunUntil(time.Second, func() bool { return lines != nil })
	if len(lines) < 2 || lines[0].Str != "yes" {
		return nil, nil
	}
	unreachable = map[string]bool{}
	for _, line := range lines {
		name, state, _ := strings.Cut(line.Str, ": ")
		unreachable[name] = state == "down" || state == "disconnected" || strings.HasPrefix(state, "no valid PING reply")
		f.note("dry run: " + line.Str)
	}
	target := strings.TrimPrefix(lines[1].Str, "target: ")
	return f.w.insts[slices.IndexFunc(f.w.insts, func(i *Instance) bool { return i.name == target })], unreachable
}
