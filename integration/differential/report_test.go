package differential

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// sums adds up the damage of several runs.
type sums struct {
	lost, returned int
	outage         time.Duration
}

func (s *sums) add(d damage) {
	s.lost += d.lost
	s.returned += d.returned
	s.outage += d.pauses.total()
}

// table formats the sums of the runs.
func table(runs ...comparison) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  gosentinel / peer\tLost writes\tReturned keys\tSeconds without a write\tOf those, documented waits")
	for r, name := range routeNames {
		if len(runs) == 0 || !runs[0].gosentinel.hasClients[r] {
			continue
		}
		var got, peer sums
		var excused time.Duration
		for _, run := range runs {
			got.add(run.gosentinel.routes[r])
			peer.add(run.peer.routes[r])
			excused += run.excused(route(r))
		}
		fmt.Fprintf(w, "  %s\t%d / %d\t%d / %d\t%.1f / %.1f\t%.1f\n", name,
			got.lost, peer.lost, got.returned, peer.returned, got.outage.Seconds(), peer.outage.Seconds(), excused.Seconds())
	}
	w.Flush()
	var got, peer int
	for _, run := range runs {
		if !run.gosentinel.converged {
			got++
		}
		if !run.peer.converged {
			peer++
		}
	}
	text.WriteString(failoverCounts(runs))
	text.WriteString(lossReports(runs))
	if got+peer > 0 {
		fmt.Fprintf(&text, "  Groups that did not converge: %d / %d\n", got, peer)
	}
	return text.String()
}

// summary has the totals, and lists every run in which gosentinel was clearly worse.
func summary(seeds []int, results []series) string {
	var text strings.Builder
	first := firstRuns(results)
	fmt.Fprintf(&text, "Totals of the first runs of %d seeds:\n%s", len(first), table(first...))
	for k, runs := range results {
		verdict := "occasional"
		if runs.fails() {
			verdict = "FAILED"
		}
		for number, run := range runs {
			if symptoms := run.symptoms(); len(symptoms) > 0 {
				fmt.Fprintf(&text, "%s: seed %d, run %d of %d: %s %s\n", verdict, seeds[k], number+1, len(runs), strings.Join(symptoms, ", "), run.logs)
			}
		}
	}
	return text.String()
}

func failoverCounts(runs []comparison) string {
	var got, peer, needless, peerNeedless int
	for _, run := range runs {
		got += run.gosentinel.failovers
		peer += run.peer.failovers
		needless += run.gosentinel.needlessFailovers
		peerNeedless += run.peer.needlessFailovers
	}
	return fmt.Sprintf("  Failovers: %d / %d, of a master that served throughout: %d / %d\n", got, peer, needless, peerNeedless)
}

// lossReports counts the runs with the finding lost-writes, or returns "" if there is none.
func lossReports(runs []comparison) string {
	reported, harmless := 0, 0
	for _, run := range runs {
		if run.gosentinel.lostWrites == "" {
			continue
		}
		reported++
		if !slices.ContainsFunc(run.gosentinel.routes[:], func(d damage) bool { return d.lost+d.returned > 0 }) {
			harmless++
		}
	}
	if reported == 0 {
		return ""
	}
	return fmt.Sprintf("  Runs with lost-writes: %d, of which %d lost nothing\n", reported, harmless)
}
