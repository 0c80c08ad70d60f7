package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	containerGuide = "docs/guides/kubernetes.md"
	imagePassword  = "/etc/gosentinel/secret/requirepass"
)

// runImage starts a Sentinel in the image's file system, with these files mounted
// at /etc/gosentinel, and returns the transcript of testdata/image.sh.
func runImage(t *testing.T, files map[string]string) string {
	needs(t, "redis-cli")
	etc := t.TempDir()
	for path, text := range files {
		path = filepath.Join(etc, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text+"\n"), 0o644))
	}
	health := regexp.MustCompile(`HEALTHCHECK .* CMD \["(.*)"\]`).FindStringSubmatch(read(t, "deploy/docker/Dockerfile"))
	require.NotNil(t, health)
	commands := strings.NewReplacer("10.0.0.1", "127.0.0.1", "mymaster", "another").Replace(codeBlock(t, containerGuide, "SENTINEL MONITOR"))
	return alone(t, "image.sh", append([]string{program(t), t.TempDir(), etc, commands}, strings.Split(health[1], `", "`)...)...)
}

// Every supplied configuration runs in the read-only image, passes its health check
// and rejects remote clients that have no password.
//
// Rule: O-94, O-96, O-97.
func TestImage(t *testing.T) {
	needs(t, "openssl")
	password := shell(t, t.TempDir(), codeBlock(t, containerGuide, "openssl rand")+"cat requirepass")
	for name, config := range map[string]string{
		"image":      "",
		"guide":      strings.ReplaceAll(codeBlock(t, containerGuide, "dir /data"), "10.0.0.1", "127.0.0.1"),
		"package":    strings.ReplaceAll(read(t, "packaging/files/sentinel.conf"), "/var/lib/gosentinel", "/data") + "\n#gosentinel requirepass-file " + imagePassword,
		"kubernetes": at(manifests(t)["ConfigMap/gosentinel"], "data", "sentinel.conf").(string),
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{"secret/requirepass": password, "secret/auth-pass": "redis-secret"}
			if config != "" {
				files["sentinel.conf"] = config
			}
			require.Equal(t, imageTranscript("NOAUTH"), runImage(t, files))
		})
	}
}

func imageTranscript(refusal string) string {
	return "OK\nOK\ngosentinel_version\nhealthy\n" + refusal + "\nsentinel monitor another 127.0.0.1 6379 2\n"
}

// Rule: O-94.
func TestPackagedFileRefusesRemoteClientsWithoutPassword(t *testing.T) {
	config := strings.ReplaceAll(read(t, "packaging/files/sentinel.conf"), "/var/lib/gosentinel", "/data")
	require.Equal(t, imageTranscript("DENIED"), runImage(t, map[string]string{"sentinel.conf": config, "secret/requirepass": ""}))
}

// Rule: O-96.
func TestImageDoesNotStartWithoutPasswordFile(t *testing.T) {
	for _, files := range []map[string]string{nil, {"secret/requirepass": ""}} {
		got := runImage(t, files)
		require.Contains(t, got, imagePassword)
		require.Contains(t, got, "did not start")
	}
}
