package transfer

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"
)

func namesIn(t *testing.T, dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// Rule: M-40.
func TestPruneRemovesOnlyOlderBackupsOfTheGroup(t *testing.T) {
	dir := t.TempDir()
	on := func(day int) string { return datedName("a/b", time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC)) }
	kept := []string{on(1), on(4), "dump.rdb", on(2) + ".bak", "before-restore-" + on(2), datedName("a/b-2", time.Unix(0, 0))}
	for _, name := range append([]string{on(2), on(3)}, kept...) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	require.NoError(t, fileShelf(dir, "a/b").prune(filepath.Join(dir, on(1)), 2, &Pruning{}))
	require.ElementsMatch(t, kept, namesIn(t, dir))
}

// Rule: M-40.
func TestPublishIsAtomicAndPrivate(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "backup.rdb")
	require.NoError(t, os.WriteFile(filepath.Join(dir, partialPrefix+"abandoned"), nil, 0o600))
	require.NoError(t, publish(path, func(out io.Writer) error {
		require.Error(t, publish(path, func(io.Writer) error { return errors.New("a concurrent backup fails") }))
		require.NoFileExists(t, path)
		_, err := io.WriteString(out, "good")
		return err
	}))
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.EqualValues(t, 0o600, info.Mode())
	require.Equal(t, []string{"backup.rdb"}, namesIn(t, dir))
}

func TestCopyUntilFindsAMarkAcrossBuffers(t *testing.T) {
	mark := strings.Repeat("0123456789", endMarkBytes/10)
	for _, size := range []int{0, copyBuffer - endMarkBytes, copyBuffer - 1, copyBuffer + 1} {
		var out bytes.Buffer
		data := strings.Repeat("x", size)
		require.NoError(t, copyUntil(&out, iotest.HalfReader(strings.NewReader(data+mark)), []byte(mark)))
		require.True(t, out.String() == data, size)
		require.ErrorContains(t, copyUntil(io.Discard, strings.NewReader(data+mark[:endMarkBytes-1]), []byte(mark)), "ended early")
	}
}
