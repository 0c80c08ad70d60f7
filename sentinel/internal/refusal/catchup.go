package refusal

// Excuse is a reason to promote a replica that has not caught up with its master. The core stores
// it, so the zero value means that there is none.
//
// Rule: G-28, G-29.
type Excuse string

func (r Excuse) String() string { return string(r) }

// Reasons to stop waiting for a replica to catch up.
const (
	NoExcuse        Excuse = ""
	SourceDown      Excuse = "the master is down"
	SourceRestarted Excuse = "the master has restarted"
	Forced          Excuse = "FORCE was given"
)
