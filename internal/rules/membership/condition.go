package membership

import (
	"strconv"
	"strings"
)

// Condition is a state that only a server's supervisor can see. It never changes what the server counts as.
//
// Rule: M-26.
type Condition struct {
	Code string
	Text string
	Step string // the repair, or ""
}

// StepSuffix turns the code of a problem into that of its Step. The problem's own text ends with the
// step too, as that of a finding does.
const StepSuffix = "-step"

// The codes of problems, which are also the names of their findings. Their text completes a sentence
// that starts with the server's address.
const (
	StartFailed    = "start-failed"
	ReloadRejected = "reload-rejected"
	BackupOverdue  = "backup-overdue"
	RewriteNeeded  = "rewrite-needed"
	DiskFull       = "disk-full"
)

// FilesOutdated is the code of a server whose files lack its data. Without it, the files are current.
const FilesOutdated = "files-outdated"

// FilesCheck is the check of a supervisor's /readyz that fails during FilesOutdated.
const FilesCheck = "files"

// StopRequested is the code of a server whose supervisor has received SIGTERM.
const StopRequested = "stopping"

// StopTimeout accompanies StopRequested. The text is the supervisor's stop timeout in milliseconds.
const StopTimeout = "stop-timeout"

// LastBackup is the code of a host that has a schedule for backups. The text is the Unix time of the newest good one, or 0.
const LastBackup = "last-backup"

// NoBackupYet takes the place of that time in the supervisor, where 0 means that there is no schedule.
const NoBackupYet = -1

// FinalOffset is the code of a server that is saving before it exits. The text is its replication offset.
const FinalOffset = "final-offset"

// Journal is the code of a server with a journal. The text is a timeline.Summary.
const Journal = "journal"

// MaxConditionBytes has room for a cause and for a repair that names several long paths.
const MaxConditionBytes = 1024

// ConditionText returns text as one printable line of at most MaxConditionBytes.
func ConditionText(text string) string {
	var line strings.Builder
	for _, r := range text {
		shown := string(r)
		if !strconv.IsPrint(r) {
			shown = strings.Trim(strconv.QuoteRune(r), "'")
		}
		if line.Len()+len(shown) > MaxConditionBytes {
			break
		}
		line.WriteString(shown)
	}
	return line.String()
}
