package cluster

import "slices"

// Home is a node that is up, as one of its host.
type Home struct {
	Shard  int // index in Outlook.Shards
	Master bool
	Idle   bool // it is no master, and could not be promoted
}

// Verdict is what the loss of a host would mean.
//
// Rule: CL-81.
type Verdict string

// From harmless to hopeless.
const (
	LossNothing Verdict = "nothing" // no master is there
	LossSelf    Verdict = "self"    // the cluster elects
	LossRescue  Verdict = "rescue"  // Sentinels take over
	LossAsk     Verdict = "ask"     // they would, but an operator must confirm that no other node is serving
	LossNobody  Verdict = "nobody"  // too few Sentinels are left, or they may not act
	LossData    Verdict = "data"    // all nodes of a shard are there that could serve it
)

var verdicts = []Verdict{LossNothing, LossSelf, LossRescue, LossAsk, LossNobody, LossData}

// Worse reports whether v is worse than o.
func (v Verdict) Worse(o Verdict) bool { return slices.Index(verdicts, v) > slices.Index(verdicts, o) }

// Loss is what the loss of a host would mean, and why.
//
// Rule: CL-81.
type Loss struct {
	Verdict Verdict
	Shard   int    // of LossData: an index in Outlook.Shards
	Because string // of LossNobody, unless Sentinels would not act at all
}

// Cause describes what would happen. A caller that knows the node names can be more specific for LossData and
// LossNobody.
func (l *Loss) Cause() string {
	return map[Verdict]string{
		LossNothing: "the host has no master",
		LossSelf:    "the cluster would elect a replica for each master on the host",
		LossRescue:  "the cluster could not hold an election, so Sentinels would take over",
		LossAsk:     "Sentinels could not rule out that the host is still serving clients, and would wait for SENTINEL FAILOVER",
		LossNobody:  "Sentinels would wait (" + l.Because + ")",
		LossData:    "all nodes of a shard are on that host",
	}[l.Verdict]
}

// Fix is the recommended action, or "" if the cluster would recover automatically.
func (l *Loss) Fix() string {
	return map[Verdict]string{
		LossAsk:    "move nodes so that no host has both a majority of the masters and a node of every shard",
		LossNobody: "check again in a minute",
		LossData:   "add a replica on another host with redis-cli --cluster add-node ... --cluster-slave",
	}[l.Verdict]
}

// IfLost tells what it would mean now if a host fell silent, by the decision that would be
// taken then. nodes is how many are up of each shard that are not idle, here are those on that
// host, and act tells whether Sentinels would do anything: enough are left, and may. It is asked
// of each host: for most of them a look at their own nodes is enough.
//
// Rule: CL-81.
func IfLost(o *Outlook, nodes []int, here []Home, act bool) Loss {
	there, serving, masters := make([]int, len(o.Shards)), make([]int, len(o.Shards)), 0
	for _, h := range here {
		there[h.Shard]++
		if !h.Idle {
			serving[h.Shard]++
		}
		if h.Master {
			masters++
		}
	}
	for _, h := range here {
		if !h.Idle && serving[h.Shard] == nodes[h.Shard] {
			return Loss{Verdict: LossData, Shard: h.Shard}
		}
	}
	switch up := o.count(func(s *Lookout) bool { return s.Master == Up }); {
	case masters == 0:
		return Loss{Verdict: LossNothing}
	case up-masters >= o.half():
		return Loss{Verdict: LossSelf}
	case !act:
		return Loss{Verdict: LossNobody}
	}
	then, first := *o, len(o.Shards)
	then.Shards, then.Unpolled = slices.Clone(o.Shards), ""
	for k := range then.Shards {
		s := &then.Shards[k]
		s.Silent = s.Silent || there[k] > 0
		s.Answered, s.Witness, s.Linked, s.Doubtful = true, "", false, false
	}
	for _, h := range here {
		if h.Master {
			s := &then.Shards[h.Shard]
			s.Master, s.Lost, s.Stranded, s.Promising = Silent, true, false, true
			s.HeardAt, s.SilentAt = o.Now-3*then.Timeout()-2*Assumed, 0 // it is quiet by then, and all others have answered
		}
	}
	for k := range then.Shards {
		if then.Shards[k].Lost && then.Shards[k].Promising {
			first = k // others wait for it
			break
		}
	}
	d := Decide(&then, first)
	switch {
	case d.Act == TakeOver:
		return Loss{Verdict: LossRescue}
	case d.Row == 10:
		return Loss{Verdict: LossAsk}
	}
	return Loss{Verdict: LossNobody, Because: d.Because}
}
