package bootstrap

import (
	"crypto/tls"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-21.
func TestGroupsOfReleasesGrowAndRenew(t *testing.T) {
	fixtures, err := filepath.Glob("../../../testdata/releases/*/group")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		root, before := copyGroup(t, fixture), readTree(t, fixture)
		recorded, err := tls.X509KeyPair([]byte(before["b.test/tls.crt"]), []byte(before["b.test/tls.key"]))
		require.NoError(t, err)
		// The time comes from the fixture, so that the test outlives its certificates.
		renewed := addAndRenew(t, root, recorded.Leaf.NotAfter)
		later := recorded.Leaf.NotAfter.AddDate(1, 0, 0)

		after := readTree(t, root)
		hosts := map[string]string{"d.test": "d.test", path.Join(renewed, "d.test"): "d.test"} // by directory
		for _, host := range testHosts {
			require.Contains(t, before, hostDir(host)+"/tls.crt")
			hosts[path.Join(renewed, hostDir(host))] = host
		}
		for dir, host := range hosts {
			require.NoError(t, verify(t, after, dir, host, later))
			require.NoError(t, verify(t, after, dir, "redis.test", later))
		}
		for name, text := range readTree(t, filepath.Join(fixture, "b.test")) {
			require.Contains(t, after, "d.test/"+name)
			if path.Ext(name) == ".pass" {
				require.Equal(t, strings.Fields(text), strings.Fields(after["d.test/"+name]), name)
			}
		}
		require.Contains(t, after["d.test/sentinel.conf"], "\nsentinel monitor main 192.0.2.1 6379 2\n")
		require.Contains(t, after["d.test/sentinel.conf"], "\n#gosentinel sync-replicas main 1\n")

		var want, got map[string]any
		require.NoError(t, json.Unmarshal([]byte(before["private/group.json"]), &want))
		require.NoError(t, json.Unmarshal([]byte(after["private/group.json"]), &got))
		want["hosts"] = append(want["hosts"].([]any), "d.test")
		require.Subset(t, got, want)
		require.Equal(t, before["b.test/server.conf"], after["b.test/server.conf"])
	}
}

// copyGroup restores the modes of init, which git does not keep.
func copyGroup(t *testing.T, fixture string) (root string) {
	root = t.TempDir()
	for name, text := range readTree(t, fixture) {
		require.NoError(t, os.MkdirAll(filepath.Join(root, path.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	return root
}

// Rule: M-51.
func TestConversionKeepsEditsOrNamesTheConflict(t *testing.T) {
	const fixture = "../../../testdata/releases/f2ff3428/group"
	root := copyGroup(t, fixture)
	appendLine(t, root, "b.test/app.pass", "\nnew")
	requireAddRefused(t, root, "b.test/app.pass differs from private/app.pass")

	root = copyGroup(t, fixture)
	for k, host := range testHosts {
		if k > 0 {
			requireAddRefused(t, root, "server.conf differs from 192.0.2.1/server.conf: - user billing on ***")
		}
		appendLine(t, root, hostDir(host)+"/server.conf", "user billing on >secret\nsyslog-ident "+host)
	}
	before := readTree(t, root)
	derive(t, root).Close()
	for name, text := range before {
		require.Equal(t, strings.TrimSpace(text), strings.TrimSpace(readTree(t, root)[name]), name)
	}
	addAndRenew(t, root, createdAt)
	require.Contains(t, readTree(t, root)["d.test/server.conf"], "user billing on >secret\nsyslog-ident d.test\n")
}

// Rule: M-51.
func TestDerivedFilesOfReleasesAreRecognized(t *testing.T) {
	manifests, err := filepath.Glob("../../../testdata/releases/*/group/b.test/manifest.json")
	require.NoError(t, err)
	require.NotEmpty(t, manifests)
	for _, manifest := range manifests {
		fixture := filepath.Join(manifest, "../..")
		root := copyGroup(t, fixture)
		derive(t, root).Close()
		require.Subset(t, readTree(t, root), readTree(t, fixture), "an upgrade alone changes no file")
		require.Equal(t, readTree(t, fixture+"/b.test"), readTree(t, root+"/b.test"))

		// Only the release's manifest distinguishes an outdated file from an edited one.
		root = copyGroup(t, fixture)
		appendLine(t, root, "server.conf", "maxmemory 1gb")
		derive(t, root).Close()
		require.Contains(t, readTree(t, root)["b.test/server.conf"], "\nmaxmemory 1gb")

		root = copyGroup(t, fixture)
		appendLine(t, root, "b.test/server.conf", "maxmemory 1gb")
		requireAddRefused(t, root, "is derived, but has been edited")
	}
}
