package outages

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/testkit/tier"
)

// To the group, a host with other internal passwords looks like one that apply has locked out.
//
// Rule: M-132, P-117.
func TestLockedOutHostRefusesClientsAndTakesNoBackup(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	removed := replicas[0]
	m.PowerOff(removed)
	for _, name := range hostplan.InternalPasswords {
		removed.Write(name, "retired-password-of-"+name+"\n")
	}
	m.PowerOn(removed)
	removed.AwaitOutput("it has been removed from "+site.Name, "backup", site.Name, removed.Path("backup.rdb"))
	require.NoFileExists(t, removed.Path("backup.rdb"))
	master.AwaitOutput("Saved", "backup", site.Name, master.Path("backup.rdb"))
	m.Await(func() error {
		conn, err := net.Dial("tcp", removed.ProxyAddr)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		if err == nil {
			conn.Close()
		}
		return errors.Join(errors.New("the proxy does not refuse clients"), err)
	})
}
