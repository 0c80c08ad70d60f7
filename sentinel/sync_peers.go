package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/replies"
)

// Sentinels share the record of synchronous mode (the number k of replicas that must acknowledge a write, and the
// members) by exchanging notices. A notice and its reply both carry the sender's setting, record and latest vote.
// The setting is a Sentinel's own sync-replicas. A lease is a Sentinel's permission for a proxy to send writes.

// confirmationAge is how long a peer's reply confirms the record.
const confirmationAge = 3 * time.Second

// syncCommand handles SENTINEL SYNC <master>, which returns the status, and its NOTICE form, which peers send.
//
// Rule: SY-9, SY-14.
func (c *Core) syncCommand(in Request) {
	m := c.masterOrRefuse(in)
	switch {
	case m == nil:
	case m.shard != nil:
		c.replyError(in.ID, "ERR Synchronous mode is not supported for a cluster shard")
	case len(in.Args) == 3:
		s := c.syncStatus(m)
		c.reply(in.ID, replies.Sync(&s, diagnose.SyncWaitOf(&s).String()))
	case equalFold(string(in.Args[3]), "NOTICE"):
		c.replyToNotice(in, m)
	default:
		c.replyError(in.ID, "ERR syntax error")
	}
}

// replyToNotice applies a peer's notice and replies with this Sentinel's, so that one round trip updates both sides.
func (c *Core) replyToNotice(in Request, m *master) {
	n, err := syncrep.ParseNoticeRequest(in.Args[4:])
	if err != nil {
		c.replyError(in.ID, "ERR Invalid argument for SENTINEL SYNC NOTICE: "+err.Error())
		return
	}
	// Only a known peer's notice is applied. An unknown Sentinel still gets the record in the reply,
	// because it must not act as if the mode were off.
	if p := m.findPeer(n.RunID); p != nil && p.countsAsVoter() {
		p.sync.Request = n // mayVoteUnderRecord checks it when p requests a vote
		c.applyNotice(p, &n)
	}
	own := c.notice(m)
	c.reply(in.ID, own.AsReply())
}

// notice returns this Sentinel's notice. The vote shows peers whether an election may still replace the record. The repair
// fields let the Sentinels agree on one replica at a time for a forced full sync, after it has rejected a command.
func (c *Core) notice(m *master) syncrep.Notice {
	s := &m.sync
	return syncrep.Notice{
		RunID: c.myID, Setting: m.syncSetting(), Record: s.record, Voted: uint64(m.ballot.Epoch),
		Candidate: m.ballot.Vote == c.self(), Enforcing: c.enforcesSync(m),
		Repair: s.repair.RunID, Repaired: m.repairedReplicas(),
	}
}

func (m *master) syncSetting() syncrep.Setting {
	return syncrep.Setting{Replicas: m.options.SyncReplicas, Lowered: m.sync.lowered}
}

// enforcesSync reports whether the mode is on and every asynchronous lease of this Sentinel has expired. Until then, a
// proxy may still acknowledge writes without waiting for replicas.
func (c *Core) enforcesSync(m *master) bool {
	return m.synchronous() && c.now.Mono >= m.sync.asyncUntil
}

// applyNotice applies a notice from p, whether request or reply. It adopts a newer record unless its epoch is
// implausibly high, which could exhaust the epochs.
func (c *Core) applyNotice(p *peer, n *syncrep.Notice) {
	m := p.of
	p.sync.HasSetting, p.sync.Setting = true, n.Setting
	isNewer := n.Record.Epoch > m.sync.record.Epoch
	if isNewer && !quorum.Absurd(c.epoch, quorum.Epoch(n.Record.Epoch)) {
		record := n.Record
		record.Members = slices.Clone(record.Members) // a trace's snapshot cannot hold slices that share memory
		c.adoptRecord(m, record)
	}
	c.acceptRepairs(m, n) // the forced full syncs that p has selected or seen finish
	c.touch(&m.node)
}

// sendNotices sends a notice to each peer that is due, and schedules the next run of stepSync.
//
// Rule: SY-9.
func (c *Core) sendNotices(m *master) {
	for _, p := range m.peers {
		if !p.connected() || p.isDisplaced() || p.link.isFull() {
			continue
		}
		if due := p.sync.Due(c.now.Mono, syncrep.Conn(p.link.cmd.id), m.wantsSync()); due > c.now.Mono {
			m.sync.next = min(m.sync.next, due)
			continue
		}
		c.sendNotice(p)
	}
	if m.wantsSync() { // a peer may connect, and the status changes with time
		m.sync.next = min(m.sync.next, c.now.Mono+syncrep.NoticePeriod)
	}
}

func (c *Core) sendNotice(p *peer) {
	own := c.notice(p.of)
	p.sync.NoteSent(c.now.Mono, syncrep.Conn(p.link.cmd.id))
	c.sendNow(&p.link.cmd, pending{kind: sendNotice, inst: &p.instance}, append([]string{"SENTINEL", "SYNC", p.of.name, "NOTICE"}, own.Words()...))
}

// noticeReply handles p's reply to a notice. An error is kept, because it may show that p lacks the mode or denies the command.
func (c *Core) noticeReply(p *peer, v resp.Value, sent pending) {
	c.touch(&p.of.node)
	if v.Kind == resp.Error {
		p.sync.NoteError(syncrep.Conn(p.link.cmd.id), c.printableError(p.link, v.Str))
		return
	}
	if n, isValid := p.sync.NoteReply(v, p.runID, sent.sentAt); isValid {
		c.applyNotice(p, &n)
		c.reconsiderStrayReplicas(p.of) // repointing a server may have been waiting for this confirmation of the record
	}
}

// peerWantsSync reports whether any peer has set sync-replicas. One is enough, because the highest setting applies.
func (m *master) peerWantsSync() bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return p.sync.Setting.Replicas > 0 })
}

// syncTarget returns the k that the group should have, from the settings of the Sentinels that respond. The highest
// setting applies, and syncrep.Target lowers k only with enough agreement, so that a partition cannot weaken the
// guarantee.
//
// Rule: SY-1.
func (c *Core) syncTarget(m *master) int {
	settings := []syncrep.Setting{m.syncSetting()}
	for _, p := range m.peers {
		switch {
		case !p.countsAsVoter() || p.sdown || !p.connected():
		case p.lacksSync():
			settings = append(settings, syncrep.Setting{})
		case p.sync.HasSetting:
			settings = append(settings, p.sync.Setting)
		}
	}
	voters := max(m.voters(), m.options.Quorum)
	if c.now.Mono < c.discoveryEnd(m) {
		// An undiscovered Sentinel may still require the current k. With this count, the known ones are no
		// majority and cannot lower it.
		voters = 2*len(settings) + 1
	}
	return syncrep.Target(m.sync.record.Replicas, settings, voters)
}

// lacksSync reports whether p is known to run a program without synchronous mode: Redis Sentinel, or a gosentinel that
// does not know SENTINEL SYNC. Only evidence from the current connection counts, because p may have been upgraded.
func (p *peer) lacksSync() bool {
	l := p.link
	isOtherProgram := l.kindOn == l.cmd.id && !l.refusesInfo && !l.isGosentinel
	return isOtherProgram || p.sync.Refusal(syncrep.Conn(l.cmd.id)) == syncrep.NoticeUnknown
}

// unsupportedSyncPeer returns a running peer that could promote or repoint a server without knowing the record, or nil. It
// could lose acknowledged writes, so no lease is granted meanwhile.
//
// Rule: SY-7.
func (c *Core) unsupportedSyncPeer(m *master) *peer {
	for _, p := range m.peers {
		denied := p.sync.Refusal(syncrep.Conn(p.link.cmd.id)) == syncrep.NoticeDenied
		if p.countsAsVoter() && p.connected() && !p.sdown && (p.lacksSync() || denied) {
			return p
		}
	}
	return nil
}

// describeUnsupportedPeer returns the facts about unsupportedSyncPeer, or nil if there is none.
func (c *Core) describeUnsupportedPeer(m *master) *diagnose.UnsupportedPeer {
	p := c.unsupportedSyncPeer(m)
	if p == nil {
		return nil
	}
	return &diagnose.UnsupportedPeer{Address: c.replicaName(p.addr), IsDenied: !p.lacksSync(), IsGosentinel: p.link.isGosentinel}
}

// mayVoteUnderRecord reports whether the candidate p, which may be nil, has shown for this candidacy a record at least
// as new as m's. A leader with an older record would read the wrong members and could lose acknowledged writes.
//
// Rule: SY-7.
func (m *master) mayVoteUnderRecord(p *peer, epoch quorum.Epoch) bool {
	return !m.synchronous() || p != nil && p.sync.Request.Earns(&m.sync.record, uint64(epoch))
}

// ensureRecordConfirmed reports whether enough Sentinels for an election have confirmed m's record, in replies to
// requests sent at or after since and within confirmationAge. It schedules an urgent notice to each peer that has been
// sent none in that time. A vote in an unfinished election prevents a confirmation, because that election may replace
// the record.
//
// Rule: SY-13.
func (c *Core) ensureRecordConfirmed(m *master, since time.Duration) bool {
	if !m.hasCurrentRecord() || m.ballot.Unfinished(m.configEpoch) {
		return false
	}
	since = max(since, c.now.Mono-confirmationAge)
	confirmed := 1 // this Sentinel
	for _, p := range m.peers {
		switch s := &p.sync; {
		case s.HasReplySince(since) && s.Reply.Confirms(&m.sync.record) && p.countsAsVoter():
			confirmed++
		case s.HurryIfNotSentSince(since):
			c.touch(&m.node)
		}
	}
	return confirmed >= quorum.Need(m.voters(), m.options.Quorum)
}
