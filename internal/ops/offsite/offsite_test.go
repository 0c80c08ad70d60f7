package offsite

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func write(t *testing.T, path, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// newBackups has one backup, of the first day of 2027.
func newBackups(t *testing.T) Backups {
	b := Backups{Group: "m", Schedule: filepath.Join(t.TempDir(), "backup.env"), Dir: t.TempDir()}
	write(t, b.Schedule, "KEEP=7\n")
	write(t, filepath.Join(b.Dir, "m-20270101T000000.000Z.rdb"), "first")
	return b
}

func day(n int) time.Time { return time.Date(2027, time.January, n, 0, 0, 0, 0, time.UTC) }

func lastGood(b Backups) time.Time {
	at, _ := b.LastGood() // only the time is tested
	return at
}

// Rule: M-46.
func TestLocalBackupIsGoodOnlyWithoutADestination(t *testing.T) {
	b := newBackups(t)
	t.Setenv("PATH", t.TempDir())
	require.NoError(t, b.Upload(t.Context(), io.Discard), "it needs no rclone")
	require.Equal(t, day(1), lastGood(b))
	for setting, cause := range map[string]string{"UPLOAD_TO=nowhere": "UPLOAD_TO must be", "UPLOAD_TO=store:": "executable file not found"} {
		write(t, b.Schedule, setting)
		require.ErrorContains(t, b.Upload(t.Context(), io.Discard), cause)
		require.Zero(t, lastGood(b))
	}
	write(t, filepath.Join(b.Dir, recordFile), `{"version":2,"backup":"2027-01-01T00:00:00Z"}`)
	require.Zero(t, lastGood(b))
	write(t, filepath.Join(b.Dir, recordFile), `{"version":1,"backup":"2027-01-01T00:00:00Z"}`)
	require.Equal(t, day(1), lastGood(b))
}

// Rule: M-46.
func TestUploadCatchesUpAfterAFailure(t *testing.T) {
	_, err := exec.LookPath("rclone")
	if err != nil {
		t.Skip("rclone is not installed")
	}
	b, bucket := newBackups(t), t.TempDir()
	t.Setenv("RCLONE_CONFIG", filepath.Join(t.TempDir(), "none"))
	write(t, b.Schedule, "UPLOAD_TO=store:"+bucket)
	write(t, filepath.Join(b.Dir, ".gosentinel-partial-1", "shard-1.rdb"), "")
	write(t, filepath.Join(b.Dir, ".gosentinel-partial-2"), "")
	secret := filepath.Join(filepath.Dir(b.Schedule), "RCLONE_CONFIG_STORE_TYPE.pass")
	write(t, secret, "local\n")
	require.NoError(t, b.Upload(t.Context(), t.Output()))
	require.Equal(t, day(1), lastGood(b))

	write(t, filepath.Join(b.Dir, "m-20270102T000000.000Z.rdb"), "second")
	require.NoError(t, os.Remove(secret))
	require.ErrorContains(t, b.Upload(t.Context(), t.Output()), "cannot upload it to store:")
	require.Equal(t, day(1), lastGood(b))

	write(t, secret, "local\n")
	require.NoError(t, os.Remove(filepath.Join(b.Dir, "m-20270101T000000.000Z.rdb")))
	write(t, filepath.Join(b.Dir, "m-20270103T000000.000Z.rdb"), "third")
	require.NoError(t, b.Upload(t.Context(), t.Output()))
	require.Equal(t, day(3), lastGood(b))
	copies, err := filepath.Glob(filepath.Join(bucket, "*", "*"))
	require.NoError(t, err)
	require.Len(t, copies, 3, "every backup, and nothing else")
}
