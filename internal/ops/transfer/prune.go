package transfer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/ops/retention"
)

// Rule: M-47.

// minBackups stay however full the disk is, because the newest one may already have the mistake.
const minBackups = 2

// listBackups puts the file that is being written last, even if the clock has gone back.
func listBackups(newest, group string) ([]retention.Backup, error) {
	dir := filepath.Dir(newest)
	times, err := Dated(dir, group)
	if err != nil {
		return nil, err
	}
	var older, last []retention.Backup
	for _, at := range times {
		b, err := measure(filepath.Join(dir, datedName(group, at)))
		switch {
		case errors.Is(err, os.ErrPermission): // such as root's own backup; it may be the last one with data
		case err != nil:
			return nil, err
		case b.Path == newest:
			last = append(last, b)
		default:
			older = append(older, b)
		}
	}
	return append(older, last...), nil
}

func measure(path string) (retention.Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return retention.Backup{}, err
	}
	defer file.Close()
	header := datafile.ReadHeader(file)
	return retention.Backup{Path: path, Keys: header.FirstKeys, DataBytes: max(0, sizeOf(path)-header.Bytes-trailerBytes)}, nil
}

// sizeOf returns 0 for a missing file.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// prune runs after b has been written.
func (b *Backup) prune(keep int) error {
	backups, err := listBackups(b.File, b.Master)
	var expired []string
	expired, b.Protected = retention.Decide(backups, keep)
	for _, path := range expired {
		err = errors.Join(err, os.Remove(path))
	}
	if err != nil {
		return fmt.Errorf("wrote %s, but cannot prune: %w", b.File, err)
	}
	b.Pruned = append(b.Pruned, expired...)
	return nil
}

func isDiskFull(err error) bool {
	return errors.Is(err, errDiskSpace) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// makeRoom deletes the oldest backup for a file of at least size bytes, and returns its path. It
// returns "" if none may be deleted, or if deleting all of those would not be enough.
func makeRoom(path, group string, size int64) (string, error) {
	backups, err := listBackups(path, group)
	if err != nil {
		return "", err
	}
	expired, _ := retention.Decide(backups, minBackups)
	free, total, err := diskSpace(filepath.Dir(path))
	for _, old := range expired {
		free += sizeOf(old)
	}
	if err != nil || len(expired) == 0 || free < size+diskReserve(size, total) {
		return "", err
	}
	return expired[0], os.Remove(expired[0])
}
