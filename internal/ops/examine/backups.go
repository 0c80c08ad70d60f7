package examine

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/offsite"
	"gosentinel/internal/rules/membership"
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

// BackupAge counts from the last change of the schedule until the first good backup. It is 0 if there
// is no schedule, or if the user may not read the backups.
func BackupAge(schedulePath, group string) time.Duration {
	schedule, err := os.Stat(schedulePath)
	if err != nil {
		return 0
	}
	last, err := lastGoodBackup(schedulePath, group)
	switch {
	case !last.IsZero():
		return time.Since(last)
	case errors.Is(err, os.ErrPermission):
		return 0
	}
	return time.Since(schedule.ModTime())
}

// LastBackup returns the Unix time of this host's newest good backup, membership.NoBackupYet, or 0 without a schedule.
func LastBackup(schedulePath, group string) int64 {
	_, err := os.Stat(schedulePath)
	if err != nil {
		return 0
	}
	last, _ := lastGoodBackup(schedulePath, group) // an unreadable directory shows none
	if last.IsZero() {
		return membership.NoBackupYet
	}
	return last.Unix()
}

func lastGoodBackup(schedulePath, group string) (time.Time, error) {
	return offsite.Backups{Group: group, Schedule: schedulePath, Dir: filepath.Join(scheduledBackups, group)}.LastGood()
}
