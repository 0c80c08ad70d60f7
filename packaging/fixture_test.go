package packaging

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// work is a folder for all tests of this run.
var work string

func TestMain(m *testing.M) {
	var err error
	if work, err = os.MkdirTemp("", "gosentinel-packages-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	status := m.Run()
	os.RemoveAll(work)
	os.Exit(status)
}

// output runs a program that must succeed, and gives all that it printed.
func output(t *testing.T, argv ...string) string {
	t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	require.NoError(t, err, "%s\n%s", argv, out)
	return string(out)
}

// needs skips a test if one of these programs is missing.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Skipf("%s is not installed", p)
		}
	}
}

// built are the packages as `make packages` makes them, for this machine's
// processor: the folder that they are in.
var built = sync.OnceValues(func() (string, error) {
	folder := filepath.Join(work, "packages")
	out, err := exec.Command("./build", folder, runtime.GOARCH).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build the packages: %w\n%s", err, out)
	}
	return folder, nil
})

// packageFile is the path of the built package that a pattern means.
func packageFile(t *testing.T, pattern string) string {
	t.Helper()
	folder, err := built()
	require.NoError(t, err)
	found, err := filepath.Glob(filepath.Join(folder, pattern))
	require.NoError(t, err)
	require.Len(t, found, 1, pattern)
	return found[0]
}

var (
	debMain    = "gosentinel_*_" + runtime.GOARCH + ".deb"
	debReplace = "gosentinel-redis-sentinel_*_all.deb"
	rpmMain    = "gosentinel-[0-9]*.rpm"
	rpmReplace = "gosentinel-redis-sentinel-*.rpm"
)

// unpacked is the content of the package gosentinel, as a folder.
var unpacked = sync.OnceValues(func() (string, error) {
	folder, err := built()
	if err != nil {
		return "", err
	}
	found, err := filepath.Glob(filepath.Join(folder, debMain))
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("%v: %w", found, err)
	}
	root := filepath.Join(work, "root")
	if out, err := exec.Command("dpkg-deb", "-x", found[0], root).CombinedOutput(); err != nil {
		return "", fmt.Errorf("dpkg-deb: %w\n%s", err, out)
	}
	return root, nil
})

// program is the path of the program in the package.
func program(t *testing.T) string {
	t.Helper()
	needs(t, "dpkg-deb")
	root, err := unpacked()
	require.NoError(t, err)
	return filepath.Join(root, "usr/bin/gosentinel")
}

// alone runs a testdata script as root, in private mount and network namespaces that end with it.
func alone(t *testing.T, script string, args ...string) string {
	t.Helper()
	needs(t, "unshare", "ip")
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	return output(t, append([]string{"unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-eu", filepath.Join("testdata", script)}, args...)...)
}

// read is the text of a file of the repository.
func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(path)))
	require.NoError(t, err)
	return strings.TrimSuffix(string(text), "\n")
}
