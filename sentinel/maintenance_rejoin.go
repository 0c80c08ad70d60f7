package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/attempt"
)

// A supervised server restarts without a role, and only the Sentinels can give it one. This file
// decides when they do so during maintenance. The proofs are in bestcopy/maintenance.go.
//
// A server without a role replicates from a placeholder address, a closed port. A stray replica claims the master role or
// follows another server than its master. An import is replication from outside the group, which may leave the master's
// data half replaced. The record of a synchronous group lists its members: the master and its synchronous replicas.

// reportedServers returns m and then its replicas, with only what their INFO says, for proofs of which has whose data.
func (c *Core) reportedServers(m *master) []bestcopy.Server {
	servers := []bestcopy.Server{c.copyTableRow(&m.instance, c.replicaName(m.addr))}
	for _, r := range m.replicas {
		servers = append(servers, c.copyTableRow(&r.instance, r.name))
	}
	return servers
}

// restartedUnassigned reports whether i has had no role since it started. An operator can also point a
// running server to the placeholder address, so there must be evidence of a restart: the process has started recently
// (Unchecked), or has never had a replication link (LinkDown < 0).
func (i *instance) restartedUnassigned() bool {
	switch {
	case !i.reportedOnThisConnection(), !membership.Unassigned(&i.info):
		return false
	case i.replica == nil:
		return i.process.Unchecked
	case i.replica.followedAs == i.runID: // this same process has followed the master, so it has had a role
		return false
	}
	// The former master of a synchronous group has had a link to its supervisor (M-25).
	return i.info.LinkDown < 0 || i.process.Unchecked && i.of.wantsSync()
}

// lostItsMaster reports whether a restart, a failover or the master's new IP, and not an operator, explains that r is stray.
// r has missed a failover if it follows a former master and has never been seen to follow this one (joinedAt).
func (r *replica) lostItsMaster() bool {
	missedFailover := r.role == replication.Replica && r.joinedAt == never && slices.ContainsFunc(r.of.formerAddrs, r.followsAddr)
	return r.restartedUnassigned() || missedFailover || r.role == replication.Replica && r.followsFormerIP()
}

// maintenanceForbidsRepoint reports whether maintenance keeps this Sentinel from pointing the stray replica r to m. It does if
// an operator may have moved r deliberately, or if a full sync from m could lose data.
//
// Rule: G-81, G-100.
func (c *Core) maintenanceForbidsRepoint(m *master, r *replica) bool {
	switch {
	case !c.inMaintenance(m), r.info.Detached(): // only Sentinels detach replicas
		return false
	case !r.lostItsMaster():
		return true
	case !m.reportedOnThisConnection():
		return true // it may have restarted since its last INFO
	}
	return !m.hasDataOf(r)
}

// hasDataOf reports whether a full sync from m would replace r's data only with the same or newer data. In synchronous
// mode, m must still be the process that the record names as master. hasGroupData says that m's data does not come from
// a restart that was accepted only because of maintenance.
func (m *master) hasDataOf(r *replica) bool {
	switch {
	case m.synchronous():
		return m.sync.record.Intact(&syncrep.Server{Info: &m.info})
	case m.process.hasGroupData:
		return true
	case r.record.SyncedID == m.info.ReplID:
		return true // a restart would have given the master another ID
	}
	return m.copies.history.Contains(&m.info, &r.info)
}

// maintenanceHold is until when maintenance delays an automatic failover of m. It does not delay that of a master which
// has restarted without a role, if no data can be lost. Such a lifted hold ends in the past, and the Sentinels' turns
// count from then.
//
// Rule: G-81, G-101.
func (c *Core) maintenanceHold(m *master) time.Duration {
	if !c.inMaintenance(m) || !m.restartedUnassigned() || c.rejoinObstacle(m, c.automaticDecision(m)).Exists() {
		return m.maintenanceUntil
	}
	// The peers may remember an import that this Sentinel forgot when it restarted. They then refuse every vote.
	if m.election.Lost >= refusedElections {
		return min(m.election.LastAttempt+refusedPause, m.maintenanceUntil)
	}
	return m.process.SeenAt
}

// After refusedElections lost elections in a row during maintenance, a Sentinel waits for refusedPause before each further one.
const (
	refusedElections = 3
	refusedPause     = 30 * time.Second
)

// isHeldByMaintenance is inMaintenance, except that it is false while a master that restarted without a role may fail over.
func (c *Core) isHeldByMaintenance(m *master) bool { return c.now.Mono < c.maintenanceHold(m) }

// rejoinObstacle returns what forbids carrying out d during maintenance, if anything. m has restarted without a role, and
// may get a replacement or its role back only if that loses no data and undoes nothing that an operator did.
func (c *Core) rejoinObstacle(m *master, d *decision) bestcopy.Obstacle {
	comeback := bestcopy.Comeback{
		Servers: c.reportedServers(m), Chosen: bestcopy.None, WasImporting: m.copies.wasImporting,
		History: &m.copies.history, Superseded: m.supersededReplicas(), HasGroupID: m.hasGroupID(),
	}
	if d.chosen() != nil {
		comeback.Chosen = d.Server
		// A Sentinel that has not seen the master serve cannot rule out an import, and leaves this to its peers.
		sawMaster := m.copies.last.RunID != ""
		comeback.IsComplete = sawMaster && (d.sync.Basis == syncrep.Complete || d.sync.Basis == syncrep.DurableMaster)
	}
	for _, r := range m.replicas {
		if !r.reportedOnThisConnection() || !r.isStray() {
			continue
		}
		// If no restart, failover or Sentinel explains the replica's state, an operator has moved it.
		if !r.lostItsMaster() && !r.info.Detached() && !m.mayBePromotedReplica(r) {
			comeback.Moved = r.name
		}
	}
	return comeback.Obstacle()
}

// hasGroupID reports whether m has the group's latest replication ID. The synchronous record counts too, because it is
// saved before the history. A master that restarts without that ID may hold a backup, which a failover would overwrite.
func (m *master) hasGroupID() bool {
	return m.copies.history.Recent(m.info.ReplID) || m.synchronous() && m.info.ReplID == m.sync.record.ReplID
}

// supersededReplicas returns the rows, as in reportedServers, of the replicas whose data need not be compared. They
// have an older replication ID, and no acknowledged write that the members with the record's ID lack. Inherited is
// the position that the record's master took over at its promotion, which includes every write acknowledged before.
func (m *master) supersededReplicas() (rows []int) {
	record := &m.sync.record
	if !m.synchronous() || bestcopy.OffsetIn(record.ReplID, &m.info) < record.Inherited.Offset {
		return nil
	}
	for k, r := range m.replicas {
		hasLeft := record.MemberAt(r.addr) < 0
		if r.info.ReplID != record.ReplID && (hasLeft || r.info.ReplID == record.Inherited.ReplID) {
			rows = append(rows, k+1)
		}
	}
	return rows
}

// mayBePromotedReplica reports whether an election that ended without a new configuration can explain r's role. Its
// leader may have promoted r before it failed, so r's role is no evidence that an operator has intervened.
func (m *master) mayBePromotedReplica(r *replica) bool {
	return r.role == replication.Master && m.ballot.Unfinished(m.configEpoch)
}

// maintenanceForbids reports whether a leader must not carry out its decision d. The INFO that it has read since its
// election can differ from that on which it started, and an election about members can coincide with an import.
//
// Rule: G-101.
func (c *Core) maintenanceForbids(m *master, d *decision) bool {
	f := &m.failover
	switch {
	case !c.inMaintenance(m), f.kind.IsManual(), f.promotionWasSent:
		return false
	case m.restartedUnassigned():
		return c.rejoinObstacle(m, d).Exists()
	}
	return f.kind == attempt.Automatic || m.copies.wasImporting
}

// maintenanceRefusesVote reports whether the candidate p, which may be nil, gets no vote because of maintenance. Elections
// while the master is up remain possible, because a synchronous group needs them to change its members.
//
// Rule: G-81, B-443.
func (c *Core) maintenanceRefusesVote(m *master, p *peer) bool {
	switch {
	case !c.inMaintenance(m), c.onlyFollows(m): // a switch that a cluster has made is only followed
		return false
	case p == nil || !p.ackedMaintenance():
		return true // only a candidate that is in maintenance too obeys its rules
	case m.restartedUnassigned():
		return m.copies.wasImporting // the candidate may have restarted and forgotten that
	}
	return m.sdown
}
