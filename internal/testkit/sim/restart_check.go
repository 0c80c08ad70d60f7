package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// copyPoll is how often the checker samples which servers the Sentinels can reach.
	copyPoll = 250 * time.Millisecond
	// reactionTime is enough for a Sentinel to reconnect to a server, read its INFO and send a command.
	reactionTime = 3 * time.Second
	// infoRound is enough for every Sentinel to read the INFO of a server that it is connected to.
	infoRound = 11 * time.Second
)

// copyWatch checks that no full sync replaces a better copy of a group's data with a worse one. It
// compares the writes that the copies really hold, and uses nothing from the core except the
// master's address that each Sentinel gives to clients. Its hooks do nothing on a nil receiver.
//
// Rule: I-60.
type copyWatch struct {
	w         *World
	group     string
	downAfter time.Duration
	wait      time.Duration // the bounded wait for a missing server

	writes   map[uint64]*trackedWrite
	servers  map[*Instance]*trackedServer
	served   map[string]time.Duration // how long a majority could observe each replication ID on the master
	servedAt time.Duration            // when the group last had a serving master
	serving  *masterTerm              // of that master
	counts   CopyCounts

	majorityAt time.Duration // when a majority of the Sentinels was last running

	witnessed map[witness]time.Duration // since when
}

// witness is a Sentinel that was running while the serving master had a replication ID.
type witness struct {
	node   *Node
	replID string
}

// trackedWrite is a write that a master has accepted.
type trackedWrite struct {
	order      int // position among all writes
	at         time.Duration
	term       *masterTerm
	streamedTo []*Instance
	exemption  CopyExemption // why the write may be lost; "" = it may not
	abandoned  bool          // the group has moved on without it, so it no longer makes a copy better
	drained    bool          // a serving master has held it without having any keys
}

// masterTerm is one period in which a server is a master.
type masterTerm struct {
	master   *Instance
	previous *masterTerm // of the same server
	began    time.Duration
	loadedAt time.Duration // when it had loaded its data; set by its first write
	seenAt   time.Duration // when it was last known to continue
	promoted bool          // false: the server started as a master
	initial  copyReport    // what the server reported when the term began
	observed bool          // the Sentinels knew one of those replication IDs by then
	accepted bool          // it has accepted a write since the last sample
	wrote    bool          // it has accepted a write at all
	// minorityFor is how long some Sentinels, but no majority, have been running in this term.
	minorityFor time.Duration
	// peersDown says that one of them has been without a majority for long enough to mark its peers SDOWN.
	peersDown    bool
	firstWriteAt time.Duration
}

// trackedServer is what the checker remembers about a server.
type trackedServer struct {
	term           *masterTerm   // its current or last term
	hiddenAt       time.Duration // when it was last paused or partitioned from the majority
	presentAt      time.Duration // when it was last reachable
	runningAt      time.Duration // when it was last running
	stoppedAt      time.Duration // runningAt before its last start
	pointedAt      time.Duration // when SLAVEOF last gave it a master
	selectedAt     time.Duration // when a leader last selected it for promotion
	promotedID     string        // the replication ID under which it served after its last promotion
	hasHistory     bool          // it has completed a sync since its start
	followedMaster bool          // one of those syncs was with the serving master
}

// CopyCounts describe the full syncs that destroyed writes, in a run that checks I-60.
type CopyCounts struct {
	Violations int
	Exempt     map[CopyExemption]int
}

// CheckCopies enables the checker of I-60 for a group whose servers all have a Persistence. The
// durations are the group's down-after-milliseconds and its bounded wait for a missing server.
func (w *World) CheckCopies(group string, downAfter, wait time.Duration) {
	k := &copyWatch{
		w: w, group: group, downAfter: downAfter, wait: wait,
		writes:  map[uint64]*trackedWrite{initialWrite: {term: &masterTerm{}}},
		servers: map[*Instance]*trackedServer{},
		served:  map[string]time.Duration{},
		counts:  CopyCounts{Exempt: map[CopyExemption]int{}},

		witnessed: map[witness]time.Duration{},
	}
	w.check.copies = k
	w.after(0, k, 0)
}

// CopyCounts returns the counts of the checker that CheckCopies enabled, or zero.
func (w *World) CopyCounts() CopyCounts {
	if w.check.copies == nil {
		return CopyCounts{}
	}
	return w.check.copies.counts
}

func (k *copyWatch) watches(i *Instance) bool { return k != nil && i.opt.Group == k.group }

func (k *copyWatch) server(i *Instance) *trackedServer {
	if k.servers[i] == nil {
		k.servers[i] = &trackedServer{presentAt: k.w.now}
		k.beginTerm(i, false)
	}
	return k.servers[i]
}

// noteSelection records that a leader has selected a replica for promotion.
func (k *copyWatch) noteSelection(i *Instance) {
	if i != nil && k.watches(i) {
		k.server(i).selectedAt = k.w.now
	}
}

func (k *copyWatch) members() []*Instance {
	return slices.DeleteFunc(slices.Clone(k.w.insts), func(i *Instance) bool { return !k.watches(i) })
}

func (k *copyWatch) beginTerm(i *Instance, promoted bool) {
	report := reportOf(i)
	s := k.server(i)
	s.term = &masterTerm{
		master: i, previous: s.term, began: k.w.now, seenAt: k.w.now,
		promoted: promoted, initial: report, observed: k.observed(report),
	}
}

// fire samples the group.
func (k *copyWatch) fire(uint64) {
	now := k.w.now
	k.w.after(copyPoll, k, 0)
	k.forgetUnsavedIDs()
	if k.majoritySince() < now {
		k.majorityAt = now
	}
	for _, i := range k.members() {
		s := k.server(i)
		if i.paused || k.partitioned(i) {
			s.hiddenAt = now
		}
		if i.up {
			s.runningAt = now
		}
		if k.reachable(i) {
			s.presentAt = now
		}
		if i.up && i.IsMaster() {
			s.term.seenAt = now
			k.noteMinority(s.term)
		}
		if s.term == k.serving { // it goes on serving while the Sentinels are down
			k.servedAt = s.term.seenAt
		}
		s.hasHistory = s.hasHistory || i.Synced()
	}
	master := k.servingMaster()
	if master == nil {
		return
	}
	for _, i := range k.members() {
		if i != master && k.upstreamOf(i) == master {
			k.server(i).followedMaster = true
		}
	}
	k.servedAt = now
	k.serving = k.server(master).term
	if k.serving.promoted {
		k.server(master).promotedID = master.replID
	}
	if hasNoKeys(master) {
		for _, id := range master.writes {
			k.writes[id].drained = true
		}
	}
	if master.store.backlog {
		k.served[master.replID] += copyPoll
	}
	for _, n := range k.w.nodes {
		if n.up && !k.knows(n, master.replID) {
			k.witnessed[witness{n, master.replID}] = now
		}
	}
	k.exemptAfterRestart(master)
}

// forgetUnsavedIDs drops what a Sentinel had no time to read and save before it was killed (D-3).
func (k *copyWatch) forgetUnsavedIDs() {
	maps.DeleteFunc(k.witnessed, func(seen witness, since time.Duration) bool {
		killed := !seen.node.up || seen.node.startedAt > since
		return killed && k.w.now-since <= reactionTime
	})
}

func (k *copyWatch) noteMinority(term *masterTerm) {
	anyRunning := slices.ContainsFunc(k.w.nodes, func(n *Node) bool { return n.up })
	if !anyRunning || k.majoritySince() < k.w.now {
		return
	}
	term.minorityFor += copyPoll
	for _, n := range k.w.nodes {
		// A Sentinel counts down-after from a peer's last reply, which can be a PING period earlier.
		alone := k.w.now - max(n.startedAt, k.majorityAt)
		if n.up && alone >= k.downAfter-pingPeriod {
			term.peersDown = true
		}
	}
}

func (k *copyWatch) majority() int { return len(k.w.nodes)/2 + 1 }

func (k *copyWatch) partitioned(i *Instance) bool {
	connected := 0
	for _, n := range k.w.nodes {
		cut := k.w.cuts[[2]uint32{n.host.num, i.host.num}] || k.w.cuts[[2]uint32{i.host.num, n.host.num}]
		connected += b2i(!cut)
	}
	return connected < k.majority()
}

// readySince is the time from which a server has been replying to commands without interruption.
func (k *copyWatch) readySince(i *Instance) time.Duration {
	if !i.up {
		return k.w.now
	}
	return max(i.loadUntil, k.server(i).hiddenAt)
}

func (k *copyWatch) reachable(i *Instance) bool { return k.w.now-k.readySince(i) >= reactionTime }

// majoritySince is the time from which the same majority of the Sentinels has been running.
func (k *copyWatch) majoritySince() time.Duration {
	var starts []time.Duration
	for _, n := range k.w.nodes {
		if n.up && !n.paused {
			starts = append(starts, max(n.startedAt, n.resumed))
		}
	}
	if len(starts) < k.majority() {
		return k.w.now
	}
	slices.Sort(starts)
	return starts[k.majority()-1]
}

// servingMaster is the running master that a majority of the Sentinels gives to clients, or nil.
func (k *copyWatch) servingMaster() *Instance {
	for _, i := range k.members() {
		named := 0
		for _, n := range k.w.nodes {
			named += b2i(n.up && k.w.check.shows(n, k.group, i.addr))
		}
		running := i.up && !i.paused && k.w.now >= i.loadUntil
		if named >= k.majority() && running && i.IsMaster() {
			return i
		}
	}
	return nil
}

// started follows the restart of a server.
func (k *copyWatch) started(i *Instance) {
	if !k.watches(i) {
		return
	}
	s := k.server(i)
	s.stoppedAt = s.runningAt
	s.hasHistory, s.followedMaster = false, false
	k.beginTerm(i, false)
}

// changesRole precedes the effect of SLAVEOF. An empty host is a promotion.
func (k *copyWatch) changesRole(i *Instance, host string) {
	if !k.watches(i) {
		return
	}
	if host != "" {
		k.server(i).pointedAt = k.w.now
		return
	}
	k.beginTerm(i, true)
	k.exemptAtPromotion(i)
}

// wrote follows a write that a master has accepted.
func (k *copyWatch) wrote(master *Instance, id uint64) {
	if k == nil {
		return
	}
	term := k.server(master).term
	term.accepted = true
	term.loadedAt = master.loadUntil
	term.firstWriteAt = cmp.Or(term.firstWriteAt, k.w.now)
	term.seenAt = k.w.now
	write := &trackedWrite{order: len(k.writes), at: k.w.now, term: term}
	for _, i := range k.members() {
		if i.Synced() {
			write.streamedTo = append(write.streamedTo, i)
		}
	}
	if k.deposed(master) {
		write.abandon(ExemptDeposedMaster)
	}
	k.writes[id] = write
}

// overwrites precedes the moment at which a full sync on c destroys the victim's copy.
func (k *copyWatch) overwrites(victim *Instance, c *conn) {
	if !k.watches(victim) {
		return
	}
	source := c.ends[1].p.(*Instance)
	sent := c.ends[1].user.(*client).snapshot.writes
	lost := missingFrom(sent, victim.writes)
	if len(lost) == 0 {
		return
	}
	protected := slices.DeleteFunc(slices.Clone(lost), func(id uint64) bool { return k.writes[id].exemption != "" })
	if len(protected) == 0 {
		k.counts.Exempt[k.writes[lost[0]].exemption]++
		return
	}
	if !k.better(victim.writes, sent) {
		return
	}
	exemption := k.exemptOverwrite(victim, source)
	if exemption != "" {
		k.counts.Exempt[exemption]++
		return
	}
	k.counts.Violations++
	// The victim's keys have all expired or been deleted, so the damage is what returns, and not what is lost.
	if hasNoKeys(victim) {
		k.w.check.fail(victim.name, "I-60", "a full sync from %s, %s, brings back %d keys that had expired or been deleted",
			source.name, k.server(k.upstreamOf(source)).term, c.ends[1].user.(*client).snapshot.keys)
		return
	}
	k.w.check.fail(victim.name, "I-60", "a full sync from %s, %s, replaces %d writes with %d and destroys %d, the first from %s",
		source.name, k.server(k.upstreamOf(source)).term, len(victim.writes), len(sent), len(protected), stampText(k.writes[protected[0]].at))
}

// String says how the term began.
func (t *masterTerm) String() string {
	if t.promoted {
		return fmt.Sprintf("whose master term began with a promotion at %s", stampText(t.began))
	}
	return fmt.Sprintf("whose master term began with a start at %s", stampText(t.began))
}

// better reports whether copy a is better than copy b: of the writes that only one of them holds,
// a holds the oldest. A master that returns empty therefore stays worse however much it accepts.
func (k *copyWatch) better(a, b []uint64) bool {
	return k.oldest(missingFrom(b, a)) < k.oldest(missingFrom(a, b))
}

// oldest is the lowest order of the writes that are not abandoned, or one above every order.
func (k *copyWatch) oldest(ids []uint64) int {
	order := len(k.writes)
	for _, id := range ids {
		if !k.writes[id].abandoned {
			order = min(order, k.writes[id].order)
		}
	}
	return order
}

// missingFrom returns the writes of other that own lacks. A copy grows only by appending or is
// replaced as a whole, so two copies have nothing in common after their first difference.
func missingFrom(own, other []uint64) []uint64 {
	common := 0
	for common < len(own) && common < len(other) && own[common] == other[common] {
		common++
	}
	return other[common:]
}

// upstreamOf is the server at the top of the replication chain that i belongs to.
func (k *copyWatch) upstreamOf(i *Instance) *Instance {
	for range k.w.insts {
		if !i.Synced() {
			break
		}
		i = i.link.c.ends[1].p.(*Instance)
	}
	return i
}

// heldWrites are the writes in a running server's memory, or in a stopped server's files.
func heldWrites(i *Instance) []uint64 {
	if i.up {
		return i.writes
	}
	return i.onDisk().writes
}

// Copies is one line that says how many writes the server holds in memory and in its files.
func (i *Instance) Copies() string {
	memory := "down"
	if i.up {
		memory = fmt.Sprintf("memory=%d", len(i.writes))
	}
	return fmt.Sprintf("%s %s disk=%d persistence=%s", i.name, memory, len(i.onDisk().writes), i.opt.Persistence)
}
