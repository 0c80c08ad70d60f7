package filewatch

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Interval is how often callers should poll a Watcher.
const Interval = time.Second

// Watcher detects changes to files and directories. It is not safe for concurrent use.
type Watcher struct {
	names       []string
	taken, last string // stamps of the files in use and of the last poll
}

// New records the current state of the files. Call it before loading them.
func New(names ...string) Watcher {
	w := Watcher{names: names}
	w.taken = w.stamp()
	w.last = w.taken
	return w
}

// Changed polls the files. It reports a change once two consecutive polls agree, so that a
// certificate is not loaded before its key is written.
func (w *Watcher) Changed() bool {
	now := w.stamp()
	changed := now != w.taken && now == w.last
	if w.last = now; changed {
		w.taken = now
	}
	return changed
}

// stamp is a text that changes when one of the files does, or a file in one of the directories.
func (w *Watcher) stamp() string {
	var b strings.Builder
	for _, name := range w.names {
		if !stampFile(&b, name) {
			continue
		}
		entries, _ := os.ReadDir(name) // the loader reports an unreadable directory
		for _, entry := range entries {
			stampFile(&b, filepath.Join(name, entry.Name()))
		}
	}
	return b.String()
}

// stampFile includes the owner and mode, so that a failed reload is retried once the permissions are fixed.
func stampFile(b *strings.Builder, name string) (isDir bool) {
	info, err := os.Stat(name)
	if err != nil {
		b.WriteString("-;")
		return false
	}
	if sys, ok := info.Sys().(*syscall.Stat_t); ok {
		fmt.Fprintf(b, "%d %d %d ", sys.Ino, sys.Uid, sys.Gid)
	}
	fmt.Fprintf(b, "%d %d %d;", info.Mode(), info.Size(), info.ModTime().UnixNano())
	return info.IsDir()
}

// Pending reports whether the last poll saw a change that Changed has not yet confirmed.
func (w *Watcher) Pending() bool { return w.last != w.taken }
