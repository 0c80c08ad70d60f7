package property

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var (
	seed        = flag.Uint64("seed", 1, "the seed of the random schedules, and of the choices within each event")
	duration    = flag.Duration("duration", 0, "how long TestRandomSchedules starts new rounds; 0 skips it")
	schedule    = flag.String("rounds", fixedSchedule, "the rounds of TestSchedule, as EVENT or EVENT+CONDITION, separated by commas")
	realProxies = flag.Int("real-proxies", 10, "how many of the 1,030 short-lived proxies are processes")
	logDir      = flag.String("logs", "", "absolute directory in which to keep the logs of each group")
)

const fixedSchedule = "idle+module-errors,master-crash+dns-refused,replica-crash+command-errors,sentinel-crash," +
	"master-power-cut+dns-silent,master-hang,link-cut+dns-silent,replica-isolated,master-isolated+command-errors,network-outage," +
	"switchovers+dns-silent,maintenance-replicas,maintenance-master,maintenance-all,hasty-restarts,short-lived-proxies,master-crash+module-errors"

func TestMain(m *testing.M) { os.Exit(netns.Main(m)) }

// round is one event under one condition.
type round struct {
	event     event
	condition condition
}

func (r round) String() string { return strings.TrimSuffix(r.event.name+"+"+r.condition.name, "+") }

func parseRounds(text string) (rounds []round, err error) {
	for name := range strings.SplitSeq(text, ",") {
		eventName, conditionName, _ := strings.Cut(name, "+")
		e := slices.IndexFunc(events, func(e event) bool { return e.name == eventName })
		c := slices.IndexFunc(conditions, func(c condition) bool { return c.name == conditionName })
		if e < 0 || c < 0 {
			return nil, fmt.Errorf("unknown round %q; the package comment lists the events and conditions", name)
		}
		rounds = append(rounds, round{events[e], conditions[c]})
	}
	return rounds, nil
}

// randomRounds returns every event once, in a random order. About half of them have a condition.
func randomRounds(random *rand.Rand) (rounds []round) {
	for _, k := range random.Perm(len(events)) {
		r := round{events[k], conditions[0]}
		if random.IntN(2) == 0 || r.event.name == "idle" {
			r.condition = conditions[1+random.IntN(len(conditions)-1)]
		}
		rounds = append(rounds, r)
	}
	return rounds
}

func TestFixedScheduleHasEveryEventAndCondition(t *testing.T) {
	tier.Quick(t)
	rounds, err := parseRounds(fixedSchedule)
	require.NoError(t, err)
	for _, e := range events {
		require.True(t, slices.ContainsFunc(rounds, func(r round) bool { return r.event.name == e.name }), e.name)
	}
	for _, c := range conditions {
		require.True(t, slices.ContainsFunc(rounds, func(r round) bool { return r.condition.name == c.name }), c.name)
	}
}

func TestSchedule(t *testing.T) {
	tier.Gate(t)
	netns.Needs(t)
	fixture.NeedsRedis(t)
	rounds, err := parseRounds(*schedule)
	require.NoError(t, err)
	g := startGroup(t, fixture.Programs, *seed)
	for _, r := range rounds {
		g.play(r)
	}
}

func TestRandomSchedules(t *testing.T) {
	tier.OnRequest(t)
	if *duration == 0 {
		t.Skip("pass -duration to run this test")
	}
	netns.Needs(t)
	fixture.NeedsRedis(t)
	fixture.Admit(t) // for all servers together, so that they run in parallel
	t.Logf("seed %d", *seed)
	for k, server := range []testbed.Programs{fixture.Programs, fixture.Server(t, "redis-8"), fixture.Server(t, "valkey-9")} {
		t.Run(server.Release.String(), func(t *testing.T) {
			t.Parallel()
			deadline := time.Now().Add(*duration)
			random := rand.New(rand.NewPCG(*seed, uint64(k)))
			g := startGroup(t, server, random.Uint64())
			var rounds []round
			for time.Now().Before(deadline) {
				if len(rounds) == 0 {
					rounds = randomRounds(random)
				}
				g.play(rounds[0])
				rounds = rounds[1:]
			}
		})
	}
}
