package readlimit

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Rule: C-129.
func TestLimitIsExact(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte("12345"), 0o600))
	data, err := File(path, 5)
	require.NoError(t, err)
	require.Equal(t, "12345", string(data))
	_, err = File(path, 4)
	require.EqualError(t, err, "read "+path+": larger than the limit of 4 bytes")

	data, err = Stream(strings.NewReader("12345"), 5)
	require.NoError(t, err)
	require.Equal(t, "12345", string(data))
	_, err = Stream(strings.NewReader("12345"), 4)
	require.Equal(t, &TooLargeError{4}, err)

	_, err = File(path+".missing", 5)
	require.ErrorIs(t, err, fs.ErrNotExist)
}

// Rule: C-129.
func TestHugeFilesAndDevicesAreRefusedUnread(t *testing.T) {
	huge := filepath.Join(t.TempDir(), "huge")
	require.NoError(t, os.WriteFile(huge, nil, 0o600))
	require.NoError(t, os.Truncate(huge, 8<<30))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := File(huge, 64<<20)
	require.EqualError(t, Reason(err), "larger than the limit of 64 MiB")
	_, err = File("/dev/zero", 64<<20)
	require.ErrorIs(t, err, ErrDevice)
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))

	data, err := File(os.DevNull, 1)
	require.NoError(t, err)
	require.Empty(t, data)
}

// Rule: C-129.
func TestPipes(t *testing.T) {
	// The reader opens the FIFO before any writer does.
	open := func(t *testing.T) *os.File {
		path := filepath.Join(t.TempDir(), "fifo")
		require.NoError(t, unix.Mkfifo(path, 0o600))
		f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
		require.NoError(t, err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	writeLater := func(f *os.File, text string) {
		time.AfterFunc(20*time.Millisecond, func() { _ = os.WriteFile(f.Name(), []byte(text), 0o600) })
	}
	t.Run("late writer", func(t *testing.T) {
		f := open(t)
		writeLater(f, "user a on")
		data, err := Opened(f, 100)
		require.NoError(t, err)
		require.Equal(t, "user a on", string(data))
	})
	t.Run("too much", func(t *testing.T) {
		f := open(t)
		writeLater(f, "user a on")
		_, err := Opened(f, 4)
		require.Equal(t, &TooLargeError{4}, Reason(err))
	})
	t.Run("no writer", func(t *testing.T) {
		_, err := read(open(t), 100, 20*time.Millisecond)
		require.EqualError(t, err, "is a pipe that no process wrote and closed within 20ms")
	})
}
