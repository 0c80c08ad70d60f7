package outages

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/tier"
)

// The journalctl command that status prints for a failed snapshot shows the server's reason.
//
// Rule: O-142.
func TestInitShardsSuggestTheServerLog(t *testing.T) {
	tier.Nightly(t)
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	s := systemd.New(t, bed, 3)
	var ips []string
	for _, h := range s.Hosts {
		ips = append(ips, h.IP)
	}
	host := s.Hosts[0]
	host.StartJournald()
	s.Run("gosentinel init shop --shards 3 --no-tls "+strings.Join(ips, " "), "gosentinel apply shop")

	// The server cannot rename its snapshot over a directory.
	host.Run("cd /var/lib/gosentinel-server/shop/s1 && rm -f dump.rdb && mkdir dump.rdb")
	host.Run(fmt.Sprintf("REDISCLI_AUTH=$(head -1 /etc/gosentinel/shop/admin.pass) /opt/bin/%s-cli --user admin -h %s -p 7001 BGSAVE SCHEDULE",
		bed.Programs.Release.Product, host.IP))
	var printed string
	fixture.Until(t, site.Patience, func() error {
		status := host.Run("gosentinel status || true")
		commands := fixture.PrintedCommands(status)
		k := slices.IndexFunc(commands, func(command string) bool { return strings.Contains(command, "journalctl") })
		if k < 0 {
			return errors.New("status does not suggest journalctl:\n" + status)
		}
		printed = commands[k]
		require.Contains(t, status, fmt.Sprintf("`%s` on host %s", printed, host.IP))
		return nil
	})
	t.Log("running", printed)
	require.Contains(t, s.Run("ssh "+host.IP+" '"+printed+"'"), "Is a directory")
}
