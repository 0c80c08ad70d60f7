package sim

import "gosentinel/sentinel/status"

// Explanation is what the Sentinel says of a master; false of a model of an
// original, of one that is down, and if there is no such master.
func (n *Node) Explanation(master string) (status.Explanation, bool) {
	if core, ours := n.core.(interface {
		Explanation(string) (status.Explanation, bool)
	}); ours {
		return core.Explanation(master)
	}
	return status.Explanation{}, false
}

// Reports are those that the Sentinel has handed in, the oldest first.
func (n *Node) Reports() []*status.Report { return n.reports }

func (n *Node) keep(r *status.Report) {
	for i, old := range n.reports {
		if old.ID == r.ID {
			n.reports[i] = r
			return
		}
	}
	n.reports = append(n.reports, r)
}

// reported looks at a report: its phases add up, what is in it comes in order, and
// a switch has somewhere to go.
//
// Rule: O-36 to O-38.
func (k *checker) reported(n *Node, r *status.Report) {
	wrong := func(format string, args ...any) { k.fail(n.name, "O-38", "report "+r.ID+": "+format, args...) }
	for _, name := range append(status.Phases[:], status.PhaseHeld, status.PhaseFirstReplica) {
		if r.Phases[name] < 0 {
			wrong("%s is %d", name, r.Phases[name])
		}
	}
	if sum := r.Phases["agree_us"] + r.Phases[status.PhaseHeld] + r.Phases["elect_us"] + r.Phases["promote_us"] + r.Phases[status.PhaseFirstReplica]; r.Phases["writable_us"] != 0 && sum > r.Phases["writable_us"]+2 || sum < r.Phases["writable_us"]-2 && r.Phases["agree_us"] > 0 {
		wrong("%d us from SDOWN to the proof, and its parts are %d", r.Phases["writable_us"], sum)
	}
	last := int64(0)
	for _, m := range r.Marks {
		if m.At < last {
			wrong("%s at %d us comes behind one at %d", m.Code, m.At, last)
		}
		last = m.At
	}
	if r.Result == "switched" && (r.To == "" || r.To == r.From) || r.Result != "unfinished" && r.Ended < r.Began {
		wrong("%s from %s to %q, from %s to %s", r.Result, r.From, r.To, r.Began, r.Ended)
	}
}
