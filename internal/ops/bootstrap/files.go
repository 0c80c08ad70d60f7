package bootstrap

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/sys/safefile"
)

// directory maps file names to their contents.
type directory = hostplan.Files

// MaxDirectorySize bounds the files of one host, which are held in memory. Each file counts as 4 kB or more.
const MaxDirectorySize = 16 << 20

// ReadFiles returns the files below a directory, or none if it does not exist. It leaves out the
// backup and swap files of editors.
func ReadFiles(parent fs.FS, dir string) (hostplan.Files, error) {
	const blockSize = 4096
	files, size := hostplan.Files{}, int64(0)
	err := fs.WalkDir(parent, dir, func(name string, entry fs.DirEntry, err error) error {
		if name == dir && errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() || strings.HasSuffix(name, "~") || strings.HasSuffix(name, ".swp") {
			return err
		}
		info, err := fs.Stat(parent, name)
		if err != nil {
			return err
		}
		size += max(info.Size(), blockSize)
		switch {
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", name)
		case size > MaxDirectorySize:
			return fmt.Errorf("%s: the directory exceeds %d MiB", name, MaxDirectorySize>>20)
		}
		files[strings.TrimPrefix(name, dir+"/")], err = fs.ReadFile(parent, name)
		return err
	})
	return files, err
}

// WriteFiles changes a directory from one set of files to another. It replaces each file atomically.
func WriteFiles(root *os.Root, dir string, before, after hostplan.Files) error {
	changed := before.Changed(after)
	// With the manifest last, the files that an interrupted update has not reached do not look edited.
	k := slices.Index(changed, hostplan.ManifestName)
	if k >= 0 {
		changed = append(slices.Delete(changed, k, k+1), hostplan.ManifestName)
	}
	for _, name := range changed {
		content, exists := after[name]
		var err error
		switch {
		case !exists:
			err = root.Remove(filepath.Join(dir, name))
		case strings.HasPrefix(name, hostplan.ScriptsDir):
			err = replaceFile(root, filepath.Join(dir, name), content, 0o700)
		default:
			err = replaceFile(root, filepath.Join(dir, name), content, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func replaceFile(root *os.Root, path string, content []byte, mode fs.FileMode) error {
	err := root.MkdirAll(filepath.Dir(path), 0o700)
	if err != nil {
		return err
	}
	return safefile.ReplaceIn(root, path, mode, bytes.NewReader(content))
}

// Lock excludes other commands from a directory until platform.UnlockAndClose is called on the returned file.
func Lock(root *os.Root, dir string) (*os.File, error) {
	f, err := root.Open(dir)
	if err != nil {
		return nil, err
	}
	err = platform.TryLock(f)
	if errors.Is(err, syscall.EWOULDBLOCK) { // some network file systems cannot lock at all
		f.Close()
		return nil, fmt.Errorf("another init or apply is using %s", root.Name())
	}
	return f, nil
}
