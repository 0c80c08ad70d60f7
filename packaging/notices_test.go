package packaging

import (
	"debug/buildinfo"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const notices = "THIRD_PARTY_NOTICES"

// Rule: O-91.
func TestNoticesCoverTheProgram(t *testing.T) {
	text := read(t, notices)
	require.True(t, strings.TrimSpace(text) == shell(t, ".", "./notices"), "%s is outdated; run make notices", notices)
	info, err := buildinfo.ReadFile(program(t))
	require.NoError(t, err)
	require.NotEmpty(t, info.Deps)
	for _, module := range info.Deps {
		require.True(t, strings.Contains(text, "\n==== "+module.Path+": LICEN"), "%s has no licence of %s", notices, module.Path)
	}
	scripts, err := filepath.Glob("../internal/daemon/page/libraries/*.mjs")
	require.NoError(t, err)
	require.Len(t, scripts, 3, "add the licence of a new library as NAME-LICENSE.txt")
}

// TestRPM and TestMakeInstall compare their files with those of the .deb package.
//
// Rule: O-91, O-96.
func TestNoticesAreShipped(t *testing.T) {
	root, err := unpacked()
	require.NoError(t, err)
	archive, image := t.TempDir(), t.TempDir()
	output(t, "tar", "-xf", packageFile(t, "gosentinel_*_linux_"+runtime.GOARCH+".tar.gz"), "-C", archive)
	output(t, "cmp", program(t), archive+"/gosentinel")
	output(t, "env", "-C", archive, "./gosentinel", "version")
	output(t, "../deploy/docker/root", program(t), image)
	const doc = "/usr/share/doc/gosentinel"
	for _, dir := range []string{root + doc, image + doc, archive} {
		output(t, "cmp", "../"+notices, filepath.Join(dir, notices))
	}
	_, inRedis, _ := strings.Cut(read(t, "deploy/docker/Dockerfile"), " AS in-redis\n")
	inRedis, _, _ = strings.Cut(inRedis, "\nFROM ")
	require.Contains(t, inRedis, "/out/root"+doc+"/ "+doc+"/")
}
