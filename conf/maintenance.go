package conf

// Next returns the state with which the Sentinel by replaces m at a time in Unix milliseconds. It has no End yet. Its
// stamp exceeds the previous one even if the clock is behind, because the highest stamp wins.
//
// Rule: G-82.
func (m Maintenance) Next(now int64, by string) Maintenance {
	return Maintenance{Stamp: max(now, m.Stamp+1), By: by}
}

// Supersedes reports whether m is newer than old. The run ID breaks a tie, so that all Sentinels keep the same state.
//
// Rule: G-82.
func (m Maintenance) Supersedes(old Maintenance) bool {
	return m.Stamp > old.Stamp || m.Stamp == old.Stamp && m.By > old.By
}
