package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// tlsWatchPeriod is how often the TLS files are looked at.
const tlsWatchPeriod = time.Second

// watch reloads the TLS files when they have changed, until ctx is done. It
// checks them every tls-auto-reload-interval, or every second if that is 0.
//
// Rule: R-6.
func (k *tlsKeys) watch(ctx context.Context, log *slog.Logger) {
	for wait(ctx, k.nextCheck()) {
		if k.files.changed() {
			k.reload(log)
		}
	}
}

// nextCheck is the time until the next check. A change is confirmed after a second, not after another interval.
func (k *tlsKeys) nextCheck() time.Duration {
	if k.files.last != k.files.taken {
		return tlsWatchPeriod
	}
	return max(tlsWatchPeriod, k.set.AutoReloadInterval)
}

// fileWatch finds out whether files have changed. A change is taken up once a whole period brought no other, so
// that a certificate is not loaded before its key is written.
type fileWatch struct {
	names       []string
	taken, last string // stamps: that which is gone by, and that of the last look
}

// newFileWatch looks at files that are about to be loaded.
func newFileWatch(names ...string) fileWatch {
	w := fileWatch{names: names}
	w.taken = w.stamp()
	w.last = w.taken
	return w
}

// changed is to be called once in a period.
func (w *fileWatch) changed() bool {
	now := w.stamp()
	changed := now != w.taken && now == w.last
	if w.last = now; changed {
		w.taken = now
	}
	return changed
}

// stamp is a text that changes when one of the files does, or a file in one of the directories.
func (w *fileWatch) stamp() string {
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
