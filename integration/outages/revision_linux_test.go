package outages

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

func setRevision(number int, hosts ...*site.Host) {
	for _, h := range hosts {
		h.Write("revision", fmt.Sprintf("version 1\nnumber %d\n", number))
	}
}

func stopHost(t *testing.T, h *site.Host) {
	h.Server.Signal(syscall.SIGTERM)
	require.True(t, h.Server.Wait(site.Patience))
	h.Sentinel.Signal(syscall.SIGTERM)
	require.True(t, h.Sentinel.Wait(site.Patience))
}

func switchTo(s *site.Site, h *site.Host) {
	s.Await(func() error {
		if h.Info()["role"] == "master" {
			return nil
		}
		return h.Command("failover", site.Name, "--coordinated", "--to", h.ServerAddr, "--yes").Run()
	})
	s.AwaitHealthy()
}

// Rule: M-55.
func TestSkippedHostIsReportedAndStaysPromotable(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true, Async: true})
	master, replicas := s.Roles()
	skipped := replicas[0]
	setRevision(6, skipped)
	setRevision(7, master, replicas[1])
	finding := "server " + skipped.ServerAddr + " has revision 6"
	master.AwaitOutput(finding, "status")
	stopHost(t, skipped)
	s.StartMissing()
	require.NoError(t, skipped.Command("ready", "--wait", "2m").Run())
	out, err := skipped.Command("status").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), finding)

	switchTo(s, skipped)
	master.AwaitOutput(finding, "status")

	setRevision(6, s.Hosts...) // a rollback
	for _, h := range s.Hosts {
		s.Await(func() error { return h.Command("status").Run() })
	}
}
