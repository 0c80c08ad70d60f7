package differential

import (
	"slices"
	"time"
)

const (
	// The margins for keys are one second of a route's traffic. A fault does not hit both groups at the same
	// point of their PING and replication cycles, which last a second.
	returnedMargin = clientsPerRoute * writesPerSecond / deleteEvery
	lostMargin     = clientsPerRoute*writesPerSecond - returnedMargin
	// outageMargin allows that second for each of up to four faults, and one client timeout.
	outageMargin = 5 * time.Second

	// A seed does not fix timing or tie-breaks, so either group can be unlucky, and among a hundred seeds
	// some are unlucky twice. A symptom fails the seed if it appears in failingRuns out of maxRuns.
	maxRuns     = 5
	failingRuns = 4
)

// knownLimit is a published case in which Sentinel clients wait longer than with the peer.
type knownLimit struct {
	cause string
	extra time.Duration // beyond outageMargin
}

// knownLimits has the seeds of planOf that show a row of "Where gosentinel is worse" in docs/reference/guarantees.md.
var knownLimits = map[int]knownLimit{
	// The margin and the extra time together are the servers' shutdown-timeout.
	83: {"a master that stops waits for the full sync of a former master", 5 * time.Second},
}

// comparison is one run of a seed.
type comparison struct {
	gosentinel, peer outcome
	logs             string // the directory, if the logs were kept
	// mayLosePartitionedWrites is that field of the compared option.
	mayLosePartitionedWrites bool
	limit                    knownLimit
}

// excused is the outage that documented waits have added. Time in which the peer's clients could not
// write either is no disadvantage, and excusing it would hide another outage of that length.
func (c comparison) excused(r route) time.Duration {
	waits := c.gosentinel.waits
	if r == viaHAProxy {
		waits = slices.Concat(waits, c.gosentinel.rerouting)
	}
	waiting := c.gosentinel.routes[r].pauses.during(waits)
	return waiting.total() - waiting.during(c.peer.routes[r].pauses).total()
}

// symptoms lists the ways in which gosentinel was clearly worse. Being better in one does not offset another.
func (c comparison) symptoms() (found []string) {
	for r, name := range routeNames {
		got := c.gosentinel.routes[r]
		peer := c.peer.routes[r]
		gotKeys, peerKeys := got, peer
		if c.mayLosePartitionedWrites {
			gotKeys, peerKeys = c.gosentinel.outsidePartitions[r], c.peer.outsidePartitions[r]
		}
		if gotKeys.lost > peerKeys.lost+lostMargin {
			found = append(found, "lost writes of "+name)
		}
		if gotKeys.returned > peerKeys.returned+returnedMargin {
			found = append(found, "returned keys of "+name)
		}
		margin := outageMargin
		if route(r) == viaSentinel {
			margin += c.limit.extra
		}
		if got.pauses.total()-c.excused(route(r)) > peer.pauses.total()+margin {
			found = append(found, "outage of "+name)
		}
	}
	if c.gosentinel.needlessFailovers > c.peer.needlessFailovers {
		found = append(found, "failover of a serving master")
	}
	if misreport := c.gosentinel.misreport(); misreport != "" {
		found = append(found, misreport)
	}
	if c.peer.converged && !c.gosentinel.converged {
		found = append(found, "no convergence")
	}
	return found
}

// series has the runs of one seed, in order.
type series []comparison

// recurrences is the number of runs that show the most frequent symptom.
func (s series) recurrences() (most int) {
	counts := map[string]int{}
	for _, run := range s {
		for _, symptom := range run.symptoms() {
			counts[symptom]++
			most = max(most, counts[symptom])
		}
	}
	return most
}

func (s series) fails() bool {
	return s.recurrences() >= failingRuns
}

// runsNeeded is the smallest number of further runs that could decide the seed, or 0 if it is decided.
func (s series) runsNeeded() int {
	if len(s) == 0 {
		return 1
	}
	worse := s.recurrences()
	if worse == 0 {
		return 0
	}
	toFail := failingRuns - worse
	toPass := (maxRuns - failingRuns + 1) - (len(s) - worse)
	return max(0, min(toFail, toPass))
}

// firstRuns selects the runs for the totals. Only seeds that look worse are repeated, so repeats would bias them.
func firstRuns(seeds []series) (first []comparison) {
	for _, runs := range seeds {
		if len(runs) > 0 {
			first = append(first, runs[0])
		}
	}
	return first
}
