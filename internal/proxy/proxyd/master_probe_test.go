package proxyd

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/service"
)

// Rule: O-132.
func TestMasterProbeReportsOnlyRepeatedFailures(t *testing.T) {
	var p masterProbe
	now := time.Unix(1, 0)
	p.advance(now, "a", nil)
	probe := func(err error) (announce bool) {
		now = now.Add(masterProbePeriod)
		p.advance(now, "a", func() error { return err })
		p.running <- <-p.running // waits for the result
		return p.advance(now, "a", nil)
	}
	refused := errors.New("refused")
	for _, err := range []error{refused, refused, nil, refused, refused} {
		require.False(t, probe(err))
		require.Empty(t, p.problem)
	}
	require.True(t, probe(refused))
	require.Equal(t, "refused", p.problem)
	require.True(t, probe(nil), "the end is announced")
	require.Empty(t, p.problem)

	p.problem = "of the previous master"
	require.True(t, p.advance(now, "b", nil))
	require.Empty(t, p.problem)
}

// Rule: O-132.
func TestMasterProbeFailsForAnUnresolvedName(t *testing.T) {
	const name = "redis.invalid:6379"
	l := &loop{master: engine.Node{Name: name}, probe: masterProbe{master: name}}
	l.probeMaster(context.Background())
	require.ErrorContains(t, <-l.probe.running, "not resolved")
}

// Rule: O-132, P-116.
func TestMasterErrorSurvivesTheAnnouncement(t *testing.T) {
	const problem = "dial tcp [::1]:1: a=b, 50% + more"
	p := masterProbe{problem: problem}
	a := Announcement{ID: "id", Master: "mm"}
	name := p.announcedIn(a.ClientName())
	require.NotRegexp(t, `[ =]`, name)
	parsed, ok := ParseAnnouncement(name)
	require.True(t, ok)
	require.Equal(t, "mm", parsed.Master)
	require.Equal(t, problem, parsed.MasterError)
}

// Rule: O-146.
func TestProbeDoesNotHideAnotherServersFailure(t *testing.T) {
	p := masterProbe{master: "a:1", problem: "it closes new connections"}
	paused := service.Failure{Cause: "no reply", Server: "b:1"}
	require.Equal(t, paused, p.explain(paused))
	paused.Server = p.master
	require.Equal(t, p.problem, p.explain(paused).Cause)
	require.False(t, p.explain(paused).IsPartial)
	require.True(t, p.explain(service.Failure{}).IsPartial)
}

// Rule: O-132, SY-18.
func TestNewMasterIsTestedAfterItsClientsHaveConnected(t *testing.T) {
	var probe masterProbe
	var login loginCheck
	now := time.Unix(1, 0)
	// untilTests returns when the probe and the test of the login begin.
	untilTests := func(subject loginSubject) (probed, loggedIn time.Duration) {
		for waited := time.Second; probed == 0 || loggedIn == 0; waited += time.Second {
			now = now.Add(time.Second)
			probe.advance(now, subject.master.Addr, func() error { return nil })
			if probe.running != nil && probed == 0 {
				probed = waited
			}
			if login.begin(now, subject, false) && loggedIn == 0 {
				loggedIn = waited
			}
		}
		return probed, loggedIn
	}
	subject := loginSubject{}
	subject.master.Addr = "first"
	probed, loggedIn := untilTests(subject)
	require.LessOrEqual(t, max(probed, loggedIn), 2*time.Second)

	subject.master.Addr = "second"
	probed, loggedIn = untilTests(subject)
	require.Greater(t, min(probed, loggedIn), 5*time.Second)
	require.LessOrEqual(t, max(probed, loggedIn), masterProbePeriod+time.Second)

	require.True(t, probe.isUndecided(), "the proxy must not become dormant yet")
	probe.record(now, nil)
	require.False(t, probe.isUndecided())

	subject.password = "rotated"
	_, loggedIn = untilTests(subject)
	require.Equal(t, time.Second, loggedIn)
}

// Rule: O-132.
func TestNewMasterThatClientsCannotReachIsProbedImmediately(t *testing.T) {
	now := time.Unix(1, 0)
	p := masterProbe{master: "former"}
	p.advance(now, "new", nil)
	starts := func(unreachable string) bool {
		p.hurry(unreachable)
		p.advance(now, "new", func() error { return nil })
		return p.running != nil
	}
	require.False(t, starts(""))
	require.False(t, starts("former"))
	require.True(t, starts("new"))
	p.record(now, errors.New("refused"))
	require.False(t, starts("new"), "a repeat keeps its period")

	p.record(now, nil)
	require.False(t, starts("new"), "so does the probe of a master that has passed one")
}
