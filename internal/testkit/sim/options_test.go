package sim

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/testkit/tier"
)

// These tests give the same routine events to a group with an option and to one without it.

var optionSeeds = flag.Int("option-seeds", 2, "the number of stories of TestOptionIsNoWorseThanItsAbsence")

const (
	// shortestOutage is ten times the period of the slower writer.
	shortestOutage = 10 * clientPeriod
	// outageMargin allows a second for the phase of the PINGs, and as much for a lost election and for a reconnect.
	outageMargin = 3 * time.Second
	// lossMargin is a second of the faster writer's writes, which covers that phase in a network partition.
	lossMargin = 50
	// timings is how often a story must be worse to fail. Each time has other latencies, phases and tie-breaks.
	timings = 3
)

// comparedOption is an option with the outage that its description allows.
type comparedOption struct {
	name string
	// with is what both groups have, and set what only one has.
	with, set func(*conf.Options)
	cost      func(routineEvent) time.Duration
	// signsHellos gives hello-auth require to the group with the option.
	signsHellos bool
}

func setFailback(o *conf.Options) { o.FailbackAfter = testFailbackAfter }

func setUnreachableAfter(o *conf.Options) { o.UnreachableAfter = time.Second }

// switchoverCost is the longest pause of one coordinated switchover.
func switchoverCost(routineEvent) time.Duration { return time.Second }

var comparedOptions = []comparedOption{
	{name: "counts", set: func(o *conf.Options) { o.ExpectedSentinels, o.ExpectedReplicas, o.ForgetAfter = 3, 2, 30*time.Second }},
	{name: "failback-after", set: setFailback, cost: switchoverCost},
	{name: "failback-after with failover-limit", set: setFailback, cost: switchoverCost,
		with: func(o *conf.Options) { o.FailoverLimit = conf.FailoverLimit{Most: 2, Within: time.Hour} }},
	{name: "wait-for-master", set: func(o *conf.Options) { o.WaitForMaster = true },
		cost: func(e routineEvent) time.Duration { return e.withoutCurrentCopy }},
	{name: "refused-after", set: func(o *conf.Options) { o.RefusedAfter = 500 * time.Millisecond }},
	{name: "unreachable-after", set: setUnreachableAfter},
	{name: "unreachable-after with failback-after", set: setUnreachableAfter, with: setFailback},
}

// damage is what one writer has experienced during one event.
type damage struct {
	outage time.Duration
	lost   int
}

var writerNames = [...]string{"the direct client", "the proxy"}

// playStory returns the damage to each writer, and the number of failovers, in each event.
func playStory(story []routineEvent, p *Plan) (damages [][len(writerNames)]damage, failovers []int) {
	g := startRoutineGroup(p)
	w := g.w
	var viaProxy []ack
	w.proxies[0].onAck = func(a ack) { viaProxy = append(viaProxy, a) }
	w.Run(discovery)
	bounds := []time.Duration{w.now}
	for _, event := range story {
		before := w.Promotions()
		event.do(g)
		g.awaitWrites()
		w.Run(event.calm)
		bounds = append(bounds, w.now)
		failovers = append(failovers, w.Promotions()-before)
	}
	kept := map[uint64]bool{}
	for _, id := range g.master().writes {
		kept[id] = true
	}
	for k := range story {
		from, to := bounds[k], bounds[k+1]
		damages = append(damages, [...]damage{damageOf(w.clients[0].acked, from, to, kept), damageOf(viaProxy, from, to, kept)})
	}
	return damages, failovers
}

func damageOf(acks []ack, from, to time.Duration, kept map[uint64]bool) (d damage) {
	last := from
	pauseUntil := func(at time.Duration) {
		if at-last >= shortestOutage {
			d.outage += at - last
		}
		last = at
	}
	for _, a := range acks {
		if a.at >= from && a.at < to {
			pauseUntil(a.at)
			d.lost += b2i(!kept[a.id])
		}
	}
	pauseUntil(to)
	return d
}

// symptoms returns the ways in which the option was clearly worse, with the figures. An advantage in one
// event does not offset a disadvantage in another.
func (o comparedOption) symptoms(story []routineEvent, timing uint64) map[string]string {
	withOption := routinePlan(timing, o.with, o.set)
	if o.signsHellos {
		withOption.Core = withSignedHellos(withOption.Core)
	}
	on, failoversOn := playStory(story, withOption)
	off, failoversOff := playStory(story, routinePlan(timing, o.with))
	found := map[string]string{}
	for k, event := range story {
		if event.sparesMaster && failoversOn[k] > failoversOff[k] {
			found[fmt.Sprint("failover of a serving master in event ", k+1)] = fmt.Sprint(failoversOn[k], " against ", failoversOff[k])
		}
		allowed := outageMargin
		if o.cost != nil {
			allowed += o.cost(event)
		}
		for writer, name := range writerNames {
			got, peer := on[k][writer], off[k][writer]
			if got.outage > peer.outage+allowed {
				found[fmt.Sprintf("outage of %s in event %d", name, k+1)] = fmt.Sprint(got.outage, " against ", peer.outage)
			}
			if got.lost > peer.lost+lossMargin {
				found[fmt.Sprintf("lost writes of %s in event %d", name, k+1)] = fmt.Sprint(got.lost, " against ", peer.lost)
			}
		}
	}
	return found
}

// recurringSymptoms returns the symptoms that appear in every timing.
func (o comparedOption) recurringSymptoms(story []routineEvent, seed uint64) (recurring []string) {
	found := o.symptoms(story, seed*timings)
	for timing := uint64(1); timing < timings && len(found) > 0; timing++ {
		again := o.symptoms(story, seed*timings+timing)
		for symptom := range found {
			if again[symptom] == "" {
				delete(found, symptom)
			}
		}
	}
	for symptom, figures := range found {
		recurring = append(recurring, symptom+": "+figures)
	}
	slices.Sort(recurring)
	return recurring
}

// Rule: E-71, E-72, E-73, G-52, G-54, G-83, G-99, D-8.
func TestOptionIsNoWorseThanItsAbsence(t *testing.T) {
	tier.Slow(t)
	compareOptions(t, comparedOptions, routineStory)
}

func compareOptions(t *testing.T, options []comparedOption, storyOf func(seed uint64) []routineEvent) {
	for _, option := range options {
		for k := range uint64(*optionSeeds) {
			seed := *seedFirst + k
			t.Run(fmt.Sprint(option.name, "/", seed), func(t *testing.T) {
				t.Parallel()
				story := storyOf(seed)
				require.Empty(t, option.recurringSymptoms(story, seed), "%v", story)
			})
		}
	}
}
