package diagnose

import (
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/external"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/lostwrites"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Snapshot has the facts about one master, its replicas and its Sentinels. The core takes one for every
// overview, so a fact that is costly to gather is left zero unless the condition in its comment holds.
type Snapshot struct {
	Now    time.Duration // monotonic
	WallMS int64         // Unix time
	Group  advice.Group
	// LeadsFamily is false for every shard of a cluster except the first, which reports what the shards share.
	LeadsFamily bool

	Master    Master
	Replicas  []Replica
	Peers     []Peer
	Sentinels Sentinels
	Settings  Settings

	// NewestRevision is the highest configuration revision of a live server. HasAllRevisions says that
	// every server is up and has reported one.
	NewestRevision  int64
	HasAllRevisions bool

	Conditions []Condition
	Problems   []status.ServerProblem
	Unmatched  []Unmatched
	LostWrites lostwrites.Record
	BadHellos  BadHellos
	// Hosts omits the hosts that have nothing to report.
	Hosts          []Host
	RefusedProxies RefusedProxies

	// SyncFindings and ShardFindings are those of synchronous mode and of Redis Cluster, which have their own facts.
	SyncFindings, ShardFindings List
}

// Instance has the facts that servers and peers share.
type Instance struct {
	Subject
	IsDown bool // SDOWN
	// Failure is the last connection error. It is needed only for the master and for instances that are down.
	Failure *status.ConnectionError
	// TLSError is the error that keeps ending its connections, or nil.
	TLSError refusal.Reason
}

// Server has the facts that the master and its replicas share.
type Server struct {
	Instance
	// HasReported says that it has replied to INFO, and Info is the latest reply.
	HasReported    bool
	Info           string
	HasStalledDisk bool
	// Revision is that of its configuration, and RelayedRevision the newest that its supervisor has
	// learned from any Sentinel. They count only if HasRevision is set.
	HasRevision               bool
	Revision, RelayedRevision int64
	// IsUnassigned says that it has restarted, and that maintenance keeps it without a role.
	IsUnassigned bool
}

// Master has the facts about the configured master.
type Master struct {
	Server
	// Current is the server that clients are sent to: the promoted replica, late in a failover.
	// Memory is from its INFO, or nil.
	Current Subject
	Memory  *health.Resources

	IsODown, HasMasterRole bool
	// IsClusterNode says that it runs in cluster mode, whether or not it is monitored as a shard.
	IsClusterNode bool
	WasImporting  bool
	// HasMinReplicas says that min-replicas-to-write is on. ReplicasForWrites is how many replicas a
	// master needs at least, for that setting or for synchronous mode.
	HasMinReplicas    bool
	ReplicasForWrites int
	// HasNoGoodReplica and HasRejectedWrites are the two signs that min-replicas-to-write stops writes.
	HasNoGoodReplica, HasRejectedWrites bool
	// IsFenced says that an import has set it so on purpose.
	IsFenced bool
	// HasPausedWrites says that writes have been blocked for ForgottenPause.
	HasPausedWrites bool
	// FailoverCommandFor is for how long the server has been running a FAILOVER command, or 0.
	FailoverCommandFor time.Duration

	// Successor is the name of the replica that the master has handed over to. It is needed only if IsServing.
	Successor string
	// LacksCandidate says that no replica can be promoted, and Rejections why. They are needed only if NeedsCandidate.
	LacksCandidate bool
	Rejections     string
	// Preferred is the address of a replica that outranks the master, or "". PreferredBy names the criterion.
	Preferred, PreferredBy string

	// IsLoading says that it rejects commands while it loads its data set.
	IsLoading bool
	// HeldBy is why no failover starts, or nil. It is needed only if IsODown.
	HeldBy refusal.Reason

	// Loss describes what shows that it has restarted with less data, or is "".
	Loss string
	// Obstacle is why it cannot resume its role, if IsUnassigned. It is nil if this Sentinel knows of none.
	Obstacle refusal.Reason
}

// Replica has the facts about a known replica.
type Replica struct {
	Server
	DownFor time.Duration // counts only if IsDown
	// HasBrokenLink says that it responds, but does not replicate from a working master.
	HasBrokenLink bool
	// HasOtherDataSet says that its replication history is unrelated to the master's.
	HasOtherDataSet bool
	Resyncs         *health.Resyncs
	// IsClaimed says that this Sentinel does not reconfigure it, because Claims other Sentinels call it their master.
	IsClaimed bool
	Claims    int
	// IsReused says that an unrelated server seems to have taken a replaced replica's address.
	// MayBeFormerMaster says that this server also accepts writes.
	IsReused, MayBeFormerMaster bool
	// IsPromotable says that its priority and the candidate settings allow a promotion. It is needed
	// only if there is an external port.
	IsPromotable bool
}

// Peer has the facts about another Sentinel. Its Name is its run ID.
type Peer struct {
	Instance
	IsVoter bool // it counts toward the majority
	// SilentFor and UnsignedFor are the times since its last hello and its last signed hello.
	SilentFor, UnsignedFor time.Duration
	// IsUpstream says that it is connected and has identified itself as Redis or Valkey Sentinel.
	IsUpstream bool
	// DeniesPeerList says that it has replied NOPERM to SENTINEL SENTINELS.
	DeniesPeerList bool
	Unacknowledged []Delivery
}

// Delivery is a forwarded command that a peer should have acknowledged by now.
type Delivery struct {
	Command string
	// Reason names the peer and says why it has not.
	Reason string
}

// Sentinels counts the Sentinels of a master, including this one.
type Sentinels struct {
	// Voters is Known, or expected-sentinels if that applies and is greater.
	Voters, Known, Usable int
	// Upstream counts the voters that are not known to run gosentinel.
	Upstream      int
	IsDiscovering bool // more may be found soon
	HelloPeriod   time.Duration
}

// Settings has the options that findings depend on.
type Settings struct {
	Quorum                              int
	ExpectedSentinels, ExpectedReplicas int
	WantsSync                           bool
	WatchesSignatures                   bool // hello-auth is watch
	DownAfter, UnreachableAfter         time.Duration
	// LacksTCPAcks says that the operating system cannot support unreachable-after.
	LacksTCPAcks      bool
	ExternalPort      int
	ExternalAddresses external.Map
	// Guards names the options that Redis Sentinel ignores. It is needed only if there are upstream voters.
	Guards []string
}

// IsServing reports whether the master is up, has replied to INFO and has loaded its data set.
func (s *Snapshot) IsServing() bool {
	return !s.Master.IsLoading && !s.Master.IsDown && s.Master.HasReported
}

// NeedsCandidate reports whether the master is serving, and Sentinel would have to replace it with a replica.
func (s *Snapshot) NeedsCandidate() bool {
	return s.IsServing() && len(s.Replicas) > 0 && s.Master.HasMasterRole && !s.Master.IsClusterNode
}

// Findings returns what holds now, or nil. The order is that of SENTINEL FINDINGS and of the log.
//
// Rule: G-9.
func (s *Snapshot) Findings() (found List) {
	s.findGroup(&found)
	s.findLostRedundancy(&found)
	s.findFormerMasters(&found)
	s.findUnexpectedCounts(&found)
	s.findIneffectiveUnreachableAfter(&found)
	s.findStalePeers(&found)
	s.findUnsignedPeers(&found)
	s.findNeglectedReplicas(&found)
	s.findUnacknowledged(&found)
	s.findUnassigned(&found)
	s.findConditions(&found)
	s.findOutdatedServers(&found)
	s.findMisplacedMaster(&found)
	s.findUnmatched(&found)
	s.findUnmappedServers(&found)
	found = append(found, s.SyncFindings...)
	s.findServerProblems(&found)
	s.findMemoryRisks(&found)
	s.findStalledDisks(&found)
	s.findLostWrites(&found)
	s.findHostProblems(&found)
	s.findRefusedProxies(&found)
	s.findPausedWrites(&found)
	s.findBlockedFailover(&found)
	s.findBadHellos(&found)
	s.findLostMaster(&found)
	s.findTLSMismatches(&found)
	s.findDataRisks(&found)
	s.findUnmanagedClusterNode(&found)
	return append(found, s.ShardFindings...)
}

// eachServer visits the master and then its replicas.
func (s *Snapshot) eachServer(visit func(*Server)) {
	visit(&s.Master.Server)
	for k := range s.Replicas {
		visit(&s.Replicas[k].Server)
	}
}
