package sim

import (
	"slices"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// syncWatch checks the guarantee of synchronous mode for one group. A server's data is a log of
// unique writes, and a reply shows the log up to its command. Commands are linearizable if all
// those logs are prefixes of one log, and none lacks what a client had seen before it was sent.
//
// A nil syncWatch checks nothing.
//
// Rule: SY-3, SY-5.
type syncWatch struct {
	w *World
	// trustsAsync holds asynchronous replies to the guarantee too, to show that the check can fail.
	trustsAsync bool
	turnedOff   bool // an operator has set sync-replicas to 0

	logs      map[uint64][]uint64 // by operation, from its execution until its reply is released
	seen      []uint64            // the longest log that a client was shown
	epoch     uint64              // the highest under which a reply was released
	baselines int                 // how often seen was replaced after an accepted loss
	// mayLose are the epochs that end the guarantee for earlier writes: FORCE, a cold start without
	// appendfsync always, or the mode turned off.
	mayLose []uint64
	forced  []uint64 // those of FORCE without votes, which may have two leaders
	records map[uint64]string
	// mustKeep are the writes that clients had seen and a running, valid member held, by the epoch of a cold start.
	mustKeep map[uint64][]uint64

	activeEpoch uint64 // a Sentinel has reported the mode active under this record; 0 = not since it was off
	activeAt    time.Duration
	SyncCounts
}

// SyncCounts say how much a synchronous run has exercised.
type SyncCounts struct {
	Writes, Reads  int // acknowledged under the guarantee
	Records        int
	AcceptedLosses int // losses after FORCE, a cold start or turning the mode off
	Previews       int // failovers that were compared with their dry run
	Stopped        int // 1 if too many servers were lost, so that the group waited for FORCE
}

// CheckSync starts the checks of synchronous mode. The only master must be named m1.
func (w *World) CheckSync() {
	w.check.sync = &syncWatch{w: w, logs: map[uint64][]uint64{}, records: map[uint64]string{}, mustKeep: map[uint64][]uint64{}}
}

// SyncCounts returns the counts of a synchronous run.
func (w *World) SyncCounts() SyncCounts {
	if w.check.sync == nil {
		return SyncCounts{}
	}
	return w.check.sync.SyncCounts
}

func (s *syncWatch) begins(op *operation) {
	if op.seenCount, op.baseline = len(s.seen), s.baselines; op.seenCount > 0 {
		op.seen = s.seen[op.seenCount-1]
	}
}

func (s *syncWatch) executed(id uint64, i *Instance) {
	if s != nil {
		s.logs[id] = slices.Clip(i.writes)
	}
}

// acknowledged checks a reply that a proxy releases under a config epoch.
func (s *syncWatch) acknowledged(p *Proxy, op *operation, epoch uint64, synchronous bool) {
	log := s.logs[op.id]
	delete(s.logs, op.id)
	if !synchronous && !s.trustsAsync {
		s.fellBack(p, op)
		return
	}
	s.Reads, s.Writes = s.Reads+b2i(op.read), s.Writes+b2i(!op.read)
	common := min(len(log), len(s.seen))
	diverged := common > 0 && log[common-1] != s.seen[common-1]
	stale := op.baseline == s.baselines && !holdsAt(log, op.seenCount, op.seen)
	switch {
	case !diverged && !stale:
		if len(log) > len(s.seen) {
			s.seen = log
		}
	case between(s.forced, epoch, s.epoch):
		return // a proxy that has not learned of a failover without votes yet
	case s.lossAccepted(s.epoch, epoch):
		s.seen = log
		s.baselines++
		s.AcceptedLosses++
	default:
		s.w.check.fail(p.name, "SY-5", "a reply in epoch %d lacks %d of the %d writes that clients were shown up to epoch %d",
			epoch, len(s.seen)-commonPrefix(log, s.seen), len(s.seen), s.epoch)
		s.seen = log
		s.baselines++
	}
	s.epoch = max(s.epoch, epoch)
}

func holdsAt(log []uint64, count int, last uint64) bool {
	return count == 0 || len(log) >= count && log[count-1] == last
}

func commonPrefix(a, b []uint64) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// lossAccepted reports whether the guarantee ended after one epoch, and no later than another.
func (s *syncWatch) lossAccepted(after, upTo uint64) bool { return between(s.mayLose, after, upTo) }

func between(epochs []uint64, after, upTo uint64) bool {
	return slices.ContainsFunc(epochs, func(e uint64) bool { return after < e && e <= upTo })
}

// fellBack fails for an asynchronous reply while the mode is reported as active.
//
// Rule: SY-7, SY-14.
func (s *syncWatch) fellBack(p *Proxy, op *operation) {
	if s.activeEpoch != 0 && op.sentAt > s.activeAt {
		s.w.check.fail(p.name, "SY-7", "replies without a barrier, although the mode was reported active in epoch %d", s.activeEpoch)
	}
}

// event notes the losses that a Sentinel accepts, and checks that it may.
//
// Rule: SY-11, SY-12.
func (s *syncWatch) event(n *Node, e event.Event) {
	if s == nil {
		return
	}
	k := &s.w.check
	switch e.Code {
	case event.LogSyncLossAccepted, event.LogFailoverForced:
		if e.Code == event.LogFailoverForced {
			if !s.recordOf(n).On() {
				return
			}
			s.forced = append(s.forced, e.Epoch)
		}
		limited := masterIn(n.Disk.saved, e.Master).WaitForBestCopy
		if !k.of(n, e.Master).forceAsked && (!limited.Set || limited.Forever) {
			k.fail(n.name, "SY-12", "accepts a loss in epoch %d without FORCE", e.Epoch)
		}
		s.mayLose = append(s.mayLose, e.Epoch)
	case event.LogSyncColdStart:
		s.noteColdStart(n, e.Epoch)
	}
}

// noteColdStart checks that a cold start is necessary, and records what it may lose.
//
// Rule: SY-11.
func (s *syncWatch) noteColdStart(n *Node, epoch uint64) {
	record, own := s.newest(), s.recordOf(n)
	responding := slices.DeleteFunc(slices.Clone(own.Members), func(m syncrep.Member) bool {
		return s.lastInfo(n, m).asked < s.w.check.of(n, syncGroup).electedAt
	})
	if len(responding) < len(own.Members) {
		s.checkMissingMembers(n, own, responding)
	}
	s.mustKeep[epoch] = s.heldByRunningMembers(own, responding)
	isNecessary := s.w.restarted(&record) > record.Replicas || record.Epoch >= epoch
	if isNecessary {
		if !s.w.insts[0].opt.FsyncAlways {
			s.mayLose = append(s.mayLose, epoch)
		}
		return
	}
	// A majority can elect a leader without knowing that restarted members have rejoined.
	// That leader makes a cold start, which must then lose nothing.
	if s.w.restarted(own) > own.Replicas && !s.savedByMajority(record.Epoch) {
		return
	}
	s.w.check.fail(n.name, "SY-11", "makes a cold start in epoch %d, although at most k members of epoch %d have restarted", epoch, record.Epoch)
}

func (s *syncWatch) lastInfo(n *Node, m syncrep.Member) heard {
	return s.w.check.node(n).infos[Addr{m.Addr.Host, m.Addr.Port}]
}

// checkMissingMembers checks a cold start for which only some members have replied to the leader.
//
// Rule: SY-11.
func (s *syncWatch) checkMissingMembers(n *Node, record *syncrep.Record, responding []syncrep.Member) {
	options := masterIn(n.Disk.saved, syncGroup)
	var waited []syncrep.Member
	for _, m := range responding {
		reply := s.lastInfo(n, m)
		in := replication.ParseInfo([]byte(reply.text))
		uptime := in.Uptime + time.Second + s.w.now - reply.asked // INFO rounds it down
		if in.RunID != m.RunID && in.AOFSize > 0 && uptime >= options.FailoverTimeout {
			waited = append(waited, m)
		}
	}
	switch {
	case options.WaitForBestCopy.Set:
		s.w.check.fail(n.name, "SY-11", "makes a cold start without a member, although wait-for-best-copy is set")
	case len(waited) <= record.Replicas, waited[0] != record.Members[0]:
		s.w.check.fail(n.name, "SY-11", "makes a cold start without a member before the master and k others have run on append-only files for failover-timeout")
	}
}

// savedByMajority reports whether most Sentinels have saved a record of at least an epoch.
func (s *syncWatch) savedByMajority(epoch uint64) bool {
	saved := 0
	for _, n := range s.w.nodes {
		record, _ := syncrep.Parse(n.Disk.saved.Masters[0].SyncRecord)
		if record.Epoch >= epoch {
			saved++
		}
	}
	return saved > len(s.w.nodes)/2
}

// heldByRunningMembers returns the acknowledged writes that the best valid one of some members has in memory.
func (s *syncWatch) heldByRunningMembers(record *syncrep.Record, members []syncrep.Member) []uint64 {
	held := 0
	for _, m := range members {
		i := s.w.member(m)
		if s.w.runs(m) && i.hasHistory(record) {
			held = max(held, commonPrefix(i.writes, s.seen))
		}
	}
	return s.seen[:held]
}

// checkColdStart demands those writes of the master that a cold start has promoted.
//
// Rule: SY-11.
func (s *syncWatch) checkColdStart(n *Node, record *syncrep.Record) {
	required := s.mustKeep[record.Epoch]
	if len(required) == 0 || !record.On() || !s.w.runs(record.Members[0]) {
		return
	}
	master := s.w.member(record.Members[0])
	kept := commonPrefix(master.writes, required)
	if kept < len(required) {
		s.w.check.fail(n.name, "SY-11", "promotes %s in a cold start, which lacks %d writes of a running member", master.name, len(required)-kept)
	}
}

// saved checks the record in a Sentinel's file.
//
// Rule: SY-1, SY-2.
func (s *syncWatch) saved(n *Node) {
	if s == nil {
		return
	}
	text := n.Disk.saved.Masters[0].SyncRecord
	record, err := syncrep.Parse(text)
	old, known := s.records[record.Epoch]
	switch {
	case err != nil:
		s.w.check.fail(n.name, "SY-2", "saves a record that cannot be read: %v", err)
	case known && old != text && !slices.Contains(s.forced, record.Epoch):
		s.w.check.fail(n.name, "SY-2", "saves a second record for epoch %d", record.Epoch)
	case known && old != text && !record.On():
		s.ended(n, record.Epoch) // the elected leader shares this epoch with a forced failover
	case known || text == "":
	default:
		s.records[record.Epoch] = text
		s.Records++
		s.checkColdStart(n, &record)
		if !record.On() {
			s.ended(n, record.Epoch)
		}
	}
}

func (s *syncWatch) ended(n *Node, epoch uint64) {
	if !s.turnedOff {
		s.w.check.fail(n.name, "SY-1", "turns the mode off in epoch %d, which no operator asked for", epoch)
	}
	if s.mayLose = append(s.mayLose, epoch); epoch > s.activeEpoch {
		s.activeEpoch = 0
	}
}

// newest returns the newest record that any Sentinel has saved.
func (s *syncWatch) newest() syncrep.Record {
	highest := uint64(0)
	for epoch := range s.records { // any order: the highest is sought
		highest = max(highest, epoch)
	}
	record, _ := syncrep.Parse(s.records[highest])
	return record
}

// recordOf returns the record that a running Sentinel has in memory.
func (s *syncWatch) recordOf(n *Node) *syncrep.Record {
	state, _ := n.core.Durable()
	record, _ := syncrep.Parse(state.Masters[0].SyncRecord)
	return &record
}

// refusesForRecord reports whether a voter must refuse a candidate in an epoch, because the
// candidate's record is older than its own, or because that epoch already has a record.
//
// Rule: SY-7.
func (s *syncWatch) refusesForRecord(candidate, voter *Node, epoch uint64) bool {
	if s == nil {
		return false
	}
	own, _ := syncrep.Parse(voter.Disk.saved.Masters[0].SyncRecord)
	other, _ := syncrep.Parse(candidate.Disk.saved.Masters[0].SyncRecord)
	return own.On() && (other.Epoch < own.Epoch || epoch <= own.Epoch)
}

// bars reports whether the mode keeps n from preferring the server i, whose INFO is other, to the chosen one.
//
// Rule: SY-5.
func (s *syncWatch) bars(n *Node, i *Instance, other, chosen *replication.Info) bool {
	if s == nil {
		return false
	}
	record, k := s.recordOf(n), &s.w.check
	attempt := k.of(n, syncGroup)
	if attempt.byHand && attempt.forDisk && i.hasStalled {
		return true // SY-25
	}
	member := slices.ContainsFunc(record.Members, func(m syncrep.Member) bool { return m.RunID == other.RunID })
	// A member that has only the inherited history is as good as any, if that is all that is required.
	behind := other.ReplID != chosen.ReplID || other.Offset < chosen.Offset
	return record.On() && (!member || behind || k.node(n).infos[i.addr].asked < k.of(n, syncGroup).electedAt)
}

// ranks reports whether a cold start may promote the server at an address even if it is empty: n's
// record gives it an offset, or it is the record's master and no member has keys.
//
// Rule: SY-11.
func (s *syncWatch) ranks(n *Node, at Addr) bool {
	if s == nil || !s.recordOf(n).On() {
		return false
	}
	record, i := s.recordOf(n), s.w.Instance(at)
	if len(i.writes) > 0 {
		return true // it is empty because its keys were deleted
	}
	hasKeys := func(m syncrep.Member) bool { return s.w.member(m).keys > 0 }
	return i.hasHistory(record) || i == s.w.member(record.Members[0]) && !slices.ContainsFunc(record.Members, hasKeys)
}

// superseded reports whether n's record names another master than its configuration, or that
// master has been demoted. A member must then be promoted, even if the former master responds.
//
// Rule: SY-2, SY-8.
func (s *syncWatch) superseded(n *Node) bool {
	if s == nil {
		return false
	}
	record, i := s.recordOf(n), s.w.Instance(n.watchedAt(syncGroup))
	return record.On() && i != nil && (i.runID != record.Members[0].RunID || i.masterHost != "")
}

// lost counts the members that have restarted, or have not followed the master since an
// accepted loss or the failover before last.
func (w *World) lost(record *syncrep.Record) (n int) {
	for _, m := range record.Members {
		n += b2i(!w.runs(m) || !w.member(m).hasHistory(record))
	}
	return n
}

// hasHistory reports whether i's offset can be compared with those of a record.
func (i *Instance) hasHistory(record *syncrep.Record) bool {
	known := func(id string) bool { return id == record.ReplID || id == record.Inherited.ReplID }
	return known(i.replID) || known(i.replID2)
}

// member returns the server at a member's address, which may have restarted.
func (w *World) member(m syncrep.Member) *Instance { return w.Instance(Addr{m.Addr.Host, m.Addr.Port}) }

// restarted counts the members whose process has ended.
func (w *World) restarted(record *syncrep.Record) (n int) {
	for _, m := range record.Members {
		n += b2i(!w.runs(m))
	}
	return n
}

func (w *World) runs(m syncrep.Member) bool {
	i := w.member(m)
	return i != nil && i.up && i.runID == m.RunID
}

// syncStatus returns the fields of SENTINEL SYNC, or nil if n does not reply immediately.
func (n *Node) syncStatus(group string) (fields map[string]string) {
	n.Command(func(v resp.Value) {
		fields = map[string]string{}
		for e := v.Unfold().Elems; len(e) >= 2; e = e[2:] {
			fields[e[0].Str] = e[1].Str
		}
	}, "SENTINEL", "SYNC", group)
	return fields
}

// poll notes whether a Sentinel reports the mode as active.
func (s *syncWatch) poll(n *Node, group string) {
	sync := n.syncStatus(group)
	epoch, _ := integer(sync["epoch"])
	if sync["state"] == string(status.SyncActive) && s.activeEpoch == 0 && !s.lossAccepted(uint64(epoch), ^uint64(0)) {
		s.activeEpoch, s.activeAt = uint64(epoch), s.w.now
	}
}
