package replication

// IsUnrelatedTo reports whether both servers report a replication ID, and neither has or has had the other's.
func (in *Info) IsUnrelatedTo(other *Info) bool {
	if in.ReplID == "" || other.ReplID == "" {
		return false
	}
	return in.ReplID != other.ReplID && in.ReplID != other.ReplID2 && in.ReplID2 != other.ReplID
}
