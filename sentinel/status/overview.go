package status

import (
	"time"

	"gosentinel/replication"
)

// Overview summarizes one master at one moment, for lists, metrics and load balancer health checks.
//
// Rule: O-26.
type Overview struct {
	Name           string  `json:"name"`
	Cluster        string  `json:"cluster,omitempty"` // only for a shard
	State          string  `json:"state"`             // up, suspected, down, failing_over or tilt
	Ready          bool    `json:"ready"`
	Verdict        Verdict `json:"verdict"`
	Why            string  `json:"why"`
	NotReadyReason string  `json:"not_ready_reason,omitempty"` // why a failover could not succeed; only with VerdictNotReady
	Address        string  `json:"address"`                    // host:port that clients receive
	RunID          string  `json:"run_id,omitempty"`
	Epoch          uint64  `json:"epoch"`
	Replicas       int     `json:"replicas"`
	Promotable     int     `json:"replicas_promotable"`
	Sentinels      int     `json:"sentinels"` // known, including this one
	Usable         int     `json:"sentinels_usable"`
	Needed         int     `json:"needed"` // the larger of majority and quorum
	Quorum         int     `json:"quorum"`
	LastPongMS     int64   `json:"last_pong_ms"`
	LagBytes       *int64  `json:"lag_bytes,omitempty"` // of the promotable replica that is furthest behind
	SwitchedAt     Moment  `json:"switched_at,omitzero"`
	Maintenance    bool    `json:"maintenance,omitempty"`
	// MaintenanceIneffective is set during maintenance while the peers that have not
	// acknowledged it can fail over.
	MaintenanceIneffective bool `json:"maintenance_ineffective,omitempty"`
	// Sync is nil while synchronous mode is off.
	Sync *SyncStatus `json:"sync,omitempty"`
	Reachability
	// Resources are the master's. Health is nil if no server has a problem.
	Resources *ServerResources `json:"resources,omitempty"`
	Health    *ServerHealth    `json:"health,omitempty"`
	// Problems is nil if no finding of the master is a problem. It does not affect Ready.
	Problems Problems `json:"problems,omitempty"`
	// Diagnosis groups the problems by cause. It is nil for a healthy group.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty"`
	// SpareHosts is how many more hosts can fail while the group still recovers automatically.
	SpareHosts int `json:"spare_hosts"`

	SDown         bool   `json:"-"`
	ODown         bool   `json:"-"`
	Failing       bool   `json:"-"` // this Sentinel's attempt is in progress
	OKReplicas    int    `json:"-"` // announced and not SDOWN
	OKSentinels   int    `json:"-"` // not SDOWN, including this one
	LeaderEpoch   uint64 `json:"-"` // of this Sentinel's last vote
	DownAfterMS   int64  `json:"-"`
	TimeoutMS     int64  `json:"-"` // failover-timeout
	ParallelSyncs int    `json:"-"`
	RTTMicros     int64  `json:"-"` // of PING, smoothed
	Quorate       string `json:"-"` // the text of CKQUORUM, without a leading "-"
	QuorateOK     bool   `json:"-"`

	Failovers FailoverCounts `json:"-"`
	Journal   JournalReach   `json:"-"`
	// LastBackup is the Unix time of the newest good backup on any server's host, or 0. It is nil if no host has a schedule.
	LastBackup *int64 `json:"-"`

	Addr           replication.Addr `json:"-"` // Address, by both host name and IP
	Voters         int              `json:"-"` // Sentinels that count toward the majority, including this one
	PeersRejecting int              `json:"-"` // voters that reject this Sentinel's credentials
	PeersAwaited   int              `json:"-"` // voters that have neither replied nor been found down yet
	Recognition    Recognition      `json:"-"`
}

// Reachability is the state of this Sentinel's connection to a server or a peer.
//
// Rule: O-31a.
type Reachability struct {
	// NeverReplied means that the age of the last PING reply counts from the start of monitoring instead.
	NeverReplied bool `json:"never_replied,omitempty"`
	// ConnectionError is nil while the connection works, and after a transient error.
	ConnectionError *ConnectionError `json:"connection_error,omitempty"`
	// UnresponsiveMS is the time since the last reply. It is 0 without evidence of a failure.
	UnresponsiveMS int64 `json:"unresponsive_ms,omitempty"`
}

// Detail is an Overview with the options, replicas, peers and findings of the master.
//
// Rule: O-26.
type Detail struct {
	Overview
	FailoverState string            `json:"failover_state,omitempty"`
	Options       map[string]string `json:"options"` // as SENTINEL SET names them; no secrets
	ReplicaList   []ReplicaDetail   `json:"replica_list"`
	SentinelList  []PeerDetail      `json:"sentinel_list"`
	Findings      []string          `json:"findings,omitempty"`
	// FindingList has the same findings as Findings, with their levels and addresses.
	FindingList []Finding `json:"finding_list,omitempty"`
	// Proxies are the embedded ones of this Sentinel and of the peers that are up.
	Proxies []ProxyDetail `json:"proxies,omitempty"`
}

// ReplicaDetail is one replica.
type ReplicaDetail struct {
	Standing
	State     string           `json:"state"`            // up, suspected or disconnected
	Follows   string           `json:"follows"`          // host:port, as it reports; "" = none, or unknown
	LinkUp    bool             `json:"link_up"`          // to its master
	LagBytes  *int64           `json:"lag_bytes"`        // null = unknown
	Announced bool             `json:"announced"`        // its replica-announced setting
	Reconf    string           `json:"reconf,omitempty"` // its progress in following a new master: sent, inprog, done
	Resources *ServerResources `json:"resources,omitempty"`
	Reachability

	Addr          replication.Addr `json:"-"` // Replica, by both host name and IP
	FollowsMaster bool             `json:"-"` // Follows is the master, under any of its addresses
}

// PeerDetail is another Sentinel, which also monitors this master.
type PeerDetail struct {
	Address    string `json:"address"`
	RunID      string `json:"run_id"`
	Kind       string `json:"kind"`  // gosentinel or original
	State      string `json:"state"` // up, suspected or disconnected
	PongAgeMS  int64  `json:"last_pong_ms"`
	HelloAgeMS int64  `json:"hello_age_ms"`
	SaysDown   bool   `json:"says_down"`
	Vote       string `json:"vote,omitempty"` // the run ID in its last known vote
	VoteEpoch  uint64 `json:"vote_epoch,omitempty"`
	Counts     bool   `json:"counts"` // as a voter (E-6)
	Flags      string `json:"-"`      // as SENTINEL SENTINELS has them
	Reachability
}

// ProxyDetail is an embedded proxy on one of a group's hosts.
type ProxyDetail struct {
	ID string `json:"id"`
	// Address is "" if it is unknown, or if the proxy listens only on Unix sockets.
	Address string `json:"address,omitempty"`
	// Sentinel is the address of the peer that runs it, and "" for this Sentinel.
	Sentinel string `json:"sentinel,omitempty"`
	// Error says why it does not serve, or is "".
	Error string `json:"error,omitempty"`
}

// Recognition says how many Sentinels have shown that they reach and count this process.
//
// Rule: M-6.
type Recognition struct {
	Confirmed int // those that have, including this Sentinel
	Awaited   int // peers that are up and have not
	Required  int // the majority of the declared Sentinels, or 0 without a list
}

// JournalReach is the first and last second that a live server can restore exactly, as Unix times or 0.
type JournalReach struct{ Oldest, Newest int64 }

// FailoverCounts describe the failovers of one master since this Sentinel began to monitor it.
//
// Rule: O-24b.
type FailoverCounts struct {
	Switched uint64 // changes of the master's address, whichever Sentinel led them
	// Unplanned are the switches that followed an SDOWN of the master on this Sentinel.
	Unplanned uint64
	Failed    uint64 // failed attempts of this Sentinel
	LedLast   bool   // this Sentinel led the last switch
	// Duration is the time from SDOWN to a writable master in the last failover that this
	// Sentinel led. It is valid only if Measured is set.
	Duration time.Duration
	Measured bool
}

// CountSwitch counts the switch that ends r.
func (n *FailoverCounts) CountSwitch(r *Report) {
	n.Switched++
	if _, wasDown := r.Phases["detect_us"]; wasDown {
		n.Unplanned++
	}
	n.LedLast = r.Role == "leader"
	if n.LedLast {
		writableMicros, measured := r.Phases["writable_us"]
		n.Duration = time.Duration(writableMicros) * time.Microsecond
		n.Measured = measured
	}
}
