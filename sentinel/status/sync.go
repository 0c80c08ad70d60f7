package status

import (
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/syncrep"
)

// SyncState says whether synchronous mode protects a master's writes.
type SyncState string

// The states of synchronous mode.
const (
	// SyncOff is asynchronous replication.
	SyncOff SyncState = "off"
	// SyncActivating means that the mode is set but not in force yet. Proxies hold commands.
	SyncActivating SyncState = "activating"
	// SyncActive means that the guarantee holds and the group can accept writes.
	SyncActive SyncState = "active"
	// SyncBlocked means that the group accepts no writes, because it could not keep the guarantee.
	SyncBlocked SyncState = "blocked"
)

// SyncStatus is one Sentinel's view of a master's synchronous mode.
//
// Rule: SY-14.
type SyncStatus struct {
	State SyncState `json:"state"`
	// Reason says what an activating or blocked group is waiting for.
	Reason string `json:"reason,omitempty"`
	// Risk says why a failure of the master would block the group, or could lose writes.
	Risk string `json:"risk,omitempty"`
	// NoSpare means that Risk is only about lost redundancy: a replica could still be promoted safely.
	NoSpare bool `json:"no_spare,omitempty"`
	// Refusal is the error with which a proxy refuses all commands because of its own login.
	Refusal  string       `json:"refusal,omitempty"`
	Setting  int          `json:"setting"`  // this Sentinel's sync-replicas
	Replicas int          `json:"replicas"` // the value in force
	Quorum   int          `json:"quorum"`   // members that must respond for a failover
	Epoch    uint64       `json:"epoch"`
	Members  []SyncMember `json:"members,omitempty"` // the master first

	// Alternative is the command that accepts a loss instead of the wait that Reason describes, or "".
	Alternative string `json:"-"`
	// IsSettling means that the master may already accept writes, although its last INFO does not show that.
	IsSettling bool `json:"-"`
}

// Summary describes the state in one line.
func (s *SyncStatus) Summary() string {
	if s.State == SyncActive {
		return fmt.Sprintf("active with sync-replicas %d and %s", s.Replicas, plural.Count(len(s.Members), "member"))
	}
	return strings.TrimSuffix(string(s.State)+": "+s.Reason, ": ")
}

// IsAtRisk reports whether there is a Risk, which this format has only as text.
func (s *SyncStatus) IsAtRisk() bool { return s.Risk != "" }

// Loading reports whether a member is loading its data, which ends without an operator.
func (s *SyncStatus) Loading() bool {
	return slices.ContainsFunc(s.Members, func(m SyncMember) bool { return m.State == syncrep.Loading.String() })
}

// SyncMember is a server of the synchronous group.
type SyncMember struct {
	Address string `json:"address"`
	RunID   string `json:"run_id"`
	// State is valid, unreachable, loading, restarted, discarded, other-history or rejecting.
	State  string `json:"state"`
	Offset int64  `json:"offset"` // -1 if it is unknown
}

// Describe completes a sentence that starts with the member's address.
func (m *SyncMember) Describe() string {
	for s := syncrep.Valid; s <= syncrep.Rejecting; s++ {
		if s.String() == m.State {
			return s.Describe()
		}
	}
	return "is " + m.State // from a later version
}

// Valid reports whether the member counts toward a failover.
func (m *SyncMember) Valid() bool { return m.State == syncrep.Valid.String() }
