package serverd

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/sys/safefile"
)

const (
	recordVersion = 1
	// maxRecordSize has room for thousands of files. An append-only directory normally has three.
	maxRecordSize = 1 << 20
)

// stamp identifies one state of a file. The zero value means that the file does not exist.
type stamp struct {
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // Unix time in nanoseconds
}

func (s stamp) exists() bool { return s.Name != "" }

func stampOf(path string) stamp {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return stamp{}
	}
	return stamp{Name: info.Name(), Size: info.Size(), Modified: info.ModTime().UnixNano()}
}

// snapshotRecord is the stored origin of the snapshot. It counts only while its stamps match the
// files. With a record that is stale, torn or missing, the snapshot is kept but may not be loaded.
//
// Rule: M-16.
type snapshotRecord struct {
	Version  int   `json:"version"`
	Snapshot stamp `json:"snapshot"`
	// AppendOnly is set if the snapshot is final. These files have the same data.
	AppendOnly []stamp `json:"append_only,omitempty"`
	// SyncMaster says that the server stopped as the master of a synchronous group.
	SyncMaster bool           `json:"sync_master,omitempty"`
	CleanStop  storedClaim    `json:"clean_stop,omitzero"`
	Abandoned  abandonedFiles `json:"abandoned,omitzero"`
}

// dataFiles are the paths of a server's data.
type dataFiles struct {
	snapshot string
	single   string // the append-only file of Redis 6.2, which later versions convert
	manifest string // of the append-only files since Redis 7.0
}

func (c *serverConfig) dataFiles() dataFiles {
	name := cmp.Or(c.value("appendfilename"), "appendonly.aof")
	dir := cmp.Or(c.value("appenddirname"), "appendonlydir")
	return dataFiles{
		snapshot: c.resolve(cmp.Or(c.value("dbfilename"), "dump.rdb")),
		single:   c.resolve(name),
		manifest: c.resolve(filepath.Join(dir, name+".manifest")),
	}
}

func (c *serverConfig) persistence() membership.Persistence {
	switch {
	case c.isOn("appendonly"):
		return membership.AppendOnlyFile
	case c.savesSnapshots():
		return membership.Snapshots
	}
	return membership.NoPersistence
}

// savesSnapshots reports whether the server saves a snapshot without being asked.
func (c *serverConfig) savesSnapshots() bool {
	_, isSet := c.values["save"]
	if !isSet {
		return true // the server has default save points
	}
	if strings.Trim(c.value("save"), `"' `) != "" {
		return true
	}
	onSignal := strings.ToLower(strings.Join(c.values["shutdown-on-sigterm"], " "))
	return slices.Contains(strings.Fields(onSignal), "save")
}

// partSuffix matches what a server adds to appendfilename. Another server's name may begin with the same text.
var partSuffix = regexp.MustCompile(`^(\.manifest|\.\d+\.(base|incr)\.(rdb|aof))?$`)

// appendOnly returns the append-only files that a server would load, with their manifest.
func (f dataFiles) appendOnly() ([]stamp, error) {
	_, err := os.Stat(f.manifest)
	if errors.Is(err, fs.ErrNotExist) {
		// The file of Redis 6.2 is empty until its first rewrite has ended.
		single := stampOf(f.single)
		if single.Size == 0 {
			return nil, nil
		}
		return []stamp{single}, nil
	}
	if err != nil {
		return nil, err
	}
	dir := filepath.Dir(f.manifest)
	entries, err := os.ReadDir(dir)
	var stamps []stamp
	for _, entry := range entries {
		suffix, hasName := strings.CutPrefix(entry.Name(), filepath.Base(f.single))
		if hasName && partSuffix.MatchString(suffix) {
			stamps = append(stamps, stampOf(filepath.Join(dir, entry.Name())))
		}
	}
	return stamps, err
}

// appendOnlySize returns what the server reports as aof_current_size if these are its files.
func (f dataFiles) appendOnlySize() (int64, error) {
	stamps, err := f.appendOnly()
	var size int64
	for _, file := range stamps {
		if file.Name != filepath.Base(f.manifest) {
			size += file.Size
		}
	}
	return size, err
}

// freeSpace returns the bytes that the server can still write, or 0 if that is unknown.
func (f dataFiles) freeSpace() int64 {
	free, _, _ := platform.DiskSpace(filepath.Dir(f.snapshot))
	return free
}

func (f dataFiles) recordPath() string { return f.snapshot + ".gosentinel" }

// keptPath is the name under which a snapshot of unknown origin is preserved.
func (f dataFiles) keptPath() string {
	return f.snapshot + ".kept-" + time.Now().UTC().Format("20060102T150405.000Z")
}

// readRecord returns an empty record if there is none that this release understands.
func (f dataFiles) readRecord() snapshotRecord {
	text, err := readlimit.File(f.recordPath(), maxRecordSize)
	if err != nil {
		return snapshotRecord{}
	}
	var record snapshotRecord
	err = json.Unmarshal(text, &record)
	if err != nil || record.Version != recordVersion {
		return snapshotRecord{}
	}
	return record
}

func (f dataFiles) writeRecord(record snapshotRecord) error {
	record.Version = recordVersion
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	// The stamps must still match after a power cut, and a server syncs its files' content but not their times.
	stamped := []string{f.snapshot}
	for _, part := range slices.Concat(record.AppendOnly, record.Abandoned.Files) {
		stamped = append(stamped, f.single, filepath.Join(filepath.Dir(f.manifest), part.Name))
	}
	for _, path := range stamped {
		err = syncFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return saveDurably(f.recordPath(), append(text, '\n'))
}

// saveDurably replaces a file atomically.
func saveDurably(path string, content []byte) error {
	const ownerOnly = 0o077 // a umask
	writer := safefile.NewWriter(safefile.OSDisk{}, ownerOnly, slog.New(slog.DiscardHandler))
	return writer.Save(path, content)
}

func (r snapshotRecord) originOf(snapshot stamp, appendOnly []stamp) membership.Snapshot {
	switch {
	case !snapshot.exists():
		return membership.NoSnapshot
	case snapshot != r.Snapshot:
		return membership.UnknownSnapshot
	case len(appendOnly) > 0 && slices.Equal(appendOnly, r.AppendOnly):
		return membership.FinalSnapshot
	}
	return membership.OwnSnapshot
}
