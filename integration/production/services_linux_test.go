package production

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// suggested runs a command that a guide gives in running text or in a table.
func (h *host) suggested(page, command string) string {
	t := h.site.t
	t.Helper()
	require.Regexp(t, "`(sudo )?"+regexp.QuoteMeta(command)+"`", read(t, "../../docs/guides/"+page))
	return h.run(command)
}

func (h *host) unitStates() []string {
	return strings.Fields(h.run("systemctl is-active gosentinel-server@mymaster gosentinel@mymaster || true"))
}

func startGroupWithApplication(t *testing.T) *site {
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	for _, h := range s.hosts[:3] {
		h.StartJournald()
	}
	s.run(s.commands("Create the group")...)
	s.awaitReady(s.hosts[:3]...)
	s.startApplication()
	return s
}

// The commands under "Start, stop and inspect the services" have the effects that the guide states.
func TestServiceCommands(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const guide = "operations.md"
	s := startGroupWithApplication(t)
	status := s.hosts[0].suggested(guide, "systemctl status gosentinel-server@mymaster gosentinel@mymaster")
	require.Equal(t, 2, strings.Count(status, "active (running)"), status)
	logs := s.hosts[0].suggested(guide, "journalctl -u 'gosentinel*'")
	require.Contains(t, logs, "Ready to accept connections", "the server's log")
	require.Contains(t, logs, "+monitor", "the Sentinel's log")

	s.survive("stop and start the master", func() {
		old := s.master()
		old.suggested(guide, "systemctl stop gosentinel-server@mymaster")
		require.NotSame(t, old, s.master())
		require.Equal(t, []string{"inactive", "active"}, old.unitStates())
		old.suggested(guide, "systemctl start --no-block gosentinel-server@mymaster")
	})
	s.survive("restart the master", func() {
		old := s.master()
		old.suggested(guide, "systemctl restart gosentinel-server@mymaster")
		require.NotSame(t, old, s.master())
	})
	master := s.master()
	s.survive("stop and start the Sentinel on the master's host", func() {
		master.suggested(guide, "systemctl stop gosentinel@mymaster")
		require.Equal(t, []string{"active", "inactive"}, master.unitStates())
		master.suggested(guide, "systemctl start gosentinel@mymaster")
	})
	require.Same(t, master, s.master())
	s.survive("stop and start the whole group", func() {
		for _, command := range []string{
			"systemctl stop --no-block gosentinel-server@mymaster", "systemctl stop gosentinel-server@mymaster",
			"systemctl stop gosentinel@mymaster", "systemctl start --no-block gosentinel-server@mymaster",
		} {
			for _, h := range s.hosts[:3] {
				h.run(command)
			}
		}
	})
}

// The steps under "A server hangs" find a stopped master, and both remedies bring it back.
func TestHungServerRunbook(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	const guide = "troubleshooting.md"
	s := startGroupWithApplication(t)
	hang := func() (hung *host, pid string) {
		hung = s.master()
		list := func() []string {
			return strings.Fields(strings.Split(hung.suggested(guide, "ps -o pid,stat,pcpu,cmd -C redis-server,valkey-server"), "\n")[1])
		}
		pid = list()[0]
		hung.run("kill -STOP " + pid)
		fixture.Until(t, patience, func() error {
			if s.master() == hung {
				return errors.New("the hung server is still the master")
			}
			if status := hung.run("gosentinel status mymaster || true"); !strings.Contains(status, "down: no reply") {
				return errors.New(status)
			}
			return nil
		})
		require.Regexp(t, "^T", list()[1])
		require.Equal(t, []string{"active", "active"}, hung.unitStates())
		return hung, pid
	}
	s.survive("resume the server", func() {
		hung, pid := hang()
		hung.run("kill -CONT " + pid)
	})
	s.survive("kill the server", func() {
		hung, _ := hang()
		hung.suggested(guide, "systemctl kill -s KILL gosentinel-server@mymaster")
		require.Contains(t, hung.suggested(guide, "journalctl -eu gosentinel-server@mymaster"), "Ready to accept connections")
	})
}
