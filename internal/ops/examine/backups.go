package examine

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/transfer"
)

// scheduledBackups is where gosentinel-backup@.service writes.
const scheduledBackups = "/var/lib/gosentinel-backup"

// backupAges covers the groups that are installed on this host.
func backupAges() map[string]time.Duration {
	ages := map[string]time.Duration{}
	schedules, _ := filepath.Glob(filepath.Join(bootstrap.ConfigRoot, "*", "backup.env"))
	for _, path := range schedules {
		group := filepath.Base(filepath.Dir(path))
		ages[group] = BackupAge(path, group)
	}
	return ages
}

// BackupAge counts from the creation of the schedule until the first backup. It is 0 if there
// is no schedule, or if the user may not list the backups.
func BackupAge(schedulePath, group string) time.Duration {
	schedule, err := os.Stat(schedulePath)
	if err != nil {
		return 0
	}
	times, err := transfer.BackupTimes(filepath.Join(scheduledBackups, group), group)
	switch {
	case len(times) > 0:
		return time.Since(times[len(times)-1])
	case errors.Is(err, os.ErrPermission):
		return 0
	}
	return time.Since(schedule.ModTime())
}

// LastBackup returns the Unix time of this host's newest scheduled backup, or 0 if none is known.
func LastBackup(group string) int64 {
	times, _ := transfer.BackupTimes(filepath.Join(scheduledBackups, group), group) // an unreadable directory shows none
	if len(times) == 0 {
		return 0
	}
	return times[len(times)-1].Unix()
}
