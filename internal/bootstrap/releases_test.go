package bootstrap

import (
	"crypto/tls"
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-21.
func TestGroupsOfReleasesGrowAndRenew(t *testing.T) {
	fixtures, err := filepath.Glob("../../testdata/releases/*/group")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		root := t.TempDir()
		before := readTree(t, fixture)
		for name, text := range before { // with the modes of init, which git does not keep
			require.NoError(t, os.MkdirAll(filepath.Join(root, path.Dir(name)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
		}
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
				require.Equal(t, text, after["d.test/"+name], name)
			}
		}
		require.Contains(t, after["d.test/sentinel.conf"], "\nsentinel monitor main 192.0.2.1 6379 2\n")
		require.Contains(t, after["d.test/sentinel.conf"], "\n#gosentinel sync-replicas main 1\n")

		var want, got map[string]any
		require.NoError(t, json.Unmarshal([]byte(before["private/group.json"]), &want))
		require.NoError(t, json.Unmarshal([]byte(after["private/group.json"]), &got))
		want["hosts"] = append(want["hosts"].([]any), "d.test")
		require.Subset(t, got, want)
		delete(before, "private/group.json")
		require.Subset(t, after, before, "no other file changes")
	}
}
