package packaging

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gosentinel/internal/testkit/tier"

	"github.com/stretchr/testify/require"
)

const installGuide = "docs/guides/install.md"

// shell runs a script in a directory and returns its trimmed output.
func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	cmd := exec.Command("sh", "-euc", script)
	// A calling make must not pass its flags and variables to the make under test.
	cmd.Dir, cmd.Env = dir, append(append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "PREFIX=/usr/local", "DESTDIR="), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
	return strings.TrimSpace(string(out))
}

// copySource copies the working tree without .git and build output.
func copySource(t *testing.T) string {
	dir := t.TempDir()
	shell(t, "..", `tar -c --exclude=./.git --exclude=./bin --exclude=./integration . | tar -x -C "$TARGET"`, "TARGET="+dir)
	return dir
}

// filesBelow lists the files in a directory tree by relative path.
func filesBelow(t *testing.T, root string) (files []string) {
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files = append(files, strings.TrimPrefix(path, root+"/"))
		}
		return err
	}))
	return files
}

// The install guide's commands work in a source tree without git.
//
// Rule: O-91.
func TestMakeInstall(t *testing.T) {
	needs(t, "make", "dpkg-deb")
	source, root, tools := copySource(t), t.TempDir(), t.TempDir()
	prefix := root + "/usr/local"

	// This sudo stands in for the real one: it has a strict umask and no working Go.
	require.NoError(t, os.Mkdir(tools+"/root", 0o755))
	require.NoError(t, os.WriteFile(tools+"/root/go", []byte("#!/bin/sh\necho go was run under sudo; exit 1\n"), 0o755))
	require.NoError(t, os.WriteFile(tools+"/sudo", []byte("#!/bin/sh\numask 077; PATH="+tools+"/root:$PATH exec \"$@\"\n"), 0o755))
	env := []string{"DESTDIR=" + root, "PATH=" + tools + ":" + prefix + "/bin:" + os.Getenv("PATH")}

	out := shell(t, source, codeBlock(t, installGuide, "sudo make install"), env...)
	require.Contains(t, out, "\ngosentinel "+shell(t, source, "packaging/version")+",")
	require.Empty(t, shell(t, prefix, "find . ! -perm -o=r"), "files that other users cannot read")

	t.Run("installs what the package does", func(t *testing.T) {
		packaged, err := unpacked()
		require.NoError(t, err)
		packageOnly := []string{"share/lintian/overrides/gosentinel", "share/doc/gosentinel/changelog.gz", "share/doc/gosentinel/gosentinel.cdx.json"}
		require.ElementsMatch(t, filesBelow(t, packaged+"/usr"), append(filesBelow(t, prefix), packageOnly...))
		require.Equal(t, []string{strings.TrimPrefix(needrestartFile, "/etc/")}, filesBelow(t, root+"/etc"))
		shell(t, root, "cmp "+packaged+needrestartFile+" "+root+needrestartFile)
	})

	t.Run("the guide's paths exist", func(t *testing.T) {
		for word := range strings.FieldsSeq(read(t, installGuide)) {
			if strings.HasPrefix(word, "/usr/local/") {
				require.FileExists(t, root+word)
			}
		}
		shell(t, prefix, "test -x lib/gosentinel/redis-server")
	})

	t.Run("units name the prefix", func(t *testing.T) {
		for _, unit := range []string{"lib/systemd/system/gosentinel.service", "lib/systemd/system/gosentinel-proxy@.service", "share/doc/gosentinel/examples/systemd/redis-sentinel.conf"} {
			text := shell(t, prefix, "cat "+unit)
			require.Contains(t, text, "\nExecStart=/usr/local/bin/gosentinel ")
			require.Contains(t, text, "\nExecPaths=/usr/local/bin/gosentinel")
		}
	})

	t.Run("another prefix", func(t *testing.T) {
		home := t.TempDir()
		shell(t, source, codeBlock(t, installGuide, "PREFIX=$HOME"), "HOME="+home)
		require.Equal(t, filesBelow(t, prefix), filesBelow(t, home+"/.local"))
		require.Contains(t, shell(t, source, "! make install PREFIX=relative"), "give an absolute path")
	})

	t.Run("a stale build is not installed", func(t *testing.T) {
		require.Contains(t, shell(t, source, "touch -d '1 hour' conf/doc.go; ! sudo make install", env...), "go was run under sudo")
	})

	t.Run("uninstall removes only gosentinel", func(t *testing.T) {
		shell(t, prefix, "touch bin/other share/man/man1/other.1.gz")
		shell(t, source, "sudo make uninstall", env...)
		require.Equal(t, []string{"bin/other", "share/man/man1/other.1.gz"}, filesBelow(t, prefix))
		require.NoFileExists(t, root+needrestartFile)
	})
}

// Every way to obtain and build a commit reports the same version.
//
// Rule: O-90.
func TestVersionFromEverySource(t *testing.T) {
	tier.Gate(t)
	needs(t, "make", "git")
	clone, archive, plain := copySource(t), t.TempDir(), t.TempDir()
	env := []string{
		"ARCHIVE=" + archive, "PLAIN=" + plain, "GOBIN=" + t.TempDir(), "GOFLAGS=-buildvcs=auto -trimpath", "CGO_ENABLED=0", "TZ=Asia/Tokyo",
		"GIT_CONFIG_GLOBAL=/dev/null", "GIT_COMMITTER_DATE=2030-01-02T03:04:05Z",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com",
	}
	commit := func(number string) (revision string) {
		return shell(t, clone, `sed -i 's/^const number = .*/const number = "`+number+`"/' internal/daemon/version.go
			git init -q; git add -A; git commit -qm test; git rev-parse HEAD`, env...)[:12]
	}
	const goInstall, makeBuild = `go install ./cmd/gosentinel; "$GOBIN/gosentinel" version`, `make -s build; bin/redis-sentinel version`
	check := func(dir, build, version, rest string) {
		t.Helper()
		require.Contains(t, shell(t, dir, build, env...), "gosentinel "+version+", "+rest)
		require.Equal(t, version, shell(t, dir, "packaging/version", env...))
	}

	revision := commit("7.8.0-dev")
	version := "7.8.0-dev+20300102030405.g" + revision
	shell(t, clone, `git archive HEAD | tar -x -C "$ARCHIVE"; cp -R ./* "$PLAIN"`, env...)
	check(clone, makeBuild, version, "revision "+revision+",")
	check(clone, goInstall, version, "revision "+revision+",")
	check(archive, goInstall, version, "revision "+revision+",")
	check(plain, goInstall, "7.8.0-dev", "")
	development := shell(t, clone, "packaging/version package")

	revision = commit("7.8.0")
	check(clone, makeBuild, "7.8.0", "revision "+revision+",")
	require.Contains(t, shell(t, clone, "! make release TAG=v7.9.0"), "this tree is version 7.8.0;")
	shell(t, clone, "echo >>README.md")
	check(clone, goInstall, "7.8.0+dirty", "revision "+revision+"+dirty,")

	needs(t, "dpkg")
	ascending := []string{"0.1.0+743.g6768c3b00000", shell(t, ".", "./version package"), development, "7.8.0"}
	for i := range len(ascending) - 1 {
		output(t, "dpkg", "--compare-versions", ascending[i], "lt", ascending[i+1])
	}
}

// The changelog starts with the version of this tree.
func TestChangelogMatchesVersion(t *testing.T) {
	number, _, _ := strings.Cut(shell(t, ".", "./version"), "+")
	_, sections, _ := strings.Cut(read(t, "CHANGELOG.md"), "\n## ")
	heading, _, _ := strings.Cut(sections, "\n")
	require.Equal(t, strings.Replace(number, "-dev", " (unreleased)", 1), heading)
}
