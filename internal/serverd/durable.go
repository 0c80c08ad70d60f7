package serverd

import (
	"errors"
	"os"
	"path/filepath"

	"gosentinel/internal/sys/safefile"
)

// syncFile makes a file's content, modification time and name survive a power cut.
func syncFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return errors.Join(file.Sync(), syncName(path))
}

// syncName makes the creation or removal of a name survive a power cut.
func syncName(path string) error { return safefile.OSDisk{}.SyncDir(filepath.Dir(path)) }

func renameDurably(from, to string) error {
	err := os.Rename(from, to)
	if err != nil {
		return err
	}
	return errors.Join(syncName(to), syncName(from))
}
