package hello

import "gosentinel/replication"

// ConfirmsSwitch reports whether a server's INFO fits a hello that announces it as the successor of a master.
// replaced is that master's last INFO.
//
// Rule: G-103.
func ConfirmsSwitch(announced, replaced *replication.Info) bool {
	// A failover is announced only after the promotion.
	if announced.Role != replication.Master {
		return false
	}
	// A former master that was never demoted still has the replication ID that its successor left behind. It lacks
	// all writes since.
	isPredecessor := announced.ReplID != "" && announced.ReplID == replaced.ReplID2
	return !isPredecessor
}
