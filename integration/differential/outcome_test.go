package differential

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// writesPerSecond is the rate of each client. It is low so that dozens of groups fit on two cores.
	writesPerSecond = 20
	// deleteEvery makes one in so many writes a DEL.
	deleteEvery     = 4
	clientsPerRoute = 2
	// shortestPause is the time without an acknowledgement that counts as an outage. A busy machine causes shorter ones.
	shortestPause = 500 * time.Millisecond
	// logTime is the timestamp format of servers and Sentinels.
	logTime = "02 Jan 2006 15:04:05.000"
)

// route is how a client finds the master.
type route int

const (
	viaSentinel route = iota
	viaHAProxy
	viaProxy
	// A cluster's clients follow its redirections. The events aim at one shard, whose pauses would hide those of the others.
	toTargetShard
	toOtherShards
)

var routeNames = [...]string{"Sentinel clients", "HAProxy clients", "proxy clients", "the target shard's client", "the other shards' clients"}

// outcome is the result of one run for one group.
type outcome struct {
	routes     [len(routeNames)]damage
	hasClients [len(routeNames)]bool
	converged  bool
	// failovers counts all promotions, and needlessFailovers those before any step had disturbed the master.
	failovers, needlessFailovers int
	// outsidePartitions counts only the keys that clients changed while no host was partitioned.
	outsidePartitions [len(routeNames)]damage
	// lostWrites is the text of that finding, or "". isWitnessed says that a Sentinel has run throughout.
	lostWrites  string
	isWitnessed bool
	waits       spans // see bestCopyWaits
	rerouting   spans // see haproxyDelays
}

// misreport says how the finding lost-writes contradicts what the clients have lost, or returns "".
//
// Rule: D-17.
func (o outcome) misreport() string {
	// One more second allows for the error of the clients' pace.
	const reportedKeys = 3 * writesPerSecond * (deleteEvery - 1) / deleteEvery
	lost, longest := 0, 0
	for _, d := range o.routes {
		lost, longest = lost+d.lost+d.returned, max(longest, d.longestLoss)
	}
	switch {
	case o.lostWrites == "" && longest > reportedKeys && o.isWitnessed:
		return "unreported loss"
	case o.lostWrites != "" && lost == 0 && !strings.Contains(o.lostWrites, "may have lost"):
		return "claim of a loss"
	}
	return ""
}

// damage is what the clients of one route have experienced.
type damage struct {
	lost     int   // acknowledged keys that the final master lacks
	returned int   // deleted keys that it has
	pauses   spans // of the worst client, because one that keeps writing to a replaced master sees no outage
	// longestLoss is the most consecutive keys of one client that are lost.
	longestLoss int
}

// add accounts for one client, given the keys that exist at the end.
func (d *damage) add(stored, deleted []string, exists map[string]bool, pauses spans) {
	consecutive := 0
	for _, key := range stored {
		if exists[key] {
			consecutive = 0
			continue
		}
		d.lost, consecutive = d.lost+1, consecutive+1
		d.longestLoss = max(d.longestLoss, consecutive)
	}
	for _, key := range deleted {
		if exists[key] {
			d.returned++
		}
	}
	d.addPauses(pauses)
}

func (d *damage) addPauses(pauses spans) {
	if pauses.total() > d.pauses.total() {
		d.pauses = pauses
	}
}

func pausesOf(acknowledged []testbed.Attempt, observed span) (pauses spans) {
	last := observed.from
	for _, write := range append(acknowledged, testbed.Attempt{End: observed.to}) {
		if write.End.Sub(last) >= shortestPause {
			pauses = append(pauses, span{last, write.End})
		}
		last = write.End
	}
	return pauses
}

// logPrefix matches the start of a Sentinel's log line, and captures its time.
const logPrefix = `(?m)^\d+:X (\d+ \w+ \d+ [\d:.]+) . `

var promotionEvent = regexp.MustCompile(logPrefix + `\+promoted-slave`)

// haproxyDelays returns the time after each promotion in which HAProxy may still route to the former
// master. A Sentinel avoids that outage only by letting a server accept writes that will be lost, or by not failing over.
func haproxyDelays(logs []string) (delays spans) {
	const detection = 3 * time.Second // three failed checks, one per second
	for _, event := range promotionEvent.FindAllStringSubmatch(strings.Join(logs, "\n"), -1) {
		at, err := time.ParseInLocation(logTime, event[1], time.Local)
		if err != nil {
			continue
		}
		delays = append(delays, span{at, at.Add(detection)})
	}
	return delays
}

// waitEvent matches the log lines that begin a wait (second group) or end it.
var waitEvent = regexp.MustCompile(logPrefix +
	`(?:(Failover of .* is postponed: .* may have a better copy)|\+try-failover|\+vote-for-leader|\+switch-master|-odown)`)

// bestCopyWaits returns when the Sentinels waited for a server that might have had a better copy.
// A wait counts only if a Sentinel logged it, up to the documented limit, and while a server really was absent.
//
// Rule: D-8.
func bestCopyWaits(logs []string, limit time.Duration, absences spans) spans {
	var waits spans
	for _, log := range logs {
		waiting := false
		for _, event := range waitEvent.FindAllStringSubmatch(log, -1) {
			at, err := time.ParseInLocation(logTime, event[1], time.Local)
			if err != nil {
				continue
			}
			postponed := event[2] != ""
			if postponed && !waiting {
				waits = append(waits, span{at, at.Add(limit)})
			}
			if waiting && !postponed {
				current := &waits[len(waits)-1]
				current.to = earlier(current.to, at)
			}
			waiting = postponed
		}
	}
	return waits.during(absences)
}

type span struct{ from, to time.Time }

// spans is a set of instants. Its elements may overlap.
type spans []span

func (s spans) total() (sum time.Duration) {
	var counted time.Time
	for _, next := range slices.SortedFunc(slices.Values(s), func(a, b span) int { return a.from.Compare(b.from) }) {
		if next.to.After(counted) {
			sum += next.to.Sub(later(next.from, counted))
			counted = next.to
		}
	}
	return sum
}

// during returns the intersection of two sets.
func (s spans) during(other spans) (both spans) {
	for _, a := range s {
		for _, b := range other {
			overlap := span{later(a.from, b.from), earlier(a.to, b.to)}
			if overlap.from.Before(overlap.to) {
				both = append(both, overlap)
			}
		}
	}
	return both
}

func earlier(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
func later(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }
