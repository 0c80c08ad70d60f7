package sentinel

import (
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/health"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/census"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/pacing"
	"gosentinel/sentinel/internal/ratelimit"
	"gosentinel/sentinel/internal/switchover"
	"gosentinel/sentinel/status"
)

// master is a monitored master, with its replicas, its peers and the state of its failovers.
type master struct {
	instance
	node  masterNode
	shard *shard // nil = it is not a shard of a monitored cluster

	options conf.Options // as configured
	derivedOptions

	replicas         []*replica
	peers            []*peer
	replicaIPChanged bool // a replica's IP has changed, so two replicas may now be the same server

	monitoredSince time.Duration // when this process began to monitor it
	// addrIsSeed says that only the configuration file names addr as the master (M-56).
	addrIsSeed bool
	seed       seedEvidence

	configEpoch quorum.Epoch
	ballot      quorum.Ballot

	lagState

	checkpoints health.Checkpoints

	rebootState

	odownState
	discovery census.Discovery

	queuedForElection bool // it is in Core.admission

	election         election
	failover         failover
	retry            masterRetry
	switched         switched
	failovers        status.FailoverCounts
	findings         findingSchedule
	sync             syncState
	openReport       *outage.Report // of an outage or a change in progress; nil = none
	leases           *leases        // the proxy leases under its name; nil = no proxy has requested one
	proxiedUntil     time.Duration  // until when it counts as having proxies (P-29); 0 = no proxy is known
	fleet            diagnose.Fleet
	configLimit      ratelimit.Bucket // limits the configurations adopted from hellos
	helloReplyLimit  ratelimit.Bucket // limits the hellos published in response to outdated ones
	newPeerLimit     ratelimit.Bucket // limits the peers added from hellos
	lastPromotion    promotedConfig
	view             clientView
	upstreamProbe    *serverProbe    // the server it replicates from, as last queried; nil = never (E-81)
	announcedProbe   *serverProbe    // the unknown server that a hello announces, as last queried; nil = never (G-103)
	applicants       []*serverProbe  // registered servers that are being checked (M-3)
	maintenanceUntil time.Duration   // end of maintenance mode, which suspends automatic failover (G-80); 0 = off
	switches         []time.Duration // times of its recent switches, oldest first (G-83)
	badHellos        diagnose.BadHellos
	otherClock       hello.Clock // of a Sentinel that is behind and whose hellos are dropped (G-97)

	serverReports

	copies        copyMemory         // what is known about the group's data (D-2)
	formerAddrs   []replication.Addr // its previous addresses, oldest first
	forgotten     []replication.Addr // replicas that a RESET has removed, until it replies to INFO (G-62)
	lostWrites    lostWrites
	unlistedUntil time.Duration // replies show no replicas or peers before this; see listedReplicas

	repointState
	handoverState
	disputedSince time.Duration // since when a peer announces another address in this config epoch (E-80); never = none does
	badReplica    string        // the last listed replica host that was invalid, so that it is logged once

	// syncStuckAt is when a group that is blocked or activating becomes a finding; 0 = it is neither.
	syncStuckAt time.Duration

	saved *conf.Master // cached record for Durable; nil = it must be rebuilt

	diskSwitchover switchover.DiskSchedule
	failback       failbackState
	priorities     []serverPriority
}

// derivedOptions caches what deriveOptions computes from the options.
type derivedOptions struct {
	downAfter        time.Duration // this and the next two are capped, so that sums of times cannot overflow
	failoverTimeout  time.Duration
	rebootDownAfter  time.Duration     // 0 = off
	refusedAfter     time.Duration     // 0 = off
	unreachableAfter time.Duration     // 0 = off
	renamedCommands  map[string]string // renamed commands, keyed by the standard name in upper case
}

// voters returns the number of Sentinels, including this one, from which the majority is computed. Expected Sentinels
// count before they are discovered, so that an isolated minority cannot elect a leader.
//
// Rule: B-620, E-6, E-71.
func (m *master) voters() int { return max(m.knownVoters(), m.expectedSentinels()) }

// knownVoters is voters without the Sentinels that are expected but not yet known. INFO reports this number, and so do
// replies to proxies while expected-sentinels may be a typo.
func (m *master) knownVoters() int {
	n := 1
	for _, p := range m.peers {
		if p.countsAsVoter() {
			n++
		}
	}
	return n
}

// timing returns the two timeouts from which package quorum derives how long an election and a vote last.
func (m *master) timing(c *Core) quorum.Timing {
	return quorum.Timing{ElectionTimeout: c.params.ElectionTimeout, FailoverTimeout: m.failoverTimeout}
}

// announcedAddr returns the address that is announced to clients and peers. Once a promotion is confirmed, that is the
// promoted replica's, although m.addr changes only at the end of the failover.
//
// Rule: B-402.
func (m *master) announcedAddr() replication.Addr { return m.announcedInstance().addr }

// announcedInstance returns the server at announcedAddr. The promotion is confirmed from stateReconfSlaves on.
func (m *master) announcedInstance() *instance {
	if m.failover.promoted != nil && m.failover.state >= stateReconfSlaves {
		return &m.failover.promoted.instance
	}
	return &m.instance
}

// commandName returns the name under which m's servers accept a command, given in upper case (SENTINEL rename-command).
//
// Rule: B-124.
func (m *master) commandName(command string) string {
	if word, ok := m.renamedCommands[command]; ok {
		return word
	}
	return command
}

// deriveOptions recomputes derivedOptions, and must follow every change of the options.
func (m *master) deriveOptions() {
	o := &m.options
	m.downAfter, m.failoverTimeout, m.rebootDownAfter = capDuration(o.DownAfter), capDuration(o.FailoverTimeout), capDuration(o.RebootDownAfter)
	if m.refusedAfter = capDuration(o.RefusedAfter); m.refusedAfter > 0 {
		m.refusedAfter = max(m.refusedAfter, pacing.MinRefusedAfter)
	}
	m.unreachableAfter = capDuration(o.UnreachableAfter)
	m.renamedCommands = o.RenamedCommands()
}

func (m *master) findReplica(addr replication.Addr) *replica {
	for _, r := range m.replicas {
		if r.addr.Same(addr) {
			return r
		}
	}
	return nil
}

func (m *master) findPeer(id string) *peer {
	for _, p := range m.peers {
		if p.runID == id {
			return p
		}
	}
	return nil
}

// eachInstance calls f for the master, its replicas and its peers.
func (m *master) eachInstance(f func(*instance)) {
	f(&m.instance)
	for _, r := range m.replicas {
		f(&r.instance)
	}
	for _, p := range m.peers {
		f(&p.instance)
	}
}

// masterNode is the scheduler node for decisions about the whole group: ODOWN, queries to peers, elections and
// failover steps. The master's instance is a separate node, which only monitors that server.
type masterNode struct {
	scheduleEntry
	m *master
}

// act runs the decisions for the group when a deadline is due or an input has touched the node. During TILT, timers are
// unreliable, so it only updates state, and neither starts nor advances a failover.
func (w *masterNode) act(c *Core) {
	m := w.m
	m.raiseVoterCount() // peers that are forgotten during an attempt must not lower its majority
	if m.leases != nil {
		c.touch(m.leases) // the steps below can change whether leases are renewed
	}
	c.reconsiderHellos(m)
	if !c.tilt {
		c.reviewCopies(m) // compares the servers' data: marks an unfit master down, and protects the best copy
	}
	// Evaluate ODOWN first, because it decides whether an election may start.
	c.updateODown(m)
	c.updateShardHold(m) // records what later decisions need about a failed cluster shard
	c.expireMaintenance(m)
	c.resolveSettingNames(m) // refreshes the IPs of the host names in the candidate and zone settings
	if c.tilt {
		return
	}
	// This precedes the election, so that one can start in the same step in which discovery completes.
	c.updateDiscovery(m)
	c.applyDeclared(m)      // adds and removes instances to match the configured lists and counts
	c.stepDiskSwitchover(m) // moves the master role away from a stalled disk
	c.stepFailback(m)       // moves it to a preferred server after failback-after
	c.stepSync(m)           // maintains synchronous mode
	c.stepElection(m)
	c.stepFailover(m)
	// This follows the election, so that a new candidate requests votes in the same step (E-15).
	c.queryPeers(m)
	c.reportAbandoned(m)        // closes the report of a vote that has had no outcome
	c.stepResendsAndFindings(m) // periodically resends unacknowledged commands to peers, and logs changed findings
}

// due returns when act must run next if no input arrives. During TILT, only the end of maintenance sets a deadline.
func (w *masterNode) due(c *Core) time.Duration {
	m := w.m
	if c.tilt {
		return c.maintenanceDue(m)
	}
	return min(c.maintenanceDue(m), c.peerQueriesDue(m), c.odownDue(m), c.electionDue(m), c.failoverDue(m), m.findings.next, m.sync.next, m.copiesDue())
}
