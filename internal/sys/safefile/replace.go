package safefile

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Replace is ReplaceIn for a path.
func Replace(path string, mode fs.FileMode, content io.Reader) error {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	return ReplaceIn(dir, filepath.Base(path), mode, content)
}

// ReplaceIn durably gives a file below root new content and a mode, whatever the umask. A crash leaves
// the old or the new file. Unlike a Writer, it never writes in place, so it can replace a running program.
func ReplaceIn(root *os.Root, name string, mode fs.FileMode, content io.Reader) error {
	// If a crash leaves this file behind, its suffix makes it look like an editor's backup, which readers of a directory skip.
	temporary := name + "." + rand.Text()[:6] + "~"
	f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	defer root.Remove(temporary) // it no longer exists after the rename
	_, err = io.Copy(f, content)
	err = errors.Join(err, ensureMode(f, mode), f.Sync(), f.Close())
	if err != nil {
		return err
	}
	err = root.Rename(temporary, name)
	if err != nil {
		return err
	}
	return syncDirectory(root.Open, filepath.Dir(name))
}

// ensureMode adds the permissions that the umask has removed. It avoids a needless chmod, which some file systems refuse.
func ensureMode(f *os.File, mode fs.FileMode) error {
	info, err := f.Stat()
	if err != nil || info.Mode()&mode == mode {
		return err
	}
	return f.Chmod(mode)
}
