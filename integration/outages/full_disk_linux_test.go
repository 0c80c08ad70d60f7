package outages

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/tier"
)

// Rule: R-8.
func TestProxiesWriteWhileTwoDisksAreFull(t *testing.T) {
	t.Parallel()
	fileSystems := []disk.FileSystem{disk.Ext4}
	if tier.Includes(t, tier.NightlyTier) {
		fileSystems = append(fileSystems, disk.XFS)
	}
	for _, fileSystem := range fileSystems {
		t.Run(string(fileSystem), func(t *testing.T) {
			t.Parallel()
			m := start(t, site.Options{Async: true, NoTLS: true}, site.Hardware{FileSystem: fileSystem})
			master, replicas := m.Roles()
			full, healthy := replicas[0], replicas[1]
			// The disks are filled again before each write, as growing logs would do.
			write := func(disks ...*site.Host) error {
				for _, h := range disks {
					m.Disks[h].Fill()
				}
				c, err := healthy.Dial(healthy.ProxyAddr, "app", time.Second)
				if err != nil {
					return err
				}
				defer c.Close()
				_, err = c.Do("SET", "padding", strings.Repeat("x", 9000))
				return err
			}
			m.Await(func() error {
				if err := write(full); err != nil || full.Info() != nil {
					return errors.Join(err, errors.New("the replica with the full disk is still running"))
				}
				return nil
			})
			m.Await(func() error {
				if err := write(full, master); err != nil || healthy.Info()["role"] != "master" {
					return fmt.Errorf("no write on the healthy server: %v", err)
				}
				return nil
			})
			require.Contains(t, full.Sentinel.Tail(1<<20), "this save uses the reserved space")
		})
	}
}
