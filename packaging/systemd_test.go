package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// systemd finds no fault with the units, and they can do less than Debian's
// redis-sentinel.service, whose exposure is 1.2.
//
// Rule: O-94.
func TestUnits(t *testing.T) {
	needs(t, "systemd-analyze")
	root := t.TempDir()
	units := filepath.Join(root, "usr/lib/systemd/system")
	require.NoError(t, os.MkdirAll(units, 0o755))
	require.NoError(t, os.MkdirAll(filepath.Join(root, "usr/bin"), 0o755))
	require.NoError(t, os.Symlink("usr/bin", filepath.Join(root, "bin")))
	for _, p := range []string{"gosentinel", "kill", "sh", "systemctl", "timeout"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "usr/bin", p), nil, 0o755))
	}
	for _, target := range []string{"sysinit", "basic", "network-online", "multi-user", "shutdown"} {
		require.NoError(t, os.WriteFile(filepath.Join(units, target+".target"), []byte("[Unit]\nDescription=x\n"), 0o644))
	}
	for _, unit := range []string{"gosentinel.service", "gosentinel-proxy@.service", "gosentinel-proxies.service"} {
		require.NoError(t, os.WriteFile(filepath.Join(units, unit), []byte(read(t, "deploy/systemd/"+unit)), 0o644))
		require.NotRegexp(t, `(?m)^ProcSubset=pid`, read(t, "deploy/systemd/"+unit), "it hides somaxconn, so the listen backlog falls to 128")
	}
	dropIn := filepath.Join(units, "gosentinel.service.d")
	require.NoError(t, os.Mkdir(dropIn, 0o755))

	exposure := regexp.MustCompile(`Overall exposure level for \S+: (\S+)`)
	check := func(unit string) {
		require.Empty(t, output(t, "systemd-analyze", "verify", "--man=no", "--root="+root, unit))
		m := exposure.FindStringSubmatch(output(t, "systemd-analyze", "security", "--offline=true", "--no-pager", "--root="+root, unit))
		require.NotNil(t, m)
		level, err := strconv.ParseFloat(m[1], 64)
		require.NoError(t, err)
		require.LessOrEqual(t, level, 1.1, unit)
	}
	check("gosentinel.service")
	check("gosentinel-proxy@app.service")
	require.Empty(t, output(t, "systemd-analyze", "verify", "--man=no", "--root="+root, "gosentinel-proxies.service"))
	require.NoError(t, os.WriteFile(filepath.Join(dropIn, "scripts.conf"), []byte(read(t, "deploy/systemd/scripts.conf")), 0o644))
	check("gosentinel.service")
}
