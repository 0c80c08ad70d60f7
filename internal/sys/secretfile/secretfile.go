// Package secretfile reads password files and follows changes to them.
package secretfile

import (
	"fmt"
	"os"
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/readlimit"
)

// maxSize limits a password file, which has a few lines.
const maxSize = 1 << 20

// Read returns the passwords in the file of a setting, at least one. The error names the file.
//
// Rule: C-160.
func Read(setting, path string) ([]conf.Secret, error) {
	text, err := readlimit.File(path, maxSize)
	if err != nil {
		return nil, err
	}
	values, err := conf.ParseSecrets(setting, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return values, nil
}

// Watcher follows one password file. It is not safe for concurrent use.
type Watcher struct {
	File conf.SecretFile // with the last usable passwords

	changes filewatch.Watcher
	stale   bool   // the file may have changed between its first read and Watch
	failure string // the last error, while it lasts

	reviewed []conf.Secret // the passwords at the last call of NewWarning
}

// Watch starts to follow a file that was already read.
func Watch(f conf.SecretFile) *Watcher {
	return &Watcher{File: f, changes: filewatch.New(f.Path), stale: true}
}

// Poll reads the file if it has changed; call it every filewatch.Interval. It reports a reload
// when the passwords differ or the file is usable again. It returns each error once, and File
// then keeps its passwords.
//
// Rule: C-160.
func (w *Watcher) Poll() (reloaded bool, err error) {
	changed := w.changes.Changed()
	// A read can fail for reasons that the file does not show, such as a lack of descriptors.
	if !changed && (w.changes.Pending() || !w.stale && w.failure == "") {
		return false, nil
	}
	w.stale = false
	if info, err := os.Stat(w.File.Path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		return false, nil // a pipe can be read only once
	}
	values, err := Read(w.File.Setting, w.File.Path)
	if err != nil {
		if w.failure == err.Error() {
			return false, nil
		}
		w.failure = err.Error()
		return false, err
	}
	reloaded = w.failure != "" || !slices.Equal(values, w.File.Values)
	w.File.Values, w.failure = values, ""
	return reloaded, nil
}

// Failure returns why the file was unusable at the last Poll, or "".
func (w *Watcher) Failure() string { return w.failure }

// NewWarning returns File's warning at the first call and after the passwords have changed, and
// otherwise "".
//
// Rule: C-162.
func (w *Watcher) NewWarning() string {
	if slices.Equal(w.reviewed, w.File.Values) {
		return ""
	}
	w.reviewed = w.File.Values
	return w.File.Warning()
}
