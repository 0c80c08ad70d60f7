package rollout

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-46.
func TestUploadNeedsRcloneOnTheHost(t *testing.T) {
	m := installedMachine(t).needsRedis()
	programs := t.TempDir()
	server, err := exec.LookPath("redis-server")
	require.NoError(t, err)
	files := func(destination string) []string {
		return []string{"server.env: SERVER=" + server, "server.env: PATH=" + programs, "backup.env: UPLOAD_TO=" + destination}
	}
	m.does(checkOf(m.with(files("")...)))
	m.fails(checkOf(m.with(files(":s3:bucket")...)), "UPLOAD_TO needs the program rclone")
	require.NoError(t, os.WriteFile(filepath.Join(programs, "rclone"), nil, 0o755))
	m.does(checkOf(m.with(files(":s3:bucket")...)))
}
