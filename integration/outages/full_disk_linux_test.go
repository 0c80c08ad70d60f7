package outages

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/sys/safefile"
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

// Rule: R-8.
func TestReserveLetsTheFileGrowOnAFullDisk(t *testing.T) {
	t.Parallel()
	netns.Needs(t)
	for _, fileSystem := range []disk.FileSystem{disk.Ext4, disk.XFS} {
		t.Run(string(fileSystem), func(t *testing.T) {
			d := disk.New(t, filepath.Join(t.TempDir(), "disk"), fileSystem, 320)
			path := filepath.Join(d.Dir, "sentinel.conf")
			writer := safefile.NewWriter(safefile.OSDisk{}, 0o022, slog.New(slog.DiscardHandler))
			for k, size := range []int{4000, 4001, 3990, 4200, 4100, 9000, 9001, 4000, 13000} {
				content := strings.Repeat(fmt.Sprint(k), size-1) + "\n"
				require.NoError(t, writer.Save(path, []byte(content)), "save %d", k)
				writer.Reserve(path, size)
				saved, err := os.ReadFile(path)
				require.NoError(t, err)
				require.Equal(t, content, string(saved))
				d.Fill()
			}
		})
	}
}
