package production

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// The hosts are system containers of different sizes, which only a file over /proc/meminfo reveals, as with LXCFS.
//
// Rule: M-141.
func TestLocalFilesFitTheSmallestContainer(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	s.run(s.commands("Create the group")[0], "gosentinel apply mymaster --local")
	hosts := s.hosts[:3]
	setMemory := func(h *host, megabytes int) {
		h.Write("var/meminfo", fmt.Sprintf("MemTotal: %d kB\n", megabytes<<10), 0o644)
	}
	for k, h := range hosts {
		setMemory(h, 1024>>k)
		files, err := filepath.Glob(filepath.Join(s.bed.Dir, "mymaster", h.IP, "*"))
		require.NoError(t, err)
		for _, file := range files {
			h.Write("var/config/mymaster/"+filepath.Base(file), read(t, file), 0o600)
		}
		h.run("mount --bind /var/meminfo /proc/meminfo && chown -R gosentinel /etc/gosentinel/mymaster && " +
			"systemctl enable --now --no-block gosentinel-server@mymaster")
	}
	awaitLimit := func(megabytes int) {
		fixture.Until(t, patience, func() error {
			for _, h := range hosts {
				reply, err := s.try(h.admin("6379", "CONFIG GET maxmemory"))
				if err != nil || !slices.Contains(strings.Fields(reply), fmt.Sprint(megabytes<<20)) {
					return fmt.Errorf("%s replies %q: %v", h.IP, reply, err)
				}
			}
			return nil
		})
	}
	awaitLimit(128)
	require.NotEqual(t, hosts[2], s.master(), "the limit comes from a replica")
	hosts[0].run("gosentinel doctor --check server-drift,memory --fail-on warning")
	setMemory(hosts[2], 2048)
	awaitLimit(256)
}
