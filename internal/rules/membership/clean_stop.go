package membership

import "strings"

// The codes with which supervisors report a clean stop.
//
// Rule: SY-31.
const (
	// Exited is the condition of a master process that has ended.
	Exited = "exited"
	// Resumes is the condition of a server that has loaded the snapshot of a clean stop. The text is a CleanStop.
	Resumes = "resumes"
	// MasterExit is a field of the reply to SENTINEL REGISTER. It has the run ID of a master that has
	// Exited, or ExitPending while the master is stopping.
	MasterExit  = "master-exit"
	ExitPending = "pending"
)

// CleanStop is a supervisor's claim that a snapshot has all the data of one process. The zero value claims nothing.
//
// Rule: SY-31.
type CleanStop struct {
	RunID string `json:"run_id"`
	// Master is a process that had exited before any server could load the snapshot. A master names itself.
	Master string `json:"master"`
}

// String is the text of the condition Resumes, or "" for the zero value.
func (c CleanStop) String() string { return strings.TrimSpace(c.RunID + " " + c.Master) }

// ParseCleanStop is the inverse of String. Any other text gives a claim that matches no member.
func ParseCleanStop(text string) CleanStop {
	runID, master, _ := strings.Cut(text, " ")
	return CleanStop{runID, master}
}

// ExitedMaster returns the run ID of a master that any Sentinel knows to have exited, or "". isPending
// says that the master is still stopping.
func ExitedMaster(reports []Report) (runID string, isPending bool) {
	for _, r := range reports {
		switch r.MasterExit {
		case "":
		case ExitPending:
			isPending = true
		default:
			return r.MasterExit, false
		}
	}
	return "", isPending
}
