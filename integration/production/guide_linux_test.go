package production

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/testkit/workload"
)

// Rule: M-6, M-11, M-12, M-13, M-20, M-21, M-22, M-23.
func TestProductionGuide(t *testing.T) {
	t.Parallel()
	t.Run("default", func(t *testing.T) {
		t.Parallel()
		fixture.NeedsRedis(t)
		followGuide(newSite(t, fixture.Programs))
	})
	if tier.Includes(t, tier.NightlyTier) {
		t.Run("valkey", func(t *testing.T) {
			t.Parallel()
			followGuide(newSite(t, fixture.Server(t, "valkey")))
		})
	}
}

// Rule: M-20.
func TestInitOptions(t *testing.T) {
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	options := " --no-tls --async --server-port 7000 --proxy-port 7001 --sentinel-port 7002 --probe-port 7003"
	s.run(printedCommands(s.run(s.commands("Create the group")[0] + options))...)
	require.Contains(t, s.run(apply), "no change")
	require.Regexp(t, `^redis://app:\w+@[\d.]+:7001$`, s.run("cat mymaster/clients/url"))
	require.Contains(t, s.run(`redis-cli -u "$(cat mymaster/clients/url)" SET k v`), "OK")
	require.Regexp(t, `sync-replicas +0`, s.hosts[0].run("gosentinel config get mymaster gosentinel-sync-replicas"))
}

func followGuide(s *site) {
	s.create()
	group := s.hosts[:3]
	s.survive("crashed server", func() { s.master().run(`pkill -KILL -x "redis-server|valkey-server"`) })
	s.survive("rolling restart", s.rebootEachHost)
	require.Regexp(s.t, `(?s)# Replication.*OK 3 usable Sentinels`, s.run(s.commands("Run commands on a server")...))
	s.checkPermissions()
	s.cutAllPower(group)
	s.survive("shutdown of all hosts", func() { each(group, (*host).BeginShutdown, (*host).AwaitShutdown, (*host).Boot) })
	s.survive("power cut of the master's host, and a new disk", func() { s.replaceDisk(s.master()) })
	s.backUpAndRestore()
}

func (s *site) rebootEachHost() {
	for _, h := range s.hosts[:3] {
		h.BeginShutdown()
		h.AwaitShutdown()
		h.Boot()
		s.awaitReady(h)
	}
}

// cutAllPower verifies the writes that must survive, and then starts a new application.
func (s *site) cutAllPower(group []*host) {
	durable := s.writer.Checkpoint()
	time.Sleep(workload.EverysecLoss)
	each(group, (*host).Freeze, (*host).CutPower)
	s.writer.Stop()
	each(group, (*host).Boot)
	s.awaitReady(group...)
	require.NoError(s.t, s.writer.VerifyUpTo(durable, patience))
	require.Contains(s.t, s.run(s.master().admin("6379", "FLUSHALL")), "OK")
	s.startApplication()
}

// backUpAndRestore uses a replica's host, so the restore must move the master first.
//
// Rule: M-46.
func (s *site) backUpAndRestore() {
	h := s.hosts[0]
	if s.master() == h {
		h = s.hosts[1]
	}
	s.writer.Stop()
	h.run("systemctl is-active gosentinel-backup@mymaster.timer && touch -d 2020-01-01 /etc/gosentinel/mymaster/backup.env")
	require.Contains(s.t, h.run("gosentinel doctor --check backup-overdue"), "no scheduled backup")
	advice := h.advice("backup-overdue")
	require.Len(s.t, advice, 2)
	h.run(advice[1]) // the first command is journalctl, and the test hosts have no journald
	// The supervisor withdraws its report within seconds.
	h.run(`timeout 90 sh -c "until gosentinel doctor --check backup-overdue --fail-on warning; do sleep 1; done"`)
	require.Contains(s.t, s.run(s.master().admin("6379", "FLUSHALL")), "OK")
	h.run("gosentinel restore mymaster /var/lib/gosentinel-backup/mymaster/*.rdb --yes")
	require.NoError(s.t, s.writer.Verify(patience))
	s.undoFlush(h)
}

// Rule: M-86.
func (s *site) undoFlush(master *host) {
	at := strings.TrimSpace(master.script("sleep 1; date -u +%FT%TZ; sleep 1"))
	require.Contains(s.t, s.run(master.admin("6379", "FLUSHALL")), "OK")
	adapt := strings.NewReplacer("10m", at, "cart:", "", "restore mymaster", "restore mymaster --yes")
	for _, heading := range []string{"Bring back some keys", "Find the time", "Save an earlier second", "Return the whole group"} {
		master.script(adapt.Replace(strings.Join(s.commands(heading), "\n")))
		require.NoError(s.t, s.writer.Verify(patience))
	}
}

// each finishes a step on all hosts before the next.
func each(hosts []*host, steps ...func(*host)) {
	for _, step := range steps {
		for _, h := range hosts {
			step(h)
		}
	}
}

// renameCommands makes an edit that many hardening guides recommend.
const renameCommands = `printf '%s\n' 'rename-command KEYS ""' 'rename-command FLUSHDB WIPEDB' >>mymaster/server.conf`

func (s *site) create() {
	commands := s.commands("Create the group")
	require.Len(s.t, commands, 2)
	if s.programs.Release.Is("valkey") {
		commands[0] += " --valkey"
	}
	begin := time.Now()
	require.Equal(s.t, commands[1:], printedCommands(s.run(commands[0])))
	s.run(renameCommands)
	s.run(commands[1:]...)
	s.startApplication()
	s.t.Logf("%d commands; first write after %d ms", len(commands), time.Since(begin).Milliseconds())
	require.NoError(s.t, s.writer.AwaitFinishedJob(patience))
	s.awaitReady(s.hosts[:3]...)
	require.Contains(s.t, s.run(s.commands("Connect without a local proxy")...), "OK")
	fixture.Until(s.t, patience, func() error {
		_, err := s.try(s.commands("Check the group")...)
		return err
	})
}

func printedCommands(output string) []string {
	return regexp.MustCompile(`gosentinel apply .*`).FindAllString(output, -1)
}

// checkPermissions fails if a generated user lacks a permission that its program has needed.
func (s *site) checkPermissions() {
	for _, h := range s.hosts[:3] {
		for _, port := range []string{"6379", "26379"} {
			require.Empty(s.t, strings.TrimSpace(s.run(h.admin(port, "ACL LOG"))), "denials on %s:%s", h.IP, port)
		}
	}
}

func (s *site) replaceDisk(h *host) {
	h.CutPower()
	require.NoError(s.t, s.writer.AwaitProgress(50, patience))
	h.Install()
	h.Boot()
	s.run(apply)
}

func (s *site) renew() {
	s.run(s.commands("Renew certificates")...)
	dial := s.dialer()
	for _, h := range s.hosts[:3] {
		block, _ := pem.Decode([]byte(s.run("cat mymaster/renewed/*/" + h.IP + "/tls.crt")))
		renewed, err := x509.ParseCertificate(block.Bytes)
		require.NoError(s.t, err)
		for _, port := range []string{":6379", ":6380", ":26379"} {
			fixture.Until(s.t, patience, func() error {
				conn, err := dial(h.IP + port)
				if err != nil {
					return err
				}
				defer conn.Close()
				if !bytes.Equal(renewed.RawSubjectPublicKeyInfo, conn.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo) {
					return fmt.Errorf("%s%s still has the previous certificate", h.IP, port)
				}
				return nil
			})
		}
	}
}
