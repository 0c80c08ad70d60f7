package transfer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/ops/retention"
	"gosentinel/internal/sys/platform"
)

// This file applies --keep, to the files of a group and to the sets of a cluster alike.
//
// Rule: M-47.

// minBackups stay however full the disk is, because the newest one may already have the mistake.
const minBackups = 2

// Pruning is what --keep has done.
type Pruning struct {
	Pruned []string `json:"pruned,omitempty"`
	// Protected are the backups that precede a sharp fall, and are not pruned.
	Protected []string `json:"protected,omitempty"`
}

// shelf is a directory with the dated backups of one group or cluster.
type shelf struct {
	dir  string
	list func() ([]retention.Backup, error) // oldest first
}

// written describes an attempt to write a backup, even one that has failed.
type written struct {
	path  string
	bytes int64
	// isComplete says that the backup has every acknowledged write. Only such a backup replaces another.
	isComplete bool
}

// store writes a backup, and prunes the shelf to the newest keep backups unless keep is 0.
func (g *Group) store(s shelf, keep int, write func() (written, error)) (p Pruning, err error) {
	for {
		w, failure := write()
		switch {
		case keep == 0 || !w.isComplete:
			return p, failure
		case failure == nil:
			err = s.prune(w.path, keep, &p)
			return p, err
		case !isDiskFull(failure):
			return p, failure
		}
		deleted, err := s.makeRoom(w.bytes)
		if err != nil || deleted == "" {
			return p, errors.Join(failure, err)
		}
		g.Notice("Warning: the disk is too small for --keep, so " + deleted + " was deleted early.")
		p.Pruned = append(p.Pruned, deleted)
	}
}

func (s shelf) prune(newest string, keep int, p *Pruning) error {
	backups, err := s.list()
	// The new backup goes last, even if the clock has gone back.
	k := slices.IndexFunc(backups, func(b retention.Backup) bool { return b.Path == newest })
	if k >= 0 {
		backups = slices.Concat(backups[:k], backups[k+1:], backups[k:k+1])
	}
	expired, protected := retention.Decide(backups, keep)
	for _, path := range expired {
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return fmt.Errorf("wrote %s, but cannot prune: %w", newest, err)
	}
	p.Pruned, p.Protected = append(p.Pruned, expired...), protected
	return nil
}

func isDiskFull(err error) bool {
	return errors.Is(err, errDiskSpace) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// makeRoom deletes the oldest backup for a new one of at least size bytes, and returns its path. It
// returns "" if none may be deleted, or if deleting all of those would not be enough.
func (s shelf) makeRoom(size int64) (string, error) {
	backups, err := s.list()
	if err != nil {
		return "", err
	}
	expired, _ := retention.Decide(backups, minBackups)
	free, total, err := platform.DiskSpace(s.dir)
	for _, b := range backups {
		if slices.Contains(expired, b.Path) {
			free += b.DataBytes
		}
	}
	if err != nil || len(expired) == 0 || free < size+diskReserve(size, total) {
		return "", err
	}
	return expired[0], os.RemoveAll(expired[0])
}

func fileShelf(dir, group string) shelf {
	return shelf{dir, func() (backups []retention.Backup, err error) {
		times, err := Dated(dir, group)
		if err != nil {
			return nil, err
		}
		for _, at := range times {
			b, err := measure(filepath.Join(dir, datedName(group, at)))
			switch {
			case errors.Is(err, os.ErrPermission): // such as root's own backup; it may be the last one with data
			case err != nil:
				return nil, err
			default:
				backups = append(backups, b)
			}
		}
		return backups, nil
	}}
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

// BackupTimes returns when the complete backups of a group or a cluster were made, oldest first.
func BackupTimes(dir, name string) ([]time.Time, error) {
	times, err := Dated(dir, name)
	sets, _ := setShelf(dir, name).list() // it reads the same directory
	for _, set := range sets {
		at, _ := time.Parse(dateLayout, strings.TrimPrefix(filepath.Base(set.Path), namePrefix(name))) // the list has checked the name
		times = append(times, at)
	}
	slices.SortFunc(times, time.Time.Compare)
	return times, err
}

// setShelf leaves out directories without a valid manifest, and sets that lack shards.
func setShelf(dir, cluster string) shelf {
	return shelf{dir, func() (sets []retention.Backup, err error) {
		entries, err := os.ReadDir(dir)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			m, invalid := readSet(path)
			if invalid != nil || entry.Name() != setName(cluster, m.TakenAt) || len(m.MissingSlots) > 0 {
				continue
			}
			set := retention.Backup{Path: path}
			for _, s := range m.Shards {
				set.Keys, set.DataBytes = set.Keys+s.Keys, set.DataBytes+s.Bytes
				set.Shards = append(set.Shards, retention.Shard{Slots: s.Slots, Keys: s.Keys, DataBytes: s.Bytes})
			}
			sets = append(sets, set)
		}
		return sets, err
	}}
}

// sizeOf returns 0 for a missing file.
func sizeOf(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
