package doctor

import (
	"fmt"
	"time"

	"gosentinel/internal/wire/syntax"
)

// backupPeriod is a day, the timer's random delay of three hours, and three more for the backup itself.
const backupPeriod = 30 * time.Hour

// OverdueBackup judges the age of a host's newest good backup. Both results are "" unless it is overdue.
// problem completes a sentence about the host.
//
// Rule: M-46.
func OverdueBackup(group string, age time.Duration) (problem, fix string) {
	if age <= backupPeriod {
		return "", ""
	}
	unit := syntax.ShellWord("gosentinel-backup@" + group)
	return fmt.Sprintf("has completed no scheduled backup for %d hours", int(age.Hours())),
		"read `journalctl -u " + unit + "`, and repeat the backup with `systemctl start " + unit + "`"
}

// backupOverdue also judges this host's files, because its supervisor may be stopped.
func (l *look) backupOverdue() {
	seen := map[string]bool{}
	for _, g := range l.groups {
		name := l.target(g.name) // the shards of a cluster share one backup
		problem, fix := OverdueBackup(name, l.BackupAges[name])
		if problem != "" && !seen[name] {
			seen[name] = true
			l.find(Warning, g.name, "this host "+problem, note(fix))
		}
	}
	// This comes second, because a finding whose subject changes between doctor's two passes is dropped.
	if len(l.findings) == 0 {
		l.relayCode("backup-overdue", Warning, "repeat the backup on that host")
	}
}
