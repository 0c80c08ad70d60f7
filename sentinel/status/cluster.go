package status

import "gosentinel/internal/rules/cluster"

// ClusterOverview summarizes one Redis Cluster at one moment. Each shard has its own Overview.
//
// Rule: CL-80, CL-84.
type ClusterOverview struct {
	Name     string        `json:"name"`
	State    string        `json:"state"` // up, degraded, down, rescuing or unknown
	Failover string        `json:"failover"`
	Shards   []string      `json:"shards"` // the names of their masters
	Up       int           `json:"masters_up"`
	Needed   int           `json:"masters_needed"` // to elect another master's replica
	Covered  int           `json:"slots_covered"`
	Open     int           `json:"slots_open"`
	Nodes    int           `json:"nodes"`
	NodesUp  int           `json:"nodes_up"`
	Hosts    []ClusterHost `json:"hosts"` // by name
}

// ClusterHost is a host, or a zone, that has nodes of a cluster.
//
// Rule: CL-81.
type ClusterHost struct {
	Host      string `json:"host"`
	Masters   int    `json:"masters"`
	Replicas  int    `json:"replicas"`
	Sentinels int    `json:"sentinels"`
	IfLost    string `json:"if_lost"`       // what its loss would mean now: a cluster.Verdict
	Means     string `json:"means"`         // Cause and Fix as one sentence
	Cause     string `json:"cause"`         // what would happen
	Fix       string `json:"fix,omitempty"` // the recommended action; "" if the cluster would recover automatically
	Voters    int    `json:"-"`             // Sentinels there that could vote
}

// Fatal reports whether the cluster would stay down without that host.
func (h *ClusterHost) Fatal() bool { return cluster.Verdict(h.IfLost).Worse(cluster.LossRescue) }
