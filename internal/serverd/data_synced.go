package serverd

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/sys/readlimit"
)

// An append-only file has no replication offset, so after a cold start nothing can compare a master's copy
// with its replica's. The supervisor therefore records how much of the file has reached the disk. A file
// that is shorter at the next start has lost writes, for example to redis-check-aof --fix.
//
// Rule: M-102, SY-32.

const (
	syncedVersion = 1
	// syncedPeriod is what appendfsync everysec can lose anyway.
	syncedPeriod = 2 * time.Second
	// syncedBytes is one disk sector, so a power cut leaves either the previous record or the new one.
	syncedBytes = 512
	// headBytes includes the time of creation in a snapshot's header.
	headBytes = 64
)

// syncedLength is a lower bound of the size of the newest append-only file.
type syncedLength struct {
	Version int    `json:"version"`
	Name    string `json:"name"`
	Size    int64  `json:"size"`
	// Head is the beginning of the oldest file, in hexadecimal. It tells these files from later ones with the same names:
	// Redis 6.2 keeps the name in a rewrite, and every server numbers its files from 1 in an emptied directory.
	Head string `json:"head,omitempty"`
}

// head returns syncedLength.Head for the present files, or "" if they are unreadable.
func (f dataFiles) head() string {
	path := f.single
	text, _ := readlimit.File(f.manifest, datafile.MaxManifestBytes) // Redis 6.2 has none
	manifest, err := datafile.ParseManifest(text)
	if err == nil && len(manifest.Parts()) > 0 {
		path = filepath.Join(filepath.Dir(f.manifest), manifest.Parts()[0])
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, headBytes))
	return hex.EncodeToString(head)
}

func (f dataFiles) syncedPath() string { return f.single + ".synced" }

// shortenedFile returns the name of a file that has lost synced writes, or "". An unusable record proves nothing.
func (f dataFiles) shortenedFile() string {
	text, err := readlimit.File(f.syncedPath(), syncedBytes)
	var synced syncedLength
	if err != nil || json.Unmarshal(text, &synced) != nil || synced.Version != syncedVersion {
		return ""
	}
	files, err := f.appendOnly()
	if err == nil && len(files) == 0 {
		return synced.Name // the server would load an old snapshot instead
	}
	// A rewrite can have replaced the recorded file.
	k := slices.IndexFunc(files, func(file stamp) bool { return file.Name == synced.Name })
	if k < 0 || files[k].Size >= synced.Size {
		return ""
	}
	// Either head can be incomplete, because the file was short then or is now.
	head := f.head()
	if !strings.HasPrefix(head, synced.Head) && !strings.HasPrefix(synced.Head, head) {
		return ""
	}
	return synced.Name
}

// recordSynced syncs the newest file and records its size, unless that equals the previous record.
func (f dataFiles) recordSynced(previous syncedLength) (syncedLength, error) {
	head := f.head() // first, so that a rewrite cannot pair the new head with the old size
	paths, err := f.appendedFiles()
	if err != nil || len(paths) == 0 {
		return previous, err
	}
	newest := paths[len(paths)-1]
	file := stampOf(newest)
	synced := syncedLength{Version: syncedVersion, Name: file.Name, Size: file.Size, Head: head}
	if !file.exists() || synced == previous {
		return previous, nil
	}
	err = syncFile(newest)
	if err != nil {
		return previous, err
	}
	text, err := json.Marshal(synced)
	if err != nil {
		return previous, err
	}
	// An overwrite needs no free space, and fewer syncs than a rename.
	record, err := os.OpenFile(f.syncedPath(), os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o600)
	if err != nil {
		return previous, err
	}
	_, err = fmt.Fprintf(record, "%-*s\n", syncedBytes-1, text)
	err = errors.Join(err, record.Close())
	if err != nil {
		return previous, err
	}
	return synced, nil
}

// trackSynced follows the files until ctx ends, and then records their final size. It keeps the previous
// record until the server has loaded them, because an operator may shorten a file that does not load, and
// while it has only a shortened file's data, because the next start must know that too.
func (s *supervisor) trackSynced(ctx context.Context, files dataFiles) {
	for !s.hasLoaded.Load() || s.isShortened.Load() {
		if !pause(ctx, fastPoll) {
			return
		}
	}
	var synced syncedLength
	hasWarned := false
	for {
		isLast := ctx.Err() != nil
		var err error
		synced, err = files.recordSynced(synced)
		// A rewrite can delete the file at any time.
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !hasWarned {
			s.Log.Warn("cannot record the length of the append-only file, so a cold start may not notice that it was shortened", "error", err)
			hasWarned = true
		}
		if isLast {
			return
		}
		pause(ctx, syncedPeriod)
	}
}
