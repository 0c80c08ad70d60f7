package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// directory maps file names to their contents.
type directory map[string][]byte

// writeAll creates new directories below root, which only their owner can read. If one exists or a
// write fails, it removes those that it has created.
func writeAll(root string, all map[string]directory) (err error) {
	var created []string
	defer func() {
		for _, dir := range created {
			if err != nil {
				err = errors.Join(err, os.RemoveAll(dir))
			}
		}
	}()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		dir := filepath.Join(root, name)
		err = os.Mkdir(dir, 0o700)
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s already exists, and init overwrites nothing; for an existing group use --add or --renew, and otherwise --dir", dir)
		}
		if err != nil {
			return err
		}
		created = append(created, dir)
		for file, content := range all[name] {
			err = writeNew(filepath.Join(dir, file), content)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func writeNew(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
