package bestcopy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/plural"
)

// namesShown bounds the servers that one sentence names.
const namesShown = 4

// waitOrPromote decides when no replica is current and best has the best available copy.
//
// Rule: D-8.
func (t *table) waitOrPromote(best int) Decision {
	rivals := t.rivals(best)
	if !t.hasKeys(best) && !t.mayPromoteEmpty(rivals) {
		reason := "only empty servers can be promoted, and " + t.names(rivals) + " may have the data"
		return Decision{Action: Wait, Server: None, Reason: reason}
	}
	deadline := t.deadline(best, rivals)
	if t.Now >= deadline {
		return Decision{Action: Promote, Server: best, Basis: BestAvailable, Risk: t.risk(best, rivals)}
	}
	reason := t.names(rivals) + " may have a better copy than " + t.Servers[best].Name
	return Decision{Action: Wait, Server: best, Basis: BestAvailable, Reason: reason, Deadline: deadline}
}

// rivals lists the servers that cannot be promoted now but may have a better copy than best.
func (t *table) rivals(best int) []int {
	var rivals []int
	for k := range t.Servers {
		if k == best || t.Servers[k].Disowned {
			continue
		}
		order, _ := Compare(t.reports[k].Copy, t.reports[best].Copy)
		isBetter := t.available(k) && order > 0 && t.hasKeys(k) && !t.isPromotable(k) && !t.isForeign(k)
		// A master that is known to have lost data is not worth waiting for, and neither is a copy of it.
		isReplaced := t.serves(Master) && t.Servers[k].Info.ReplID == t.Servers[Master].Info.ReplID
		if !t.available(k) || isBetter && !isReplaced {
			rivals = append(rivals, k)
		}
	}
	return rivals
}

// mayPromoteEmpty reports whether nothing suggests that any rival has data.
func (t *table) mayPromoteEmpty(rivals []int) bool {
	hadNoKeys := t.History.Known() && t.History.Keys == 0
	return !slices.ContainsFunc(rivals, func(k int) bool { return t.available(k) || !hadNoKeys && !t.isVolatile(k) })
}

func (t *table) isVolatile(k int) bool { return slices.Contains(t.History.Volatile, t.Servers[k].Name) }

// deadline is when the wait for the rivals ends.
func (t *table) deadline(best int, rivals []int) time.Duration {
	masterIsWhole := best == Master && t.hasKeys(Master) && (t.isIntact() || t.loadedOwnAOF())
	if len(rivals) == 0 || masterIsWhole {
		return t.Now
	}
	if t.Policy.Wait == Forever && !t.serves(Master) {
		return Forever
	}
	downSince := t.Now
	if t.Down {
		downSince = t.DownSince
	}
	wait := t.Policy.Wait
	if t.serves(Master) { // it accepts writes meanwhile, and the failover discards them
		wait = min(wait, restartWindow)
	}
	isWorthWaiting := func(k int) bool {
		s := &t.Servers[k]
		lostItsData := s.Presence == Stopped && t.isVolatile(k) && t.hasKeys(best)
		goneLongBefore := k != Master && s.Presence > Unreported && s.Since < t.Servers[Master].Since-t.Policy.Wait && !t.available(Master)
		return !lostItsData && !goneLongBefore
	}
	if !slices.ContainsFunc(rivals, isWorthWaiting) {
		return t.Now
	}
	// After a power cut the servers return one by one, so the wait begins with the first of them.
	firstBack := t.Servers[best].Since
	for k := range t.Servers {
		if t.isPromotable(k) && t.hasKeys(k) {
			firstBack = min(firstBack, t.Servers[k].Since)
		}
	}
	if t.serves(Master) {
		return downSince + wait
	}
	return max(downSince, firstBack) + wait
}

// risk says what a promotion of best may lose, or returns "" if nothing suggests a loss.
func (t *table) risk(best int, rivals []int) string {
	own := t.reports[best].Copy
	var facts []string
	if len(rivals) > 0 && !(best == Master && t.isIntact()) {
		facts = append(facts, t.names(rivals)+" may have a better copy, which a full sync will replace")
	}
	if t.Manual && t.reports[best].Candidate.Unsynced {
		facts = append(facts, t.reports[best].Candidate.Evidence.String())
	}
	inLatestEra := own.Era > 0 && own.Era == t.line[0].era
	switch {
	case inLatestEra && own.Offset < t.Last.Offset:
		facts = append(facts, fmt.Sprintf("it lacks at least %s of the replication stream, and has %s where the master had %d",
			plural.Count(int(t.Last.Offset-own.Offset), "byte"), plural.Count(int(own.Keys), "key"), t.Last.Keys))
	case own.Keys < t.Last.Keys:
		facts = append(facts, fmt.Sprintf("it has %s where the master had %d", plural.Count(int(own.Keys), "key"), t.Last.Keys))
	}
	return strings.Join(facts, "; ")
}

func (t *table) names(servers []int) string {
	var names []string
	for _, k := range servers[:min(len(servers), namesShown)] {
		name := t.Servers[k].Name
		if k == Master {
			name = "master " + name
		}
		names = append(names, name)
	}
	if len(servers) > namesShown {
		names = append(names, plural.Count(len(servers)-namesShown, "other server"))
	}
	return strings.Join(names, " or ")
}
