package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/internal/switchover"
)

// A master whose disk has stalled keeps acknowledging writes that its file lacks, and a cold start
// prefers that file. This file moves the role away with the coordinated failover that an operator
// would request. Only synchronous groups, and those whose servers run under gosentinel's supervisor, guarantee a bound on
// that loss. Others keep a master that responds, as with Redis Sentinel. A disk is Stalled when INFO shows repeatedly
// delayed fsyncs. The stall is Persistent, and justifies a switchover, once those delays span 5 s and still continue.
//
// Rule: SY-25.

// diskSwitchoverTurn separates the Sentinels' attempts. They see a stall up to one poll apart.
const diskSwitchoverTurn = fastInfoPeriod

// stepDiskSwitchover schedules and prepares a switchover while the master's disk is stalled. It needs no deadline, because
// it runs after each INFO reply. The Sentinels take turns by rank, so that they do not split the vote.
func (c *Core) stepDiskSwitchover(m *master) {
	s := &m.diskSwitchover
	if !m.process.fsyncs.Stalled() {
		*s = switchover.DiskSchedule{}
		return
	}
	if !c.wantsDiskSwitchover(m) {
		if m.process.fsyncs.Persistent() {
			s.SkipTurn(c.now.Mono) // the Sentinels take turns again once a switchover is possible
		}
		return
	}
	isDue := s.AwaitTurn(time.Duration(c.diskSwitchoverRank(m))*diskSwitchoverTurn, c.now.Mono)
	if !isDue || len(c.preparations) >= maxPreparations {
		return
	}
	s.RecordPreparation(c.now.Mono)
	c.prepareFailover(m, 0, m.diskSwitchoverRequest())
}

// diskSwitchoverRequest is FAILOVER COORDINATED, restricted by stalledDisk to replicas whose disks are known to be healthy.
func (m *master) diskSwitchoverRequest() failoverRequest {
	return failoverRequest{coordinated: true, stalledDisk: true, timeout: selectionTimeout}.adaptedTo(m)
}

// switchesOnStalledDisk reports whether a stalled disk causes a switchover. Only these groups guarantee a bound on data
// loss.
func (m *master) switchesOnStalledDisk() bool { return m.synchronous() || m.process.IsSupervised }

// wantsDiskSwitchover reports whether the stall justifies a switchover now, and a replica is eligible for it.
func (c *Core) wantsDiskSwitchover(m *master) bool {
	switch {
	case !m.switchesOnStalledDisk(), m.isMonitorOnly(), !m.process.fsyncs.Persistent():
		return false
	case m.sdown, m.failover.state != stateNone, m.ballot.Unfinished(m.configEpoch):
		return false // another election may replace the master
	case c.now.Mono < c.heldUntil(m), !c.hasEnoughGoodReplicas(m):
		return false // the operator's limits on automatic failovers apply
	case c.disk.Stalled, c.votersWithoutStalledDisks(m) < quorum.Need(m.voters(), m.options.Quorum):
		return false // a Sentinel that cannot save its vote stops granting leases, and the group would stop
	}
	want := m.diskSwitchoverRequest()
	return c.manualDecision(m, &want).replica() != nil
}

// votersWithoutStalledDisks estimates how many Sentinels can still save a vote. It assumes that each stalled server
// shares its disk with one Sentinel. Different addresses do not rule that out, for example in containers.
func (c *Core) votersWithoutStalledDisks(m *master) int {
	voters := c.usableSentinels(m)
	m.eachServer(func(i *instance) {
		alreadyDown := slices.ContainsFunc(m.peers, func(p *peer) bool { return p.sdown && i.addr.HasIP(p.addr.IP) })
		if i.process.fsyncs.Stalled() && !alreadyDown {
			voters--
		}
	})
	return voters
}

// diskSwitchoverRank orders the Sentinels by ID, so that they do not split the vote. Those on the master's host come
// last, because they may share its stalled disk.
func (c *Core) diskSwitchoverRank(m *master) (rank int) {
	if m.addr.HasIP(c.announcedHost()) || c.localIPs[m.addr.IP] {
		rank = m.voters()
	}
	for _, p := range m.peers {
		if p.runID < c.myID && !p.sdown && !m.addr.HasIP(p.addr.IP) {
			rank++
		}
	}
	return rank
}

// yieldsToRival reports whether this Sentinel's switchover has split the vote with a peer that has a
// lower ID. Only that peer tries another epoch. If both did, they would split each one.
func (c *Core) yieldsToRival(m *master) bool {
	return m.failover.manualOptions.isOwn() && slices.ContainsFunc(m.peers, func(p *peer) bool {
		isRival := p.opinion.Leader == quorum.RunID(p.runID) && p.opinion.LeaderEpoch >= m.failover.epoch
		return isRival && p.runID < c.myID
	})
}

// startDiskSwitchover starts the election once the preparation has ended, unless it is no longer needed. obstacle is
// why a coordinated failover is not possible, or nil.
func (c *Core) startDiskSwitchover(m *master, want failoverRequest, obstacle refusal.Reason) {
	if !c.wantsDiskSwitchover(m) {
		return // the disk has recovered, or a peer was first
	}
	if obstacle != nil {
		c.logRoleChangeError(&m.instance, "has a stalled disk, but a coordinated failover is not possible", obstacle.String())
		return
	}
	m.diskSwitchover.RecordElection(c.now.Mono)
	c.logCoded(event.LevelWarning, event.Event{Code: event.LogDiskSwitchover, Master: m.name},
		fmt.Sprintf("Starting a coordinated failover of '%s', because the disk of master %s keeps delaying fsyncs", m.name, c.replicaName(m.addr)))
	c.startRequested(m, want)
}

// withoutStalledRewrite removes CONFIG REWRITE from a role change in a synchronous group if i's disk has stalled. The
// command would block the server, whose acknowledgements the new master may need to accept writes.
func (i *instance) withoutStalledRewrite(cmds [][]string) [][]string {
	if !i.of.synchronous() || !i.process.fsyncs.Stalled() {
		return cmds
	}
	rewrite := []string{i.of.commandName("CONFIG"), "REWRITE"}
	return slices.DeleteFunc(cmds, func(cmd []string) bool { return slices.Equal(cmd, rewrite) })
}
