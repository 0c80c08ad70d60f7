package rollout

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/testkit/tier"
)

func (s *site) replaceDeadC() {
	s.hosts["c"].isDown = true
	s.replaceCWithD()
}

func (s *site) requireLockedOut() {
	s.t.Helper()
	for _, name := range hostplan.InternalPasswords {
		for _, password := range strings.Fields(s.file("c", name)) {
			require.NotContains(s.t, s.file("a", name)+s.file("b", name)+s.file("d", name), password, name)
		}
	}
	require.Equal(s.t, s.file("c", "app.pass"), s.file("a", "app.pass"))
	require.NotContains(s.t, s.file("a", "sentinel.conf"), " c ")
}

// Rule: M-132.
func TestRemovalLocksOutAHostThatItCannotStop(t *testing.T) {
	for name, skip := range map[string][]string{"unreachable": nil, "skipped": {"c"}} {
		t.Run(name, func(t *testing.T) {
			s := runningSite(t)
			s.replaceDeadC()
			require.NoError(t, s.apply("own", Options{Skip: skip, DryRun: true}))
			require.Contains(t, fmt.Sprint(s.output), "c: remove it from the group, and rotate the internal passwords")
			s.did("")
			s.applies("own", skip...)
			s.requireLockedOut()
			require.NotContains(t, fmt.Sprint(s.actions), "restart")
			s.applies("own")
			s.did("")
		})
	}
}

// Rule: M-132.
func TestRemovalOfAStoppedHostRotatesNothing(t *testing.T) {
	s := runningSite(t)
	s.replaceCWithD()
	s.applies("own")
	require.Empty(t, s.hosts["a"].files.Incompatibility(s.hosts["c"].files))
}

// Rule: M-132.
func TestLockoutReplacesThePasswordOfAnUnfinishedRotation(t *testing.T) {
	s := runningSite(t)
	s.failAt(14)
	require.Error(t, s.apply("own", rotateInternal))
	require.Len(t, strings.Fields(s.file("c", "peer.pass")), 2)
	s.fault = nil
	s.replaceDeadC()
	s.applies("own")
	s.requireLockedOut()
}

// Rule: M-132.
func TestInterruptedLockout(t *testing.T) {
	tier.Gate(t)
	for failing := 1; failing <= 15; failing += 2 {
		for _, next := range []string{"own", "clone"} {
			t.Run(fmt.Sprint(failing, " ", next), func(t *testing.T) {
				s := runningSite(t)
				s.replaceDeadC()
				s.sh("cp -a own clone")
				installs := 0
				s.fault = func(request string) error {
					if !strings.HasPrefix(request, "install") {
						return nil
					}
					installs++
					if installs == failing {
						return ErrUnreachable
					}
					return nil
				}
				require.ErrorIs(t, s.apply("own", Options{}), ErrUnreachable)
				s.applies(next)
				s.requireLockedOut()
			})
		}
	}
}

// Rule: M-132.
func TestHostThatReturnsDuringTheLockoutIsStopped(t *testing.T) {
	s := runningSite(t)
	s.replaceDeadC()
	s.fault = func(request string) error {
		if strings.HasPrefix(request, "check passwords") {
			s.hosts["c"].isDown = false
		}
		if strings.HasPrefix(request, "forget") && !s.hosts["c"].isDown && s.hosts["c"].runs {
			return errors.New("c is still running")
		}
		return nil
	}
	require.ErrorContains(t, s.apply("own", Options{}), "still running")
	s.applies("own")
	require.False(t, s.hosts["c"].runs)
}

// Rule: M-132.
func TestLockoutThatIsImpossibleNeedsForce(t *testing.T) {
	s := newSite(t)
	s.sh("sed -i 's/^masterauth-file.*//' own/supervisor.conf")
	s.applies("own")
	s.replaceDeadC()
	s.refuses("own", "If it will never start again, add --force")
	require.NoError(t, s.apply("own", Options{Force: true}))
	require.NotEqual(t, s.file("c", "peer.pass"), s.file("a", "peer.pass"))
	require.Equal(t, s.file("c", "replica.pass"), s.file("a", "replica.pass"))
}

// Rule: M-132.
func TestLockedOutHostCanBeAddedAgain(t *testing.T) {
	s := runningSite(t)
	s.replaceDeadC()
	s.applies("own")
	s.hosts["c"].isDown = false
	s.must(bootstrap.Add(s.path("own"), "m", []string{"c"}, time.Now()))
	s.applies("own")
	require.Empty(t, s.hosts["a"].files.Incompatibility(s.hosts["c"].files))
}
