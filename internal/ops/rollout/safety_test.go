package rollout

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/replication"
)

// follow repeats a refused run with the flag that its error recommends.
func (s *site) follow(name, advice string) {
	s.t.Helper()
	s.refuses(name, "add "+advice)
	flag, host, _ := strings.Cut(advice, " ")
	o := Options{Skip: strings.Fields(host), Overwrite: flag == "--overwrite", Force: flag == "--force", Restart: flag == "--restart", Revert: flag == "--revert"}
	require.NoError(s.t, s.apply(name, o))
}

// Rule: M-65.
func TestRollbackRestartsNoHostWhileAnotherIsUnready(t *testing.T) {
	s := runningSite(t)
	s.sh(liveEdit, restartEdit)
	s.hosts["a"].rejects = "hz 20"
	s.fault = func(request string) error {
		if request == "reject a" {
			s.hosts["a"].problem = "loading"
		}
		return nil
	}
	require.ErrorContains(t, s.apply("own", Options{}), "A rollback has failed: timed out after 0s: a is not ready: loading")
	s.did("restart b, restart c, reject a")

	// Here only the rollback needs a restart.
	s.hosts["a"].problem = ""
	s.hosts["a"].rejects = "hz 30"
	s.sh("echo 'hz 30' >>own/server.conf")
	for _, h := range s.hosts {
		h.adjust = func(p *Plan) { p.Restarts = hostplan.Restarts{Server: len(s.actions) > 0} }
	}
	require.ErrorContains(t, s.apply("own", Options{Skip: []string{"c"}}), "b: a restart is not safe while a host is skipped")
	s.did("install b, reject a")
}

// Rule: M-52, M-63.
func TestRefusalsNameAFlagThatWorks(t *testing.T) {
	s := runningSite(t)
	b := s.hosts["b"]
	b.adjust = func(p *Plan) { p.Edited = []string{"server.conf"} }
	s.follow("own", "--overwrite")
	b.adjust = func(p *Plan) { p.Data = &hostplan.DataChange{Usage: &hostplan.Usage{Databases: 2}} }
	s.follow("own", "--force")
	b.isDown = true
	s.follow("own", "--skip b")
	require.ErrorContains(t, s.apply("own", Options{Skip: []string{"a", "b", "c"}}), "every host is skipped")
}

// Rule: M-52.
func TestHostThatWasRemovedBeforeTheFirstRun(t *testing.T) {
	s := newSite(t)
	s.replaceCWithD()
	s.hosts["c"].isDown = true
	s.follow("own", "--skip c")
	s.did("install a, install b, install d")
	require.NotContains(t, s.file("a", "sentinel.conf"), " c ")
}

// Rule: M-52.
func TestNewHostsJoinTheGroupOnTheHostsThatTheyReplace(t *testing.T) {
	s := runningSite(t)
	for _, name := range []string{"e", "f"} {
		s.hosts[name] = &fakeHost{site: s, name: name}
	}
	s.must(bootstrap.Add(s.path("own"), "m", []string{"d", "e", "f"}, time.Now()))
	s.must(bootstrap.Remove(s.path("own"), "m", []string{"a", "b", "c"}, time.Now()))
	s.hosts["d"].problem = "full sync"
	require.ErrorContains(t, s.apply("own", Options{}), "d is not ready")
	s.did("install d, install e, install f")
	require.Contains(t, s.file("d", "sentinel.conf"), "monitor m a ")
}

// Rule: M-52.
func TestInterruptionUndoesNothing(t *testing.T) {
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.fault = func(request string) error {
		if request != "install b" {
			return nil
		}
		cancel()
		return errors.New("killed")
	}
	dir, err := bootstrap.Open(s.path("own"))
	require.NoError(t, err)
	defer dir.Close()
	require.ErrorContains(t, Run(ctx, dir, Options{Dial: s.dial, Print: s.print}), "interrupted")
	s.did("install a, install b")
}

// Rule: M-62.
func TestFetchNamesAHostWithoutSources(t *testing.T) {
	s := newSite(t)
	_, err := Fetch(t.Context(), s.dial, "m", "a")
	require.EqualError(t, err, "a has no group named m")
}

// Rule: M-39.
func TestUsersThatCannotUnblockAreNamed(t *testing.T) {
	s := runningSite(t)
	warnings := func() []string {
		s.applies("own")
		return regexp.MustCompile(`Warning: the user .*`).FindAllString(strings.Join(s.output, "\n"), -1)
	}
	s.sh("sed -i.old 's/^user replica on .*/& +@write ~*/' own/server.conf")
	require.Empty(t, warnings())

	s.sh("echo 'user billing on ~billing:* +@all -@dangerous' >> own/server.conf")
	require.Len(t, warnings(), 1)
	require.Regexp(t, `billing .* or else append \+client\|unblock,`, warnings()[0])

	dir, err := bootstrap.Open(s.path("own"))
	require.NoError(t, err)
	s.output = nil
	require.NoError(t, Derive(dir, dir.Hosts, s.print))
	dir.Close()
	require.Contains(t, strings.Join(s.output, "\n"), "the user billing")

	s.sh("sed -i.old 's/^user billing .*/& +client|unblock/' own/server.conf")
	require.Empty(t, warnings())
	s.hosts["b"].adjust = func(p *Plan) { p.Data = &hostplan.DataChange{Program: replication.Version{Major: 6, Minor: 2}} }
	require.Regexp(t, `billing .* or else append \+client\|id,`, warnings()[0])

	s.sh("sed -i.old '/^#gosentinel proxy/d' own/sentinel.conf")
	require.Empty(t, warnings())
}
