package production

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Debian's Python has the packaged redis-py, and need not be the first on PATH.
const debianPython = "/usr/bin/python3"

// The application follows the printed steps on the fourth host, and uses a library's default options.
//
// Rule: M-67.
func TestApplicationSurvivesAnyHost(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	fixture.Needs(t, exec.Command("/usr/sbin/haproxy", "-v").Run() == nil, "haproxy")
	fixture.Needs(t, exec.Command("/usr/sbin/nft", "-v").Run() == nil, "nft")
	fixture.Needs(t, exec.Command(debianPython, "-c", "import redis").Run() == nil, "python3-redis")
	t.Run("group", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, fixture.Programs)
		commands := s.commands("Create the group")
		steps := s.commands("Connect an application")
		for _, command := range commands {
			require.Equal(t, steps, printedSteps(s.run(command)), command)
		}
		s.installHAProxy("mymaster", steps)
		victims := s.hosts[:1] // the first master
		if tier.Includes(t, tier.NightlyTier) {
			victims = s.hosts[:3]
		}
		for k, h := range victims {
			if k > 0 {
				victims[k-1].Boot()
				s.awaitReady(s.hosts[:3]...)
			}
			require.Contains(t, s.loseHostUnderApplication("mymaster", h), "lost writes: 0")
		}
		s.checkThatConnectionsSurvive("mymaster")
		if !tier.Includes(t, tier.NightlyTier) {
			return
		}
		// After a reload, only TCP can end the connections of the former process.
		s.hosts[2].Boot()
		s.awaitReady(s.hosts[:3]...)
		reloadAndFreeze := func() {
			s.hosts[3].run("systemctl reload haproxy")
			s.hosts[0].Freeze()
		}
		require.Contains(t, s.runApplication("mymaster", "reloaded", reloadAndFreeze, s.hosts[0].CutPower), "lost writes: 0")
	})
	if !tier.Includes(t, tier.NightlyTier) {
		return
	}
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, fixture.Programs)
		output := s.run(s.commands("Create a cluster")...)
		s.installHAProxy("shop", printedSteps(output)[:4])
		require.Contains(t, s.loseHostUnderApplication("shop", s.hosts[0]), "lost writes:") // it is asynchronous
	})
}

// printedSteps returns the indented commands that install HAProxy.
func printedSteps(output string) (steps []string) {
	for _, match := range regexp.MustCompile(`(?m)^  ((?:sudo|echo) .*)`).FindAllStringSubmatch(output, -1) {
		steps = append(steps, match[1])
	}
	return steps
}

// installHAProxy runs the steps on the fourth host. That has the package's files, but no journald.
func (s *site) installHAProxy(group string, steps []string) {
	h := s.hosts[3]
	for _, name := range []string{"haproxy.cfg", "ca.crt", "local-url"} {
		h.Write("var/tmp/"+name, read(s.t, s.bed.Dir+"/"+group+"/clients/"+name), 0o600)
	}
	unit := read(s.t, "/lib/systemd/system/haproxy.service")
	h.Write("var/units/haproxy.service", regexp.MustCompile(`BindReadOnlyPaths=.*`).ReplaceAllString(unit, ""), 0o644)
	require.Equal(s.t, "sudo apt install -y haproxy", steps[0])
	h.run("mkdir -p /var/lib/haproxy /run/haproxy && systemctl daemon-reload")
	h.script(strings.ReplaceAll(strings.Join(steps[1:], "\n"), "sudo ", ""))
	require.Contains(s.t, h.script(s.block("Connect an application", 2)...), "OK")
	require.NotContains(s.t, h.run("cat /var/log/haproxy.log"), "WARNING")
}

// checkThatConnectionsSurvive interrupts the application host's own network, and then reloads HAProxy.
// A closed connection would lose the element of a blocking pop that is in flight.
func (s *site) checkThatConnectionsSurvive(group string) {
	h := s.hosts[3]
	h.Write("var/tmp/outage.nft", "table ip outage {\nchain in { type filter hook input priority 0; iif != lo drop; }\n}\n", 0o600)
	report := s.runApplication(group, "outage", func() {
		// The outage is longer than the 1.9 s in which HAProxy gives up a single host.
		h.run("/usr/sbin/nft -f /var/tmp/outage.nft && sleep 2.5 && /usr/sbin/nft delete table ip outage")
		h.run("sleep 1 && systemctl reload haproxy") // the old process needs a second in which it could close them
	}, func() {})
	require.Contains(s.t, report, "errors: 0; lost writes: 0")
}

// loseHostUnderApplication cuts a host's power, and returns the application's report once it has resumed.
func (s *site) loseHostUnderApplication(group string, victim *host) string {
	return s.runApplication(group, "without-"+victim.IP, victim.Freeze, victim.CutPower)
}

// runApplication returns the application's report on a fault. The idle connections are used after its first step.
func (s *site) runApplication(group, name string, beginFault, completeFault func()) string {
	clients := s.bed.Dir + "/" + group + "/clients/"
	application, err := s.bed.Program("application-"+name, slices.Concat(s.hosts[3].Wrapper(),
		[]string{"env", "SSL_CERT_FILE=" + clients + "ca.crt", debianPython, "-c", read(s.t, "testdata/default_client.py"), read(s.t, clients+"local-url")})...)
	require.NoError(s.t, err)
	fixture.Logged(s.t, application, "ready")
	beginFault()
	application.Signal(syscall.SIGUSR1)
	completeFault()
	require.True(s.t, application.Wait(patience), "%s: the application hangs", name)
	report := application.Tail(1 << 10)
	s.t.Logf("%s: %s", name, report)
	return report
}
