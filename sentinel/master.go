package sentinel

import (
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/rules/health"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/internal/ratelimit"
	"gosentinel/sentinel/status"
)

// master is a monitored master with all that is known around it.
type master struct {
	instance
	node  masterNode
	shard *shard // nil = it is none of a cluster that is watched

	options conf.Options // as set
	derivedOptions

	replicas   []*replica
	peers      []*peer
	renumbered bool // a replica has a new IP, which another may have too

	monitoredSince time.Duration // when this process began to monitor it
	// addrIsSeed says that only the configuration file names addr as the master (M-56).
	addrIsSeed bool
	left       leftSeed
	seed       seedEvidence

	configEpoch quorum.Epoch
	ballot      quorum.Ballot

	lagState

	checkpoints health.Checkpoints

	rebootState

	odownState
	discovery

	queuedForElection bool // it is in Core.admission

	election      election
	failover      failover
	retry         masterRetry
	switched      switched
	failovers     status.FailoverCounts
	findings      findingSchedule
	sync          syncState
	openReport    *outage.Report // of an outage or a change under way; nil = none
	leases        *leases        // those under its name; nil = nobody has asked for any
	proxiedUntil  time.Duration  // until when it counts as having proxies (P-29); 0 = no proxy is known
	fleet         diagnose.Fleet
	told          ratelimit.Bucket // for configurations that hellos tell
	answers       ratelimit.Bucket // for answers to hellos of older ones, on channels
	admitted      ratelimit.Bucket // for Sentinels that hellos make known
	lastPromotion promotedConfig
	view          clientView
	guide         *guide          // the server it replicates from, as last queried; nil = never (E-81)
	applicants    []*guide        // registered servers that are being checked (M-3)
	maintained    time.Duration   // end of maintenance mode, which suspends automatic failover (G-80); 0 = off
	switches      []time.Duration // when it was last switched, the oldest first (G-83)
	badHellos     diagnose.BadHellos
	otherClock    hello.Clock // of a Sentinel that is behind and whose hellos are dropped (G-97)

	serverReports

	copies        copyMemory         // what is known about the group's data (D-2)
	former        []replication.Addr // that it had before, the oldest first
	forgotten     []replication.Addr // replicas that a RESET has removed, until it replies to INFO (G-62)
	lostWrites    lostWrites
	unlistedUntil time.Duration // replies show no replicas or peers before this; see listedReplicas

	repointState
	handoverState
	disputed   time.Duration // since when a peer disputes our address in this config epoch; never (E-80)
	badReplica string        // the last replica host that was no address, logged once

	// syncStuckAt is when a group that is blocked or activating becomes a finding; 0 = it is neither.
	syncStuckAt time.Duration

	saved *conf.Master // as last given to Durable; nil = changed since

	diskSwitchover diskSwitchover
	failback       failbackState
	priorities     []serverPriority
}

// derivedOptions caches what derive computes from the options.
type derivedOptions struct {
	downAfter        time.Duration // at most longest, as the next two
	failoverTimeout  time.Duration
	rebootDownAfter  time.Duration     // 0 = off
	refusedAfter     time.Duration     // 0 = off
	unreachableAfter time.Duration     // 0 = off
	words            map[string]string // renames by command in upper case
}

// voters is how many Sentinels vote on this master, ourselves included.
//
// Rule: B-620, E-6, E-71.
func (m *master) voters() int { return max(m.knownVoters(), m.expectedSentinels()) }

// knownVoters leaves out the Sentinels that are only expected.
func (m *master) knownVoters() int {
	n := 1
	for _, p := range m.peers {
		if p.counts() {
			n++
		}
	}
	return n
}

func (m *master) timing(c *Core) quorum.Timing {
	return quorum.Timing{ElectionTimeout: c.params.ElectionTimeout, FailoverTimeout: m.failoverTimeout}
}

// current is the address that clients and peers are told: that of the promoted
// replica from the moment its promotion is proven.
//
// Rule: B-402.
func (m *master) current() replication.Addr { return m.currentInstance().addr }

func (m *master) currentInstance() *instance {
	if m.failover.promoted != nil && m.failover.state >= stateReconfSlaves {
		return &m.failover.promoted.instance
	}
	return &m.instance
}

// rename is the word by which instances of this master know a command, which is
// given in upper case.
//
// Rule: B-124.
func (m *master) rename(command string) string {
	if word, ok := m.words[command]; ok {
		return word
	}
	return command
}

// derive brings up to date what follows from the options. Of two words for one
// command the first counts.
func (m *master) derive() {
	o := &m.options
	m.downAfter, m.failoverTimeout, m.rebootDownAfter = span(o.DownAfter), span(o.FailoverTimeout), span(o.RebootDownAfter)
	if m.refusedAfter = span(o.RefusedAfter); m.refusedAfter > 0 {
		m.refusedAfter = max(m.refusedAfter, refusedLeast)
	}
	m.unreachableAfter = span(o.UnreachableAfter)
	m.words = nil
	for _, r := range o.Renames {
		command := strings.ToUpper(r.Old)
		if _, ok := m.words[command]; ok {
			continue
		}
		if m.words == nil {
			m.words = map[string]string{}
		}
		m.words[command] = r.New
	}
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

// masterNode is the node of a master that decides: ODOWN, asks, candidacy and the
// steps of a failover.
type masterNode struct {
	place
	m *master
}

func (w *masterNode) act(c *Core) {
	m := w.m
	m.raiseVoterCount()
	if m.leases != nil {
		c.touch(m.leases) // whether they are renewed may change below
	}
	if !c.tilt {
		c.reviewCopies(m)
	}
	// First: whether anybody may stand depends on it.
	c.judgeODown(m)
	c.judgeShard(m)
	c.endMaintenance(m)
	c.resolveSettingNames(m)
	if c.tilt {
		return
	}
	// Before the election, which must not wait for a discovery that this input has closed.
	c.discover(m)
	c.applyDeclared(m)
	c.stepDiskSwitchover(m)
	c.stepFailback(m)
	c.stepSync(m)
	c.stepElection(m)
	c.stepFailover(m)
	// Behind the election: who has begun to stand in this step asks for votes in it (E-15).
	c.askPeers(m)
	c.reportAbandoned(m)
	c.stepResendsAndFindings(m)
}

func (w *masterNode) due(c *Core) time.Duration {
	m := w.m
	if c.tilt {
		return c.maintenanceDue(m)
	}
	return min(c.maintenanceDue(m), c.askDue(m), c.odownDue(m), c.electionDue(m), c.failoverDue(m), m.findings.next, m.sync.next, m.copiesDue())
}
