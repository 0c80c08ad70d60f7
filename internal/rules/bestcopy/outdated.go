package bestcopy

import "gosentinel/replication"

// IsOutdated reports whether a replica has never synchronized, or has been disconnected for too long to count as
// current.
func (r *Report) IsOutdated(limits replication.Limits) bool {
	return r.Candidate.Unsynced || r.Candidate.LinkDown > limits.MaxLinkDown
}
