package packaging

import (
	"bytes"
	"debug/buildinfo"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/sassoftware/go-rpmutils"
	"github.com/stretchr/testify/require"
)

// Debian's checker finds no error.
//
// Rule: O-91.
func TestLintian(t *testing.T) {
	needs(t, "lintian", "dpkg-deb")
	out := output(t, "lintian", "--allow-root", "--tag-display-limit", "0", "--fail-on", "error", packageFile(t, debMain), packageFile(t, debReplace))
	require.NotContains(t, out, "E: ")
}

// In the place of redis-sentinel, beside its own upgrades, and back.
//
// Rule: O-91, O-92, O-93.
func TestInstall(t *testing.T) {
	needs(t, "dpkg-deb", "apt")
	installMain, installBoth := codeBlock(t, installGuide, "sudo apt install"), codeBlock(t, installGuide, "_all.deb")
	got := alone(t, "install.sh", t.TempDir(), packageFile(t, debMain), packageFile(t, debReplace), installMain, installBoth)
	require.Equal(t, `the original alone: redis-sentinel is the original 5:7.0.15;
with gosentinel beside: redis-sentinel is the original 5:7.0.15;
/etc/gosentinel/sentinel.conf 640 root:gosentinel
try-restart redis-sentinel.service
in its place: redis-sentinel is gosentinel; redis-sentinel.redis is the original 5:7.0.15;
the original upgraded: redis-sentinel is gosentinel; redis-sentinel.redis is the original 5:7.0.16;
try-restart gosentinel.service
try-restart redis-sentinel.service
only gosentinel upgraded: redis-sentinel is gosentinel; redis-sentinel.redis is the original 5:7.0.16;
gosentinel upgraded: redis-sentinel is gosentinel; redis-sentinel.redis is the original 5:7.0.16;
# changed
line 7: sentinel state-config-file
redis-sentinel 7.0 would not work with /etc/redis/sentinel.conf: fix the lines above, then remove this package again
not removed: redis-sentinel is gosentinel; redis-sentinel.redis is the original 5:7.0.16;
taken out of its place: redis-sentinel is the original 5:7.0.16;
purged: redis-sentinel is the original 5:7.0.16;
`, got)
}

// The rpm of the program holds what the deb does, but for what only Debian reads;
// the other one changes what the unit of redis runs.
//
// Rule: O-91.
func TestRPM(t *testing.T) {
	open := func(pattern string) *rpmutils.Rpm {
		f, err := os.Open(packageFile(t, pattern))
		require.NoError(t, err)
		defer f.Close()
		rpm, err := rpmutils.ReadRpm(f)
		require.NoError(t, err)
		return rpm
	}
	names := func(rpm *rpmutils.Rpm) (names []string) {
		files, err := rpm.Header.GetFiles()
		require.NoError(t, err)
		for _, f := range files {
			names = append(names, f.Name())
		}
		return names
	}
	root, err := unpacked()
	require.NoError(t, err)
	var want []string
	require.NoError(t, filepath.Walk(root, func(path string, info os.FileInfo, err error) error {
		if name := strings.TrimPrefix(path, root); err == nil && !info.IsDir() && !strings.Contains(name, "lintian") {
			want = append(want, name)
		}
		return err
	}))
	main := open(rpmMain)
	require.Subset(t, names(main), want)
	script, err := main.Header.GetString(rpmutils.POSTIN)
	require.NoError(t, err)
	require.Contains(t, script, "systemd-sysusers gosentinel.conf")

	replace := open(rpmReplace)
	require.Contains(t, names(replace), "/usr/lib/systemd/system/redis-sentinel.service.d/50-gosentinel.conf")
	require.NotContains(t, names(replace), "/usr/bin/redis-sentinel")
	requires, err := replace.Header.GetStrings(rpmutils.REQUIRENAME)
	require.NoError(t, err)
	require.Subset(t, requires, []string{"gosentinel", "redis"})
}

// Rule: O-91.
func TestPackageHasEveryUnit(t *testing.T) {
	root, err := unpacked()
	require.NoError(t, err)
	units, err := filepath.Glob("../deploy/systemd/gosentinel*")
	require.NoError(t, err)
	require.NotEmpty(t, units)
	for _, unit := range units {
		require.FileExists(t, filepath.Join(root, "usr/lib/systemd/system", filepath.Base(unit)))
	}
}

// Rule: O-91.
func TestInstallRPM(t *testing.T) {
	needs(t, "rpm")
	got := alone(t, "rpm.sh", t.TempDir(), packageFile(t, rpmMain), packageFile(t, rpmReplace))
	require.Equal(t, "gosentinel\n/etc/gosentinel/sentinel.conf 640 root:gosentinel\n50-gosentinel.conf\n# changed\nsentinel.conf.rpmsave\n", got)
}

// Each sub-command has its man page, and man has no complaint about any.
//
// Rule: O-95.
func TestManPages(t *testing.T) {
	ours := program(t)
	root := filepath.Dir(filepath.Dir(filepath.Dir(ours)))
	pages, err := filepath.Glob(filepath.Join(root, "usr/share/man/man*/*.gz"))
	require.NoError(t, err)
	var names []string
	for _, p := range pages {
		names = append(names, strings.TrimSuffix(filepath.Base(p), ".gz"))
	}
	require.Subset(t, names, []string{"gosentinel.1", "gosentinel-proxy.1", "gosentinel-replay.1", "gosentinel-version.1", "gosentinel.conf.5"})
	needs(t, "groff")
	for _, p := range pages {
		require.NotRegexp(t, `(?m)^\S*(warning|error)`, output(t, "sh", "-c", `gzip -dc "$1" | groff -mandoc -t -Tutf8 -ww -z 2>&1`, "sh", p), p)
	}
}

// The packaged binary, the package and packaging/version agree on the version.
//
// Rule: O-90.
func TestVersion(t *testing.T) {
	version := strings.TrimSpace(output(t, "./version"))
	require.Regexp(t, `^\d+\.\d+\.\d+(-dev(\+\d{14}\.g[0-9a-f]{12})?)?(\+dirty)?$`, version)
	require.Contains(t, output(t, "env", "-C", "/", program(t), "version"), "gosentinel "+version+",")
	require.Equal(t, output(t, "./version", "package"), output(t, "dpkg-deb", "-f", packageFile(t, debMain), "Version"))
}

// The list of what the program is made of is that of the program.
//
// Rule: O-91.
func TestBillOfMaterials(t *testing.T) {
	ours := program(t)
	var bom cdx.BOM
	text, err := os.ReadFile(packageFile(t, "gosentinel_*.cdx.json"))
	require.NoError(t, err)
	require.NoError(t, cdx.NewBOMDecoder(bytes.NewReader(text), cdx.BOMFileFormatJSON).Decode(&bom))
	require.Equal(t, strings.TrimSpace(output(t, "./version")), bom.Metadata.Component.Version)
	var listed []string
	for _, c := range *bom.Components {
		listed = append(listed, c.Name+" "+c.Version)
	}
	info, err := buildinfo.ReadFile(ours)
	require.NoError(t, err)
	require.NotEmpty(t, info.Deps)
	require.Len(t, listed, len(info.Deps)+1) // and Go's own library
	for _, m := range info.Deps {
		require.Contains(t, listed, m.Path+" "+m.Version)
	}
}
