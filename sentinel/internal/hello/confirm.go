package hello

import (
	"slices"

	"gosentinel/replication"
)

// Switch is what the servers report about a hello that announces the successor of a master.
type Switch struct {
	Announced *replication.Info // recent
	Replaced  *replication.Info // the last one, which is empty if the master has never replied
	// Remaining are the responding replicas that still follow the replaced master.
	Remaining []*replication.Info
	// ReplacedFollows says that the replaced master replicates from the announced server.
	ReplacedFollows bool
}

// IsConfirmed reports whether a failover has made the announced server the master.
//
// Rule: G-103.
func (s Switch) IsConfirmed() bool {
	announced, replaced := s.Announced, s.Replaced
	hasMoreData := func(replica *replication.Info) bool {
		return replica.ReplID != announced.ReplID2 || replica.Offset >= announced.SecondOffset
	}
	switch {
	// A failover is announced only after the promotion.
	case announced.Role != replication.Master:
		return false
	// Only a client that may reconfigure the master can have demoted it.
	case s.ReplacedFollows:
		return true
	// The switch would erase that replica's writes. After a real failover, the leader soon repoints it.
	case slices.ContainsFunc(s.Remaining, hasMoreData):
		return false
	// A Sentinel that has started after the failover knows no history that the switch could contradict.
	case replaced.ReplID == "":
		return true
	// It was promoted from the master.
	case announced.ReplID2 == replaced.ReplID:
		return true
	// A former master that was never demoted has the replication ID that its successor left behind, or has
	// continued from it in a restart. It lacks all writes since.
	case announced.ReplID == replaced.ReplID2, announced.ReplID2 == replaced.ReplID2:
		return false
	}
	// After several failovers, its history begins beyond the end of the master's. Its replicas prove nothing,
	// because they may have missed a failover with it.
	return announced.SecondOffset > replaced.MasterOffset
}
