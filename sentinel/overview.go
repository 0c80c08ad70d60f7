package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// Overview is one master at one moment, in figures: what lists, metrics and
// checks of load balancers are made of.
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
	Address        string  `json:"address"`                    // host:port that clients are given
	RunID          string  `json:"run_id,omitempty"`
	Epoch          uint64  `json:"epoch"`
	Replicas       int     `json:"replicas"`
	Promotable     int     `json:"replicas_promotable"`
	Sentinels      int     `json:"sentinels"` // known, ourselves included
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
	Failing       bool   `json:"-"` // an attempt of ours is under way
	OKReplicas    int    `json:"-"` // announced and not SDOWN
	OKSentinels   int    `json:"-"` // not SDOWN, ourselves included
	LeaderEpoch   uint64 `json:"-"` // of our last vote
	DownAfterMS   int64  `json:"-"`
	TimeoutMS     int64  `json:"-"` // failover-timeout
	ParallelSyncs int    `json:"-"`
	RTTMicros     int64  `json:"-"` // of PING, smoothed
	Quorate       string `json:"-"` // the text of CKQUORUM, without a leading "-"
	QuorateOK     bool   `json:"-"`

	Failovers FailoverCounts `json:"-"`
	Journal   JournalReach   `json:"-"`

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

func (c *Core) reachability(i *instance) Reachability {
	return Reachability{NeverReplied: i.link.neverReplied(), ConnectionError: c.connectionError(i), UnresponsiveMS: ms(c.unresponsiveFor(i.link))}
}

// Detail is one master with all that is known around it.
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
	Follows   string           `json:"follows"`          // host:port, as it reports; "" = nobody, or unknown
	LinkUp    bool             `json:"link_up"`          // to its master
	LagBytes  *int64           `json:"lag_bytes"`        // null = unknown
	Announced bool             `json:"announced"`        // it wants to be known to clients
	Reconf    string           `json:"reconf,omitempty"` // how far it has come in following a new master: sent, inprog, done
	Resources *ServerResources `json:"resources,omitempty"`
	Reachability

	Addr          replication.Addr `json:"-"` // Replica, by both host name and IP
	FollowsMaster bool             `json:"-"` // Follows is the master, under any of its addresses
}

// PeerDetail is another Sentinel, as it watches this master with us.
type PeerDetail struct {
	Address    string `json:"address"`
	RunID      string `json:"run_id"`
	Kind       string `json:"kind"`  // gosentinel or original
	State      string `json:"state"` // up, suspected or disconnected
	PongAgeMS  int64  `json:"last_pong_ms"`
	HelloAgeMS int64  `json:"hello_age_ms"`
	SaysDown   bool   `json:"says_down"`
	Vote       string `json:"vote,omitempty"` // the run id of its last vote that we know of
	VoteEpoch  uint64 `json:"vote_epoch,omitempty"`
	Counts     bool   `json:"counts"` // as a voter (E-6)
	Flags      string `json:"-"`      // as SENTINEL SENTINELS has them
	Reachability
}

// Overviews gives some masters in figures: at most n, from the one at an index on,
// in the order in which they came to be watched. It changes nothing.
//
// Rule: O-7.
func (c *Core) Overviews(from, n int) []Overview {
	masters := c.masters[min(from, len(c.masters)):min(from+n, len(c.masters))]
	all := make([]Overview, len(masters))
	for i, m := range masters {
		all[i] = c.overview(m)
	}
	return all
}

// Overview gives one master in figures; false if there is none of that name.
//
// Rule: O-7.
func (c *Core) Overview(name string) (Overview, bool) {
	m := c.byName[name]
	if m == nil {
		return Overview{}, false
	}
	return c.overview(m), true
}

func (c *Core) overview(m *master) Overview {
	verdict, why := c.verdict(m)
	o := Overview{
		Name: m.name, State: c.stateOf(m), Ready: verdict == VerdictReady, Verdict: verdict, Why: why,
		Address: c.replicaName(m.current()), RunID: m.currentInstance().runID, Epoch: uint64(m.configEpoch),
		Replicas: len(m.replicas), Sentinels: len(m.peers) + 1, Usable: c.usable(m),
		Needed: quorum.Need(m.voters(), m.options.Quorum), Quorum: m.options.Quorum,
		LastPongMS: ms(c.now.Mono - m.link.lastOK), SwitchedAt: m.switched.wall, Maintenance: c.inMaintenance(m),
		MaintenanceIneffective: c.inMaintenance(m) && !c.maintenanceEffective(m),
		SDown:                  m.sdown, ODown: m.odown, Failing: m.failover.state != stateNone, OKSentinels: 1, LeaderEpoch: uint64(m.ballot.Epoch),
		DownAfterMS: ms(m.options.DownAfter), TimeoutMS: ms(m.options.FailoverTimeout), ParallelSyncs: m.options.ParallelSyncs,
		RTTMicros: micros(m.link.rtt), Addr: m.current().WithAlias(""), Voters: m.voters(),
	}
	if m.shard != nil {
		o.Cluster = m.familyName()
	}
	o.PeersRejecting, o.PeersAwaited = c.acceptance(m)
	o.Recognition = m.recognition()
	o.Sync = c.syncReport(m)
	o.Reachability = c.reachability(m.currentInstance())
	o.Resources, o.Health = m.currentInstance().resources(), HealthOf(c.serverProblems(m))
	o.Problems = c.problems(append(c.findings(m), c.ownFindings()...))
	o.Failovers = m.failovers
	o.Journal = m.journalReach()
	if verdict == VerdictNotReady {
		o.NotReadyReason = c.notReady(m)
	}
	d := c.decision(m)
	for k, r := range m.replicas {
		if r.isAnnounced() && !r.sdown {
			o.OKReplicas++
		}
		if d.eligible(k) {
			o.Promotable++
			if lag, known := c.lagOf(r); known && (o.LagBytes == nil || lag > *o.LagBytes) {
				o.LagBytes = &lag
			}
		}
	}
	for _, p := range m.peers {
		if !p.sdown {
			o.OKSentinels++
		}
	}
	reply := c.quorumReply(m)
	o.Quorate, o.QuorateOK = reply.Str, reply.Kind != resp.Error
	service := c.service(m, o.Ready)
	o.SpareHosts = service.SpareHosts
	causes := o
	if o.Problems.Has(diagnose.CodeHostLoss.String()) && m.shard.of.hasDownReplica() {
		// That replica's shard reports the cause. Only the CLI, which sees all shards, can attach host-loss to it.
		causes.Problems = ProblemsOf(slices.DeleteFunc(slices.Clone(o.Problems), func(f Finding) bool { return f.Code == diagnose.CodeHostLoss.String() }))
	}
	o.Diagnosis = causes.Diagnose(&Explanation{Service: service, Group: m.familyName(), Deployment: c.advised(m).Deployment, ConnectionErrors: c.connectionErrors(m)})
	return o
}

// syncReport returns the state of synchronous mode, or nil while it is off.
//
// Rule: SY-14.
func (c *Core) syncReport(m *master) *SyncStatus {
	if !m.wantsSync() {
		return nil
	}
	status := c.syncStatus(m)
	return &status
}

// stateOf is how a master is, in one word.
func (c *Core) stateOf(m *master) string {
	switch {
	case c.tilt:
		return "tilt"
	case m.failover.state != stateNone:
		return "failing_over"
	case m.odown:
		return "down"
	case m.sdown:
		return "suspected"
	}
	return "up"
}

// Detail gives one master with all that is known around it; false if there is none
// of that name. It changes nothing.
//
// Rule: O-7.
func (c *Core) Detail(name string) (Detail, bool) {
	m := c.byName[name]
	if m == nil {
		return Detail{}, false
	}
	d := Detail{
		Overview: c.overview(m), Options: map[string]string{}, Proxies: c.proxyDetails(m),
		ReplicaList: make([]ReplicaDetail, 0, len(m.replicas)), SentinelList: make([]PeerDetail, 0, len(m.peers)),
	}
	if m.failover.state != stateNone {
		d.FailoverState = m.failover.state.String()
	}
	for _, o := range conf.AllOptions() {
		if o.Shown || o.Name == "down-after-milliseconds" { // SENTINEL MASTER has it among the fields of every instance
			d.Options[o.Name] = string(o.Append(nil, &m.options))
		}
	}
	if m.shard == nil {
		d.Options[conf.SyncReplicasOption] = itoa(m.options.SyncReplicas)
	}
	standings := c.standings(m)
	for i := range standings {
		r := m.replicaNamed(standings[i].Replica)
		x := ReplicaDetail{Standing: standings[i], State: r.condition(), LinkUp: r.info.LinkUp, Announced: r.isAnnounced(), Addr: r.addr.WithAlias("")}
		x.Reachability = c.reachability(&r.instance)
		x.Resources = r.resources()
		x.FollowsMaster = r.role == replication.Replica && (r.followsAddr(m.current()) || m.currentInstance() == &m.instance && (m.serves(r) || c.followsAlias(m, r)))
		if r.info.MasterHost != "" {
			x.Follows = replication.Join(r.info.MasterHost, r.info.MasterPort)
		}
		if lag, known := c.lagOf(r); known {
			x.LagBytes = &lag
		}
		if r.reconf != reconfNone {
			x.Reconf = [...]string{reconfSent: "sent", reconfInProgress: "inprog", reconfDone: "done"}[r.reconf]
		}
		d.ReplicaList = append(d.ReplicaList, x)
	}
	for _, p := range m.peers {
		d.SentinelList = append(d.SentinelList, c.peerDetail(p))
	}
	for _, f := range c.findings(m) {
		d.Findings = append(d.Findings, f.Code.String()+": "+f.Text())
		d.FindingList = append(d.FindingList, c.publicFinding(f))
	}
	return d, true
}

func (c *Core) peerDetail(p *peer) PeerDetail {
	x := PeerDetail{
		Address: c.replicaName(p.addr), RunID: p.runID, Kind: "original", State: p.condition(),
		PongAgeMS: ms(c.now.Mono - p.link.lastOK), HelloAgeMS: ms(c.now.Mono - p.heardAt), SaysDown: p.saysDown(c), Counts: p.counts(),
	}
	if p.link.isGosentinel {
		x.Kind = "gosentinel"
	}
	x.Reachability = c.reachability(&p.instance)
	x.Flags = string(c.printer().flags(nil, &p.instance))
	leader, epoch := p.voteAt(c, c.now.Mono)
	x.Vote, x.VoteEpoch = string(leader), uint64(epoch)
	return x
}

// ReportingPeers returns the addresses, by run ID, of the peers that can be queried for the reports
// of a master or cluster, or of any master if name is "". Redis Sentinel keeps no reports.
//
// Rule: O-37a.
func (c *Core) ReportingPeers(name string) map[string]string {
	addresses := map[string]string{}
	for _, m := range c.masters {
		if name != "" && m.name != name && m.familyName() != name {
			continue
		}
		for _, p := range m.peers {
			if p.link.isGosentinel && !p.sdown && addresses[p.runID] == "" {
				addresses[p.runID] = c.replicaName(p.addr)
			}
		}
	}
	return addresses
}

// condition is how we see an instance, in one word.
func (i *instance) condition() string {
	switch {
	case i.sdown:
		return "suspected"
	case !i.connected():
		return "disconnected"
	}
	return "up"
}

// replicaNamed finds a replica by its name; there is one.
func (m *master) replicaNamed(name string) *replica {
	for _, r := range m.replicas {
		if r.name == name {
			return r
		}
	}
	return nil
}
