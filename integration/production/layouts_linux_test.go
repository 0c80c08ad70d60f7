package production

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// awaitReply repeats a command until it prints one line.
func (s *site) awaitReply(command, want string) {
	s.t.Helper()
	fixture.Until(s.t, patience, func() error {
		out, _ := s.try(command)
		if out != want+"\n" {
			return fmt.Errorf("%s: %q", command, out)
		}
		return nil
	})
}

// Rule: M-66.
func TestWitnessGroupSurvivesTheLossOfEachHost(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	group, witness := s.hosts[:3], s.hosts[2]
	require.Contains(t, s.run(s.commands("Two servers and a witness")...), "asynchronous")
	witness.run("! systemctl is-active gosentinel-server@mymaster && gosentinel status && gosentinel doctor")
	for k, lost := range group {
		// Replication is asynchronous, so only a write that both servers have must survive.
		s.awaitReply(lost.admin("6380", "SET before "+lost.IP), "OK")
		each(group[:2], func(h *host) { s.awaitReply(h.admin("6379", "GET before"), lost.IP) })
		lost.CutPower()
		for _, other := range []*host{group[(k+1)%3], group[(k+2)%3]} {
			s.awaitReply(other.admin("6380", "SET during "+lost.IP), "OK")
			s.awaitReply(other.admin("6380", "GET before"), lost.IP)
		}
		lost.Boot()
		s.awaitReady(group...)
	}
	s.run(apply + " --restart")
	s.awaitReply(witness.admin("6380", "GET before"), witness.IP)
}

// startRedisSentinel runs a server and Redis Sentinel under the names of Debian's services.
func (h *host) startRedisSentinel(master string) {
	server := "requirepass old-secret\nmasterauth old-secret\n"
	if h.IP != master {
		server += "replicaof " + master + " 6379\n"
	}
	h.Write("var/old/server.conf", server, 0o600)
	h.Write("var/old/sentinel.conf", "sentinel monitor mymaster "+master+" 6379 2\nsentinel auth-pass mymaster old-secret\n", 0o600)
	const unit = "[Service]\nWorkingDirectory=/var/old\nExecStart=/opt/bin/redis-server /var/old/%s\n[Install]\nWantedBy=multi-user.target\n"
	h.Write("var/units/redis-server.service", fmt.Sprintf(unit, "server.conf"), 0o644)
	h.Write("var/units/redis-sentinel.service", fmt.Sprintf(unit, "sentinel.conf --sentinel"), 0o644)
	h.run("systemctl enable --now redis-server redis-sentinel")
}

// Rule: M-52, M-63.
func TestConvertAndRemoveAGroup(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	group, master := s.hosts[:3], s.hosts[0]
	each(group, func(h *host) { h.startRedisSentinel(master.IP) })
	increment := func(h *host, want int) {
		s.awaitReply("REDISCLI_AUTH=old-secret redis-cli -h "+h.IP+" INCR counter", fmt.Sprint(want))
	}
	increment(master, 1)
	s.fails("needs port 6379.*No host was changed", s.commands("Create the group")...)

	const heading = "Convert hosts that run Redis Sentinel"
	s.run("rm -r mymaster", "echo old-secret >old.pass")
	s.run(s.block(heading, 1)...)
	increment(master, 2)
	s.run(s.block(heading, 2)...)
	for k, h := range group {
		increment(h, 3+k)
	}
	require.Contains(t, s.run("redis-cli -h "+master.IP+" GET counter"), "NOAUTH")
	require.Contains(t, s.run(s.commands("Connect without a local proxy")...), "OK")

	s.run(s.commands("Remove a group")...)
	require.Empty(t, s.onAll(`find /etc/systemd/system /etc/gosentinel /var/lib/gosentinel /var/lib/gosentinel-server -name "*mymaster*"`))
	s.run("rm -r mymaster")
	s.create()
}
