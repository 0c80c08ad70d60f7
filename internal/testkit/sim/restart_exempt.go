package sim

import (
	"slices"
	"time"
)

// CopyExemption names a reason for which a full sync may destroy a better copy.
//
// Rule: I-60.
type CopyExemption string

// The exemptions. The specification of I-60 defines each.
const (
	ExemptTooSoon         CopyExemption = "too-soon"
	ExemptBoundedWait     CopyExemption = "bounded-wait"
	ExemptNoOffset        CopyExemption = "no-offset"
	ExemptReplicationLag  CopyExemption = "replication-lag"
	ExemptAfterSelection  CopyExemption = "after-selection"
	ExemptDeposedMaster   CopyExemption = "deposed-master"
	ExemptNoPersistence   CopyExemption = "no-persistence"
	ExemptDiverged        CopyExemption = "diverged"
	ExemptStoppedTogether CopyExemption = "stopped-together"
	ExemptTooLate         CopyExemption = "too-late"
	ExemptReplacedMaster  CopyExemption = "replaced-master"
	ExemptIdleOffset      CopyExemption = "idle-offset"
	ExemptMayBeRestore    CopyExemption = "may-be-restore"
	ExemptLeftover        CopyExemption = "leftover"
	ExemptNoMajority      CopyExemption = "no-majority"
	ExemptNoKeys          CopyExemption = "no-keys"
	ExemptBriefMaster     CopyExemption = "brief-master"
	ExemptResyncPending   CopyExemption = "resync-pending"
	ExemptLoadUnreported  CopyExemption = "load-unreported"
	ExemptUnknownHistory  CopyExemption = "unknown-history"
)

const (
	// lagWindow is how long before the end of a master's term a write may still be in flight.
	lagWindow = 100 * time.Millisecond
	// waitSlack allows a Sentinel to count the bounded wait from a server's last reply to PING.
	waitSlack = 2 * time.Second
	// restartWindow is how long a restarted master that accepts writes can be replaced by a returning copy.
	restartWindow = 10 * time.Second
	// agreementLimit is how long a Sentinel acts on a loss without its peers.
	agreementLimit = 5 * time.Second
	// lossLimit is how long a restarted master may accept writes before it is kept despite a loss.
	lossLimit = time.Minute
)

func (w *trackedWrite) abandon(why CopyExemption) {
	w.exemption = why
	w.abandoned = true
}

// copyReport is what INFO shows about the origin of a copy.
type copyReport struct {
	ids       []string // replication IDs
	offset    int64
	keys      int
	empty     bool // it holds no write, not even a deletion
	uncounted bool // the offset does not cover all writes
}

// reportOf is what a server reports now, or would report after a start.
func reportOf(i *Instance) copyReport {
	if !i.up {
		file := i.onDisk()
		return copyReport{ids: []string{file.replID}, empty: len(file.writes) == 0}
	}
	return copyReport{ids: []string{i.replID, i.replID2}, offset: i.offset, keys: i.keys, empty: len(i.writes) == 0, uncounted: i.store.uncounted}
}

// distinguishable reports whether the servers' reports can show that the holder has a better copy
// than the master had when its term began. Key counts and file sizes cannot, except for zero.
func (k *copyWatch) distinguishable(holder *Instance, term *masterTerm) bool {
	held := reportOf(holder)
	keptSincePromotion := holder.up && k.server(holder).term.promoted
	if term.initial.empty || keptSincePromotion {
		return true
	}
	if held.uncounted {
		return false
	}
	if held.sharesID(term.initial) {
		return true
	}
	if !k.observed(held) {
		return false
	}
	// A promotion must not prefer a copy of unknown origin to a replica that has kept its own in memory.
	intact := term.promoted && holder.up && k.server(holder).hasHistory
	return intact || term.observed
}

// observed reports whether the Sentinels have had the time to read one of the IDs on a serving master.
func (k *copyWatch) observed(report copyReport) bool {
	return slices.ContainsFunc(report.ids, func(id string) bool { return k.served[id] >= infoRound })
}

// lackedWrite is a write that a master lacks, with the servers that hold it in memory or on disk.
type lackedWrite struct {
	*trackedWrite
	holders   []*Instance
	reachable []*Instance // a subset of holders
}

// lackedBy lists the writes that other servers hold and master does not, except abandoned ones.
func (k *copyWatch) lackedBy(master *Instance) []*lackedWrite {
	var lacked []*lackedWrite
	byID := map[uint64]*lackedWrite{}
	for _, i := range k.members() {
		for _, id := range missingFrom(master.writes, heldWrites(i)) {
			if k.writes[id].abandoned {
				continue
			}
			if byID[id] == nil {
				byID[id] = &lackedWrite{trackedWrite: k.writes[id]}
				lacked = append(lacked, byID[id])
			}
			w := byID[id]
			w.holders = append(w.holders, i)
			if k.reachable(i) {
				w.reachable = append(w.reachable, i)
			}
		}
	}
	return lacked
}

// exemptAtPromotion decides which of the writes that a promoted server lacks may be lost. The others
// are violations when a full sync destroys them, however soon that happens.
func (k *copyWatch) exemptAtPromotion(promoted *Instance) {
	term := k.server(promoted).term
	persistent := func(i *Instance) bool { return i.opt.Persistence != NoPersistence }
	for _, w := range k.lackedBy(promoted) {
		missing := len(w.reachable) == 0
		switch {
		case k.inFlight(w, promoted):
			w.abandon(ExemptReplicationLag)
		case k.followsSelection(w, promoted):
			w.abandon(ExemptAfterSelection)
		case missing && (k.stoppedTogether(w, promoted) || k.sourceStoppedTogether(w, promoted)):
			w.abandon(ExemptStoppedTogether)
		case missing && w.term.wasBrief() && !term.initial.empty:
			w.abandon(ExemptBriefMaster)
		case missing && k.resyncWasPending(w, promoted):
			w.abandon(ExemptResyncPending)
		case missing && !slices.ContainsFunc(w.holders, persistent):
			w.abandon(ExemptNoPersistence)
		case k.followsRestart(w) && len(missingFrom(heldWrites(w.term.master), promoted.writes)) > 0:
			w.abandon(ExemptReplacedMaster)
		case k.followsRestart(w) && aheadInOffset(term, w.term):
			w.abandon(ExemptIdleOffset)
		case !missing && term.initial.keys == 0 && all(w.reachable, hasNoKeys):
			w.exemption = ExemptNoKeys
		case missing && (k.waitedFor(w.holders) || k.restartServedFor(restartWindow-waitSlack)):
			w.abandon(ExemptBoundedWait)
		case !missing && k.noneDistinguishable(w.reachable, term):
			w.exemption = ExemptNoOffset
		case all(w.holders, (*Instance).Up) && k.noneDistinguishable(w.holders, term):
			w.exemption = ExemptNoOffset
		case !missing && all(w.reachable, func(i *Instance) bool { return k.anySentinelCannotPlace(i, term) }):
			w.exemption = ExemptUnknownHistory
		}
	}
}

// exemptAfterRestart decides the same for a serving master that took its role from its start options.
func (k *copyWatch) exemptAfterRestart(master *Instance) {
	term := k.server(master).term
	if term.promoted {
		return
	}
	accepted := term.accepted
	term.accepted, term.wrote = false, term.wrote || accepted
	for _, w := range k.lackedBy(master) {
		missing := len(w.reachable) == 0
		running := slices.ContainsFunc(w.holders, (*Instance).Up)
		switch {
		case missing && k.waitedFor(w.holders) && k.w.now-term.began >= restartWindow-reactionTime:
			w.abandon(ExemptBoundedWait)
		case !missing && all(w.reachable, k.hasLeftover):
			w.exemption = ExemptLeftover
		case !missing && all(w.reachable, func(i *Instance) bool { return k.hasLeftover(i) || k.mayBeRestore(i, term) }):
			w.exemption = ExemptMayBeRestore
		case w.exemption != "":
		case !missing && term.mayHaveLoadedNoKeys() && all(w.reachable, func(i *Instance) bool { return k.restartedTogether(i, term) }):
			w.exemption = ExemptLoadUnreported
		case all(w.holders, func(i *Instance) bool { return i.up && k.mayBeRestore(i, term) }):
			w.exemption = ExemptMayBeRestore // the Sentinels decide as soon as every holder has replied
		case k.noneDistinguishable(w.holders, term):
			w.exemption = ExemptNoOffset
		case accepted && !running:
			w.exemption = ExemptDiverged
		}
	}
}

// exemptOverwrite returns the exemption that covers only this full sync, or "".
func (k *copyWatch) exemptOverwrite(victim, source *Instance) CopyExemption {
	master := k.upstreamOf(source)
	term := k.server(master).term
	switch {
	case term.initial.keys == 0 && k.hasNoLiveKeys(victim):
		return ExemptNoKeys
	case term.promoted && master.IsMaster():
		return ""
	case !k.couldProtect(victim, source, master):
		return ExemptTooSoon
	case (term.wrote || term.accepted) && max(k.majoritySince(), k.readySince(victim)) > master.loadUntil+restartWindow-waitSlack:
		return ExemptTooLate
	case k.keptWithoutMajority(victim, term):
		return ExemptNoMajority
	case k.hasLeftover(victim):
		return ExemptLeftover
	case k.mayBeRestore(victim, term):
		return ExemptMayBeRestore
	case !k.distinguishable(victim, term):
		return ExemptNoOffset
	case term.hidesEmptyStart(), term.mayHaveLoadedNoKeys() && k.restartedTogether(victim, term):
		return ExemptLoadUnreported
	case k.anySentinelLacksHistory(victim, term), k.anySentinelMissedPromotion(term):
		return ExemptUnknownHistory
	}
	return ""
}

func hasNoKeys(i *Instance) bool { return i.keys == 0 }

// hasNoLiveKeys includes an outdated copy whose keys have all since expired or been deleted on the master.
func (k *copyWatch) hasNoLiveKeys(i *Instance) bool {
	mayBeLive := func(id uint64) bool { return !k.writes[id].drained }
	return hasNoKeys(i) || !slices.ContainsFunc(i.writes, mayBeLive)
}

// mayHaveLoadedNoKeys reports whether a Redis 6.2 master with snapshots has started empty. Its INFO is
// that of a master whose keys were all deleted before its last snapshot.
func (t *masterTerm) mayHaveLoadedNoKeys() bool {
	options := t.master.opt
	return options.Redis6 && options.Persistence == Snapshots && t.initial.empty
}

// hidesEmptyStart reports whether such a master has accepted a write before the Sentinels reconnected.
func (t *masterTerm) hidesEmptyStart() bool {
	return t.mayHaveLoadedNoKeys() && t.firstWriteAt != 0 && t.firstWriteAt-t.began <= pingPeriod
}

// anySentinelLacksHistory reports whether only a saved history can rank the two copies, and a
// running Sentinel was down while the replication ID of either copy was being served.
func (k *copyWatch) anySentinelLacksHistory(holder *Instance, term *masterTerm) bool {
	if term.initial.empty || reportOf(holder).sharesID(term.initial) {
		return false
	}
	snapshotID := term.initial.ids[len(term.initial.ids)-1]
	return slices.ContainsFunc(k.w.nodes, func(n *Node) bool {
		knowsBoth := k.knows(n, snapshotID) && k.knows(n, holder.replID)
		return n.up && !knowsBoth
	})
}

// anySentinelCannotPlace reports whether the holder has loaded a file whose replication ID neither
// the promoted server nor the history of a running Sentinel has.
func (k *copyWatch) anySentinelCannotPlace(holder *Instance, term *masterTerm) bool {
	held := reportOf(holder)
	if term.initial.empty || !k.loadedFile(holder) || held.sharesID(term.initial) {
		return false
	}
	return slices.ContainsFunc(k.w.nodes, func(n *Node) bool {
		return n.up && !k.knows(n, holder.replID) && !k.knows(n, holder.replID2)
	})
}

func (k *copyWatch) knows(n *Node, replID string) bool { return k.witnessed[witness{n, replID}] > 0 }

// anySentinelMissedPromotion reports whether a running Sentinel was down from before the master's
// promotion until after its restart. It takes the snapshot's second replication ID for that promotion.
func (k *copyWatch) anySentinelMissedPromotion(term *masterTerm) bool {
	s := k.server(term.master)
	if term.initial.empty || s.promotedID == "" {
		return false
	}
	return slices.ContainsFunc(k.w.nodes, func(n *Node) bool {
		return n.up && n.startedAt > s.stoppedAt && !k.knows(n, s.promotedID)
	})
}

func all(servers []*Instance, holds func(*Instance) bool) bool {
	return !slices.ContainsFunc(servers, func(i *Instance) bool { return !holds(i) })
}

// hasLeftover reports whether a server without persistence has its data from the file of an earlier full sync.
func (k *copyWatch) hasLeftover(i *Instance) bool {
	return i.opt.Persistence == NoPersistence && k.loadedFile(i)
}

func (k *copyWatch) loadedFile(i *Instance) bool {
	return i.startedAt > 0 && !k.server(i).followedMaster
}

// mayBeRestore reports whether a master has started with data, together with the holder of a better copy.
func (k *copyWatch) mayBeRestore(holder *Instance, term *masterTerm) bool {
	return !term.initial.empty && k.restartedTogether(holder, term)
}

// restartedTogether reports whether the holder has restarted too, without the Sentinels having seen it
// wait during the master's ODOWN.
func (k *copyWatch) restartedTogether(holder *Instance, term *masterTerm) bool {
	if !k.loadedFile(holder) {
		return false
	}
	own := k.server(holder).term
	if own != nil && own.promoted && own.began >= holder.startedAt {
		return false // the holder has been promoted since its restart
	}
	odownAt := max(k.server(term.master).stoppedAt, k.majoritySince()) + k.downAfter
	return term.began < max(odownAt, k.readySince(holder))+reactionTime
}

// couldProtect reports whether the Sentinels had the time to keep the victim from a restarted master.
// The victim's source is that master or one of its replicas.
func (k *copyWatch) couldProtect(victim, source, master *Instance) bool {
	watchedSince := max(k.readySince(victim), k.majoritySince())
	ordered := k.server(victim).pointedAt > max(victim.startedAt, source.startedAt, master.startedAt)
	sawBoth := k.w.now-max(watchedSince, k.readySince(master)) >= reactionTime
	outage := master.startedAt - max(watchedSince, k.server(master).stoppedAt)
	sawOutage := outage >= k.downAfter+infoRound+reactionTime
	return ordered || sawBoth || sawOutage
}

// inFlight reports whether a write was still on its way to the promoted replica when its master's
// term ended, and no other reachable server received it.
func (k *copyWatch) inFlight(w *lackedWrite, promoted *Instance) bool {
	received := slices.ContainsFunc(w.reachable, func(i *Instance) bool { return i != w.term.master })
	recent := w.term.seenAt-w.at <= lagWindow
	return recent && !received && slices.Contains(w.streamedTo, promoted)
}

// followsSelection reports whether a running master accepted a write between the selection of a linked
// replica and its promotion. No comparison of the replicas could have included that write.
func (k *copyWatch) followsSelection(w *lackedWrite, promoted *Instance) bool {
	selectedAt := k.server(promoted).selectedAt
	if selectedAt == 0 || k.w.now-selectedAt > lagWindow {
		return false
	}
	return w.at >= selectedAt && slices.Contains(w.streamedTo, promoted)
}

// stoppedTogether reports whether the promoted server missed a write only because it stopped, or
// saved its last snapshot, less than a PING period before the master stopped.
func (k *copyWatch) stoppedTogether(w *lackedWrite, promoted *Instance) bool {
	stoppedAt := k.server(promoted).stoppedAt
	if promoted.opt.Persistence == Snapshots && len(promoted.writes) > 1 {
		stoppedAt = min(stoppedAt, w.at)
	}
	return promoted.startedAt >= w.at && w.at >= stoppedAt && w.term.seenAt-stoppedAt <= pingPeriod+copyPoll
}

// sourceStoppedTogether is the same for a chained replica, which loses its link when the replica
// that it follows stops.
func (k *copyWatch) sourceStoppedTogether(w *lackedWrite, promoted *Instance) bool {
	source := k.w.Instance(promoted.Master())
	if source == nil || source == w.term.master {
		return false
	}
	lostAt := promoted.link.downSince
	return lostAt > 0 && w.at >= lostAt && w.term.seenAt-lostAt <= pingPeriod+copyPoll
}

// wasBrief reports whether a restarted master stopped again before every Sentinel could see it.
func (t *masterTerm) wasBrief() bool {
	return t.began > 0 && !t.promoted && !t.master.up && t.seenAt-t.began < reactionTime
}

// resyncWasPending reports whether a restarted master accepted a write and stopped again before the
// promoted replica, whose link that restart had broken, could complete a full sync.
func (k *copyWatch) resyncWasPending(w *lackedWrite, promoted *Instance) bool {
	term := w.term
	switch {
	case term.began == 0, term.promoted:
		return false
	case len(w.streamedTo) > 0:
		return false // replication had resumed
	case promoted.startedAt >= term.began, !k.server(promoted).hasHistory:
		return false // its copy comes from a file, so it must wait (D-8)
	}
	// The replica needs time to reconnect before its full sync begins.
	return term.seenAt-term.loadedAt <= reactionTime+promoted.opt.SyncTakes
}

// lackedMajority reports whether too few Sentinels were running to replace this restarted master in time.
func (t *masterTerm) lackedMajority() bool {
	return t.minorityFor >= agreementLimit-waitSlack || t.peersDown
}

// keptWithoutMajority includes the master's previous restart, if the victim's copy is older than that.
// The Sentinels have accepted that loss, and another restart does not reopen the decision.
func (k *copyWatch) keptWithoutMajority(victim *Instance, term *masterTerm) bool {
	if term.lackedMajority() {
		return true
	}
	previous := term.previous
	if previous == nil || previous.promoted || !previous.lackedMajority() {
		return false
	}
	newest := k.writes[victim.writes[len(victim.writes)-1]]
	return previous.initial.empty && newest.at < previous.began
}

// followsRestart reports whether a write was accepted by a master that has just restarted.
func (k *copyWatch) followsRestart(w *lackedWrite) bool {
	return w.term.master != nil && w.term.began > 0 && !w.term.promoted && k.w.now-w.term.began <= lossLimit
}

// aheadInOffset reports whether one term began further along a replication stream than another.
func aheadInOffset(term, other *masterTerm) bool {
	isComparable := term.initial.sharesID(other.initial) || term.observed && other.observed
	return isComparable && term.initial.offset > other.initial.offset
}

func (r copyReport) sharesID(other copyReport) bool {
	return slices.ContainsFunc(r.ids, func(id string) bool { return id != zeroID && slices.Contains(other.ids, id) })
}

// restartServedFor reports whether the serving master has restarted at least that long ago, and may still be replaced.
func (k *copyWatch) restartServedFor(least time.Duration) bool {
	term := k.serving
	if term == nil || term.promoted || term.began == 0 || !term.master.up {
		return false
	}
	// A master that has accepted no write stays replaceable for the whole bounded wait (D-10).
	replaceable := k.w.now-term.began <= lossLimit || term.firstWriteAt == 0
	return replaceable && k.w.now-term.began >= least
}

// waitedFor reports whether one of the holders, or any master, has been missing for the bounded wait.
func (k *copyWatch) waitedFor(holders []*Instance) bool {
	since := k.servedAt
	for _, i := range holders {
		since = min(since, k.server(i).presentAt)
	}
	return k.w.now-since >= k.wait-waitSlack
}

func (k *copyWatch) noneDistinguishable(holders []*Instance, term *masterTerm) bool {
	return !slices.ContainsFunc(holders, func(i *Instance) bool { return k.distinguishable(i, term) })
}

// deposed reports whether another running master has replaced this one.
func (k *copyWatch) deposed(master *Instance) bool {
	serving := k.servingMaster()
	if serving != nil && serving != master {
		return true
	}
	began := k.server(master).term.began
	return slices.ContainsFunc(k.members(), func(i *Instance) bool {
		term := k.server(i).term
		return i.up && i.IsMaster() && term.promoted && term.began > began
	})
}
