package health

import (
	"fmt"

	"gosentinel/replication"
)

// ImportProgress completes a sentence about a master that replicates from a server outside its group.
// text is the INFO reply from which in was parsed.
//
// Rule: M-45.
func ImportProgress(in *replication.Info, text string) string {
	progress := "it has no connection"
	switch {
	case in.Loading:
		progress = fmt.Sprintf("it has loaded %d%%", LoadedPercent(text))
	case in.Syncing:
		progress = "it is receiving a snapshot"
	case in.LinkUp:
		progress = fmt.Sprintf("it is in sync, with a lag of %d s since it last received data", int(in.LastIO.Seconds()))
	}
	return "is importing data from " + replication.Join(in.MasterHost, in.MasterPort) + ": " + progress
}
