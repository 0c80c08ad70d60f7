package sentinel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/pacing"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/voting"
)

// addMaster starts to monitor a master. sh is nil unless the master is a shard of a cluster.
//
// Rule: K-2.8, E-18, E-21.
func (c *Core) addMaster(name string, addr replication.Addr, options conf.Options, sh *shard) *master {
	invariant.That(c.byName[name] == nil, "K-2.8", "%s is already monitored", name)
	m := c.newMaster(name, addr, options, sh)
	c.masters = append(c.masters, m)
	c.byName[name] = m
	c.byAddr.Add(m, m.addr)
	c.attachNewLink(&m.instance)
	if sh != nil {
		sh.of.shards = append(sh.of.shards, m)
	}
	c.bindName(&m.instance)
	c.touch(&m.instance) // monitors the server
	c.touch(&m.node)     // decides for the whole group: ODOWN, elections and failovers
	return m
}

// newMaster returns a master that is not yet listed or linked. Its ballot starts at the current epoch, so that
// removing a master and adding it again cannot allow a second vote in one epoch.
func (c *Core) newMaster(name string, addr replication.Addr, options conf.Options, sh *shard) *master {
	m := &master{
		shard:          sh,
		options:        options,
		odownState:     odownState{odownSince: never},
		disputedSince:  never,
		handoverState:  handoverState{abortSentAt: never},
		repointState:   repointState{repointUntil: never},
		monitoredSince: c.now.Mono,
		ballot:         quorum.Restore(c.now.Mono, c.epoch, false),
		switched:       switched{at: never},
		leases:         c.leases[name],
	}
	m.deriveOptions()
	m.sync.record, _ = syncrep.Parse(options.SyncRecord) // conf has checked it
	m.sync.target, m.sync.next = m.sync.record.Replicas, farAway
	m.instance = newInstance(c, kindMaster, m, addr)
	m.name = name
	m.role = replication.Master
	m.info = replication.DefaultInfo()
	m.node.m = m
	m.findings.next = c.now.Mono + findingsPeriod + pacing.Phase(findingsPeriod, uint64(len(c.masters))) // spreads the checks of many masters
	m.election.reset()
	m.discovery.Reset(c.now.Mono)
	return m
}

// loadMaster adds a master from the saved state, or returns an error for a duplicate name or an address that the settings do
// not allow. It skips duplicate replicas and peers, and a peer with this Sentinel's own run ID.
//
// Rule: B-1104, C-52, E-18, E-21, E-24.
func (c *Core) loadMaster(f *conf.Master, sh *shard) error {
	addr, ok := c.addressOrLookup(f.Addr.Host, f.Addr.Port)
	if !ok {
		return fmt.Errorf("master %s: invalid address %s", f.Name, replication.Join(f.Addr.Host, f.Addr.Port))
	}
	if c.byName[f.Name] != nil {
		return fmt.Errorf("master %s: duplicate name", f.Name)
	}
	m := c.addMaster(f.Name, addr, f.Options.Clone(), sh)
	c.loadEpochs(m, f)
	m.loadSeed(f) // whether the address is only configured, and not yet confirmed by the group
	c.resumeMaintenance(m)
	c.loadHistory(m, f.Members) // the evidence about the group's data
	c.loadLostWrites(m)         // the record of the writes that a failover has lost
	for _, r := range f.Replicas {
		addr, ok := c.addressOrLookup(r.Host, r.Port)
		if !ok {
			return fmt.Errorf("master %s: invalid replica address %s", f.Name, replication.Join(r.Host, r.Port))
		}
		if m.findReplica(addr) == nil {
			c.newReplica(m, addr)
		}
	}
	c.loadFormerMasters(m) // monitored, but marked as unrelated so that they are not reconfigured
	for _, p := range f.Sentinels {
		addr, ok := c.addressOrLookup(p.Addr.Host, p.Addr.Port)
		if !ok {
			return fmt.Errorf("master %s: invalid sentinel address %s", f.Name, replication.Join(p.Addr.Host, p.Addr.Port))
		}
		if p.RunID == "" || p.RunID == c.myID || m.findPeer(p.RunID) != nil {
			continue
		}
		// A saved peer always counts as a voter. Otherwise a forged hello could lower the majority (E-6).
		c.newPeer(m, addr, p.RunID).markAsVoter()
		// The saved peers already define the majority, so elections need not wait for discovery (W-35).
		m.discovery.Skip()
	}
	return nil
}

// newReplica adds a replica to m. The caller must check that it is new, and publish the event.
func (c *Core) newReplica(m *master, addr replication.Addr) *replica {
	r := &replica{
		replicaAttempt: replicaAttempt{sentAt: never}, demotionState: demotionState{demotedAt: never},
		following: following{joinedAt: never}, record: replication.NewRecord(c.now.Mono), interruptedAt: farAway,
	}
	r.instance = newInstance(c, kindReplica, m, addr)
	r.replica = r
	r.name = c.replicaName(addr)
	r.role = replication.Replica
	r.info = replication.DefaultInfo()
	c.attachNewLink(&r.instance)
	m.replicas = append(m.replicas, r)
	m.invalidateSaved()
	c.bindName(&r.instance)
	c.touch(&r.instance)
	c.touch(&m.node)
	return r
}

// replicaName returns the name of a replica, which is its address as announced to clients.
func (c *Core) replicaName(a replication.Addr) string {
	return replication.Join(a.Shown(c.announceHostnames), a.Port)
}

// newPeer adds a Sentinel to m. It shares the link that other masters already have to that Sentinel. The caller must
// check that the peer is new, and publish the event. If SENTINEL MYID on that link has returned runID or an error, the
// peer is established from the start: it stays a voter even if a later reply has another run ID.
//
// Rule: B-121.
func (c *Core) newPeer(m *master, addr replication.Addr, runID string) *peer {
	invariant.That(runID != c.myID, "E-6", "adding this Sentinel as its own peer")
	invariant.That(m.findPeer(runID) == nil, "B-430", "peer %s of %s is already known", runID, m.name)
	p := &peer{
		queryReceivedAt: never, disputeAt: never,
		lastHello:   lastHello{helloReceivedAt: c.now.Mono, agreedAt: never},
		peerOpinion: peerOpinion{opinion: voting.NewOpinion(c.now.Mono), voteReply: noVoteReply()},
	}
	p.instance = newInstance(c, kindPeer, m, addr)
	p.peer = p
	p.name, p.runID = runID, runID
	c.joinPeerLink(p)
	p.isEstablished = p.link.identity.Proof == peermsg.ProofConfirmed || p.link.identity.Proof == peermsg.ProofUnavailable
	m.peers = append(m.peers, p)
	// The new peer may know further Sentinels, so discovery is incomplete until it has listed them (E-18).
	m.discovery.Reopen()
	m.invalidateSaved()
	c.bindName(&p.instance)
	c.touch(&p.instance)
	c.touch(&m.node)
	return p
}

// stopMonitoring stops monitoring an instance and removes it from its link.
func (c *Core) stopMonitoring(i *instance) {
	c.leaveLink(i)
	c.unscheduleInstance(i)
}

// unscheduleInstance removes an instance from the scheduler and the DNS cache. It leaves the link alone, which another instance
// may have taken over.
func (c *Core) unscheduleInstance(i *instance) {
	c.unbindName(i)
	c.unschedule(i)
}

// removeMaster stops monitoring m, publishes -monitor, and discards its replicas and peers.
//
// Rule: K-2.9.
func (c *Core) removeMaster(m *master) {
	invariant.That(c.byName[m.name] == m, "K-2.9", "removing %s, which is not monitored", m.name)
	c.markChanged() // first, so that the effects below wait for the write and reveal nothing that a crash would undo
	c.emit(Show{Master: m.name, Gone: true})
	c.event(event.MonitorEnd, &m.instance, "")
	if m.leases != nil {
		c.touch(m.leases)
	}
	c.releaseSwitchover(m)        // unpauses the master's writers
	c.reattachBeforeForgetting(m) // no Sentinel would rediscover a replica that this one has left detached
	m.eachInstance(c.stopMonitoring)
	c.unschedule(&m.node)
	c.byAddr.Remove(m, m.addr)
	delete(c.byName, m.name)
	c.masters = slices.DeleteFunc(c.masters, func(x *master) bool { return x == m })
	invariant.That(len(c.masters) == len(c.byName), "K-2.9", "%d masters are listed but %d are indexed by name", len(c.masters), len(c.byName))
}

// resetMaster implements SENTINEL RESET: it discards the replicas, peers, opinions and failover of m, so that they are
// discovered again. As in Redis Sentinel, that alone starts no disk write. A promotion that is already announced is
// completed, not discarded, because peers may have adopted it with its config epoch.
//
// Rule: B-104, K-2.4, E-18, S-7, G-62.
// Departs: ADR 0002.
func (c *Core) resetMaster(m *master) {
	// Complete the switch first, because only the failover knows the new address.
	if m.failover.state >= stateReconfSlaves {
		c.endFailover(m, false)
	}
	c.reattachBeforeForgetting(m)                              // the master does not list a detached replica
	m.forgotten = append(m.forgotten, m.replicaAddresses()...) // restored if the master fails before it lists them again
	for _, r := range m.replicas {
		c.stopMonitoring(&r.instance)
	}
	for _, p := range m.peers {
		c.stopMonitoring(&p.instance)
	}
	m.replicas, m.peers = nil, nil
	m.unlistedUntil = c.now.Mono + unlistedAfterReset
	m.clearDown()
	m.repointState.reset()
	m.resetCopies()
	// The ballot keeps its epoch. Otherwise this Sentinel could vote for two candidates in it (B-104, S-2).
	m.ballot.Forget(false)
	m.election.reset()
	c.clearAttempt(m)
	m.forgetReportedRole(c.now.Mono)
	m.discovery.Reset(c.now.Mono)
	m.invalidateSaved()
	c.closeLink(m.link)
	c.restartClocks(m.link)
	m.infoPoll.request()
	c.publishView(m)
	c.event(event.ResetMaster, &m.instance, "")
	c.touchMaster(m)
}

// unlistedAfterReset is the timer tick of Redis Sentinel, before which it rediscovers nothing. Scripts
// check that the lists are empty with their next command.
const unlistedAfterReset = 100 * time.Millisecond

// listedReplicas returns the replicas that replies show at a time. Only the replies wait after a
// RESET. Discovery does not, because a master that crashed meanwhile would take its list with it.
//
// Rule: B-104.
func (m *master) listedReplicas(at time.Duration) []*replica {
	if at < m.unlistedUntil {
		return nil
	}
	return m.replicas
}

// listedPeers is listedReplicas for the other Sentinels.
func (m *master) listedPeers(at time.Duration) []*peer {
	if at < m.unlistedUntil {
		return nil
	}
	return m.peers
}

// listAfterOperatorsHello ends the wait of listedReplicas if a client other than a Sentinel has published a hello.
// Redis Sentinel shows the effect of such a hello immediately, and scripts may rely on that.
func (c *Core) listAfterOperatorsHello(in Request) {
	if strings.HasPrefix(in.Client, "sentinel-") {
		return
	}
	_, name := hello.Names(in.Args[2])
	if m := c.byName[string(name)]; m != nil {
		m.unlistedUntil = 0
	}
}

// touchMaster makes m and all its instances act in this step, because their deadlines depend on its options.
func (c *Core) touchMaster(m *master) {
	m.eachInstance(func(i *instance) {
		c.touch(i)
		c.downAfterChanged(i.link)
	})
	c.touch(&m.node)
}

// announceMonitor publishes +monitor.
func (c *Core) announceMonitor(m *master) {
	c.event(event.Monitor, &m.instance, " quorum "+itoa(m.options.Quorum))
}

// reindex updates the index by address after m has moved from old. Peers name a master by address in their queries.
func (c *Core) reindex(m *master, old replication.Addr) {
	c.byAddr.Remove(m, old)
	c.byAddr.Add(m, m.addr)
	invariant.That(c.byAddr.Find(m.addr) != nil, "K-2.3", "master %s is not indexed by its address", m.name)
}

// ms returns d in whole milliseconds.
func ms(d time.Duration) int64 { return d.Milliseconds() }

// removeReplica stops monitoring r and saves the change.
func (c *Core) removeReplica(m *master, r *replica) {
	m.replicas = slices.DeleteFunc(m.replicas, func(x *replica) bool { return x == r })
	c.stopMonitoring(&r.instance)
	c.markMasterChanged(m)
	c.touch(&m.node)
}

// withdrawShardName withdraws the name of a shard that is being renamed; assignShardName must follow. Clients see one master removed
// and another added.
func (c *Core) withdrawShardName(m *master) {
	c.markMasterChanged(m)
	c.emit(Show{Master: m.name, Gone: true})
	c.event(event.MonitorEnd, &m.instance, "")
	delete(c.byName, m.name)
}

// assignShardName completes the renaming of a shard, and announces the new name to clients and peers.
func (c *Core) assignShardName(m *master, name string) {
	m.name = name
	c.bindLeases(m) // proxies with a lease under the new name may still be writing
	c.byName[name] = m
	c.publishView(m)
	c.announceMonitor(m)
	c.broadcastHello(m)
}

// renameReplica updates the name of a replica whose address has changed.
func (c *Core) renameReplica(i *instance) { i.name = c.replicaName(i.addr) }

// takeReplicas empties the list of replicas and returns it. A master switch rebuilds the list, and reuses their links.
func (m *master) takeReplicas() []*replica {
	replicas := m.replicas
	m.replicas = nil
	return replicas
}

// unlistPeer only removes p from the list. removePeer also stops monitoring it and saves the change.
func (m *master) unlistPeer(p *peer) {
	m.peers = slices.DeleteFunc(m.peers, func(x *peer) bool { return x == p })
}

// clearForgotten drops the list of replicas that a RESET has removed. It is kept only to restore them if the master
// fails before it has listed its replicas again.
func (m *master) clearForgotten() { m.forgotten = nil }
