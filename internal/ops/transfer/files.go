package transfer

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gosentinel/internal/sys/platform"
)

const (
	dateLayout    = "20060102T150405.000Z"
	partialPrefix = ".gosentinel-partial-"
)

func namePrefix(group string) string { return url.PathEscape(group) + "-" }

func datedName(group string, at time.Time) string {
	return namePrefix(group) + at.UTC().Format(dateLayout) + ".rdb"
}

// Dated returns the times of a group's backups in a directory, oldest first.
func Dated(dir, group string) ([]time.Time, error) {
	entries, err := os.ReadDir(dir)
	var times []time.Time
	for _, entry := range entries {
		at, _ := time.Parse(dateLayout+".rdb", strings.TrimPrefix(entry.Name(), namePrefix(group)))
		if entry.Type().IsRegular() && entry.Name() == datedName(group, at) {
			times = append(times, at)
		}
	}
	return times, err
}

// publish gives a file its name only when it is complete and on disk. Its mode is 600.
func publish(path string, write func(io.Writer) error) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	removeAbandoned(dir.Name())
	file, err := os.CreateTemp(dir.Name(), partialPrefix)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	_ = platform.TryLock(file) // without locks, removeAbandoned removes nothing
	err = write(&sparingWriter{file: file})
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err == nil {
		err = dir.Sync()
	}
	return err
}

// makePartialDir returns a new, locked directory. If the command is killed, the next one removes it.
func makePartialDir(parent string) (*os.File, error) {
	removeAbandoned(parent)
	path, err := os.MkdirTemp(parent, partialPrefix)
	if err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	_ = platform.TryLock(dir) // without locks, removeAbandoned removes nothing
	return dir, nil
}

// removeAbandoned removes what killed commands have left. A running one holds a lock.
func removeAbandoned(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		isOwn := strings.HasPrefix(entry.Name(), partialPrefix) && (entry.IsDir() || entry.Type().IsRegular())
		if !isOwn {
			continue
		}
		file, err := os.Open(filepath.Join(dir, entry.Name()))
		if err != nil {
			continue
		}
		err = platform.TryLock(file)
		if err == nil {
			_ = os.RemoveAll(file.Name())
		}
		file.Close()
	}
}

// sparingWriter fails before it fills a disk that a server may be using.
type sparingWriter struct {
	file    *os.File
	written int64
}

var errDiskSpace = errors.New("too little disk space")

// diskReserve is what a server needs: the size of a snapshot for its next rewrite, and room to append until then.
func diskReserve(snapshotBytes, diskBytes int64) int64 {
	const appendShare, maxAppendRoom = 20, 1 << 30
	return snapshotBytes + min(diskBytes/appendShare, maxAppendRoom)
}

func (w *sparingWriter) Write(p []byte) (int, error) {
	w.written += int64(len(p))
	free, total, err := platform.DiskSpace(w.file.Name())
	reserve := diskReserve(w.written, total)
	if err == nil && total > 0 && free-int64(len(p)) < reserve {
		return 0, fmt.Errorf("%w in %s: the file needs at least %s, and %s must stay free for a server that may use this disk",
			errDiskSpace, filepath.Dir(w.file.Name()), Megabytes(w.written), Megabytes(reserve))
	}
	return w.file.Write(p)
}
