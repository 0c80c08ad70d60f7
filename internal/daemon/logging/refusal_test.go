package logging

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: R-26.
func TestRefusedLogFileIsReportedOnce(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o777|os.ModeSticky))
	path := filepath.Join(dir, "log")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	var stdout bytes.Buffer
	sink := NewSink(1, &stdout)
	sink.SetFile(path)
	for range 2 {
		sink.Logger().Warn("lost")
		sink.Flush(time.Minute)
	}
	require.Equal(t, 1, strings.Count(stdout.String(), "\n"))
	require.Contains(t, stdout.String(), "Dropping log lines because "+path+" is not trusted: it is not a regular file")
	require.Contains(t, stdout.String(), "remove "+path)
}
