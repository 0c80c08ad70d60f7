package rollout

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/ops/progress"
	"gosentinel/internal/testkit/tier"
)

var rotateInternal = Options{Rotate: []string{"internal"}}

// failAt makes the request with that number, from 1, among the installs and password tests fail after it
// has taken effect. At each request, the hosts must be able to log in to each other.
func (s *site) failAt(number int) {
	s.fault = func(request string) error {
		for _, pair := range []string{"ab", "bc", "ca"} {
			require.Empty(s.t, s.hosts[pair[:1]].files.Incompatibility(s.hosts[pair[1:]].files), request)
		}
		if !strings.HasPrefix(request, "install") && !strings.HasPrefix(request, "check") {
			return nil
		}
		number--
		if number == 0 {
			return ErrUnreachable
		}
		return nil
	}
}

func (s *site) requireRotated(before hostplan.Files) {
	s.t.Helper()
	for _, name := range hostplan.InternalPasswords {
		require.Len(s.t, strings.Fields(s.file("a", name)), 1, name)
		require.NotEqual(s.t, string(before[name]), s.file("a", name))
		require.Equal(s.t, s.file("a", name), s.file("b", name))
		require.Equal(s.t, s.file("a", name), s.file("c", name))
	}
	require.Equal(s.t, string(before["app.pass"]), s.file("a", "app.pass"))
}

// Rule: M-130, M-131.
func TestRotateInternalPasswords(t *testing.T) {
	s := runningSite(t)
	before, prompts := s.hosts["a"].files, 0
	require.NoError(t, s.apply("own", Options{Rotate: []string{"internal"}, DryRun: true}))
	require.Contains(t, s.output, "Then, on every host: retire the old password of hello,peer,replica,sentinel,server")
	s.applies("own")
	s.did("")

	s.failAt(0)
	require.NoError(t, s.apply("own", Options{Rotate: []string{"internal"}, Confirm: func() error { prompts++; return nil }}))
	require.Equal(t, 1, prompts)
	s.did("install b, install c, install a" + strings.Repeat(", install b, install c, install a", 2))
	s.requireRotated(before)
	for _, name := range hostplan.InternalPasswords {
		require.NotContains(t, fmt.Sprint(s.output), strings.TrimSpace(s.file("a", name)))
	}
	s.applies("own")
	s.did("")
}

// Rule: M-121.
func TestRotationShowsItsChecks(t *testing.T) {
	s := runningSite(t)
	current, shown := map[string]string{}, map[string]bool{}
	s.fault = func(request string) error {
		if strings.HasPrefix(request, "check") {
			shown[current[request[len(request)-1:]]] = true
		}
		return nil
	}
	report := func(subject string, step progress.Step) { current[subject] = step.Action }
	require.NoError(t, s.apply("own", Options{Rotate: []string{"peer"}, Report: report}))
	delete(shown, "") // before the delivery
	require.Equal(t, map[string]bool{"checking the files": true, "testing the passwords": true}, shown)
}

// Rule: M-130, M-131.
func TestInterruptedRotation(t *testing.T) {
	tier.Gate(t)
	// Each step has three checks, installs and password tests. This fails one of each kind.
	for number := 8; number <= 33; number += 3 {
		for _, next := range []string{"own", "clone"} {
			t.Run(fmt.Sprint(number, " ", next), func(t *testing.T) {
				s := runningSite(t)
				s.sh("cp -a own clone", "rm -r clone/private/*.pass clone/.applied clone/a clone/b clone/c")
				before := s.hosts["a"].files
				s.failAt(number)
				require.ErrorIs(t, s.apply("own", rotateInternal), ErrUnreachable)
				if number%2 == 0 {
					s.applies(next)
					require.Len(t, strings.Fields(s.file("a", "peer.pass")), 1, "any run finishes the rotation")
				}
				require.NoError(t, s.apply(next, rotateInternal))
				s.requireRotated(before)
				s.applies("own")
				s.did("")
			})
		}
	}
}

// Rule: M-131.
func TestRotationWaitsForEveryHost(t *testing.T) {
	s := runningSite(t)
	s.fault = func(request string) error {
		if request == "install c" {
			s.hosts["c"].pendingPassword = "rejects password 2"
		}
		return nil
	}
	for range 2 {
		require.ErrorContains(t, s.apply("own", rotateInternal), "rejects password 2")
		require.Equal(t, hostplan.Accepted, hostplan.StageOf([]byte(s.sh("cat own/private/peer.pass"))))
	}
}

// Rule: M-131.
func TestRejectedStepUndoesOnlyThatStep(t *testing.T) {
	s := runningSite(t)
	s.fault = func(request string) error {
		files := s.hosts["a"].files
		if request == "check a" && hostplan.StageOf(files["peer.pass"]) == hostplan.Sent {
			s.hosts["a"].rejects = "appendonly"
		}
		return nil
	}
	require.ErrorIs(t, s.apply("own", rotateInternal), ErrRejected)
	require.Equal(t, hostplan.Sent, hostplan.StageOf(s.hosts["a"].files["peer.pass"]))
	require.Equal(t, s.file("a", "peer.pass"), s.file("b", "peer.pass"))
}

// Rule: M-130.
func TestRotateAndRetireAClientPassword(t *testing.T) {
	s := runningSite(t)
	rotate, retire := Options{Rotate: []string{"app", "exporter"}}, Options{Retire: []string{"app"}}
	old := strings.TrimSpace(s.file("a", "app.pass"))
	s.sh(`sed -i 's/$/\r/' own/private/app.pass`)
	s.failAt(11)
	require.Error(t, s.apply("own", rotate))
	require.Equal(t, old, s.sh("cat own/clients/app.pass"))
	require.ErrorContains(t, s.apply("own", retire), "--rotate app")

	require.NoError(t, s.apply("own", rotate))
	added := s.sh("cat own/clients/app.pass")
	require.NoError(t, s.apply("own", rotate))
	s.did("")
	require.Contains(t, fmt.Sprint(s.output), "app-url")
	s.applies("own")
	require.Contains(t, fmt.Sprint(s.output), "--retire app")
	require.Equal(t, added+"\n"+old+"\n", s.file("c", "app.pass"))

	for range 2 {
		require.NoError(t, s.apply("own", retire))
		require.Equal(t, added+"\n", s.file("c", "app.pass"))
	}
	s.did("")
	require.Len(t, strings.Fields(s.file("c", "exporter.pass")), 2)
}

// Rule: M-130.
func TestRotationRefusals(t *testing.T) {
	s := runningSite(t)
	s.sh("echo unused >own/private/unused.pass", "sed -i 's/^masterauth-file.*//' own/supervisor.conf")
	const showPasswords = "cat own/private/*.pass"
	before := s.sh(showPasswords)
	for reason, o := range map[string]Options{
		`no secret "pear"`:        {Rotate: []string{"pear"}},
		"while a host is skipped": {Rotate: []string{"peer"}, Skip: []string{"c"}},
		"only for passwords that": {Retire: []string{"peer"}},
		"in separate runs":        {Rotate: []string{"app"}, Retire: []string{"app"}},
		"no user of the servers":  {Rotate: []string{"unused"}},
		"masterauth-file":         {Rotate: []string{"replica"}},
		"canceled":                {Rotate: []string{"peer"}, Confirm: func() error { return errors.New("canceled") }},
	} {
		s.hosts["a"].adjust = func(p *Plan) { p.Restarts = hostplan.Restarts{} }
		s.hosts["b"].adjust = s.hosts["a"].adjust
		require.ErrorContains(t, s.apply("own", o), reason)
		s.did("")
		require.Equal(t, before, s.sh(showPasswords))
	}
}

// Rule: M-131.
func TestAgentTestsPasswords(t *testing.T) {
	m := newMachine(t)
	server := m.startServer()
	m.files["supervisor.conf"] = append(m.files["supervisor.conf"], "user-pass-file app=app.pass\nmasterauth-file replica.pass\n"...)
	m.files["replica.pass"] = []byte("r\n")
	m.installs()
	m.connect()
	pending := func() string {
		return m.does(request{Action: actionPasswords, PasswordFiles: []string{"app.pass", "replica.pass"}}).Pending
	}
	change := func(command ...string) {
		_, err := server.Do(command...)
		require.NoError(t, err)
	}
	require.Contains(t, pending(), "does not send the first password in replica.pass")
	change("CONFIG", "SET", "masterauth", "r")
	require.Empty(t, pending())
	m.write("/etc/gosentinel/m/app.pass", "new\n")
	require.Contains(t, pending(), "rejects password 1 in app.pass")
	change("ACL", "SETUSER", "app", ">new", "-ping")
	require.Contains(t, pending(), "still accepts an old password of app")
	change("ACL", "SETUSER", "app", "<a")
	require.Empty(t, pending())
}
