package doctor

import (
	"fmt"
	"time"

	"gosentinel/internal/syntax"
)

// backupPeriod is a day, the timer's random delay of three hours, and three more for the backup itself.
const backupPeriod = 30 * time.Hour

// Rule: M-46.
func (l *look) backupOverdue() {
	for _, g := range l.groups {
		age := l.BackupAges[g.name]
		if age > backupPeriod {
			unit := syntax.ShellWord("gosentinel-backup@" + g.name)
			l.find(Warning, g.name, fmt.Sprintf("this host has saved no scheduled backup for %d hours", int(age.Hours())),
				note("read `journalctl -u "+unit+"`, and repeat the backup with `systemctl start "+unit+"`"))
		}
	}
}
