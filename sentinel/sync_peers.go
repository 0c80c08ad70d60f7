package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/replies"
)

// Sentinels share the record of synchronous mode (the number k of replicas that must acknowledge a write, and the
// members) by exchanging notices. A notice and its reply both carry the sender's setting, record and latest vote.

const (
	noticePeriod = time.Second
	// confirmationAge is how long a peer's reply confirms the record.
	confirmationAge = 3 * time.Second
)

// peerSync is the state of the exchange of notices with one peer.
type peerSync struct {
	hasSetting       bool // a notice has been received, so setting is valid
	setting          syncrep.Setting
	request          syncrep.Notice // the latest notice that the peer has sent as a request
	reply            syncrep.Notice // the peer's latest reply, to a request sent at replyRequestedAt
	replyRequestedAt time.Duration
	// refusal classifies the peer's error reply to the last notice, on the connection refusedOn.
	refusal   syncrep.NoticeError
	refusedOn LinkID

	sentAt time.Duration
	sentOn LinkID // the connection on which a notice is in flight, or 0
	urgent bool   // the next notice does not wait for its period
}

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
	var words []string
	for _, arg := range in.Args[4:min(len(in.Args), 4+syncrep.MaxNoticeWords)] {
		words = append(words, string(arg))
	}
	n, err := syncrep.ParseNotice(words)
	if err != nil {
		c.replyError(in.ID, "ERR Invalid argument for SENTINEL SYNC NOTICE: "+err.Error())
		return
	}
	// Only a known peer's notice is applied. An unknown Sentinel still gets the record in the reply,
	// because it must not act as if the mode were off.
	if p := m.findPeer(n.RunID); p != nil && p.countsAsVoter() {
		p.sync.request = n
		c.applyNotice(p, &n)
	}
	own := c.notice(m)
	var reply []resp.Value
	for _, word := range own.Words() {
		reply = append(reply, resp.Str(word))
	}
	c.reply(in.ID, resp.List(reply...))
}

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
	p.sync.hasSetting, p.sync.setting = true, n.Setting
	isNewer := n.Record.Epoch > m.sync.record.Epoch
	if isNewer && !quorum.Absurd(c.epoch, quorum.Epoch(n.Record.Epoch)) {
		record := n.Record
		record.Members = slices.Clone(record.Members) // a trace's snapshot cannot hold slices that share memory
		c.adoptRecord(m, record)
	}
	c.acceptRepairs(m, n)
	c.touch(&m.node)
}

// sendNotices sends a notice to each peer that is due, and schedules the next run of stepSync.
//
// Rule: SY-9.
func (c *Core) sendNotices(m *master) {
	for _, p := range m.peers {
		s, cn := &p.sync, &p.link.cmd
		canSend := p.connected() && !p.isDisplaced() && !p.link.isFull()
		if !canSend || s.sentOn == cn.id { // at most one notice is in flight
			continue
		}
		if !s.urgent && !m.wantsSync() {
			continue // while the mode is off, only changes are sent
		}
		if due := s.sentAt + noticePeriod; !s.urgent && s.sentAt != 0 && c.now.Mono < due {
			m.sync.next = min(m.sync.next, due)
			continue
		}
		c.sendNotice(p)
	}
	if m.wantsSync() { // a peer may connect, and the status changes with time
		m.sync.next = min(m.sync.next, c.now.Mono+noticePeriod)
	}
}

func (c *Core) sendNotice(p *peer) {
	own := c.notice(p.of)
	p.sync.sentAt, p.sync.sentOn, p.sync.urgent = c.now.Mono, p.link.cmd.id, false
	c.sendNow(&p.link.cmd, pending{kind: sendNotice, inst: &p.instance}, append([]string{"SENTINEL", "SYNC", p.of.name, "NOTICE"}, own.Words()...))
}

// noticeReply handles p's reply to a notice. It keeps an error, which can show that p does not support the mode. It
// stores when the request was sent, because the reply is only known to be newer than that.
func (c *Core) noticeReply(p *peer, v resp.Value, sent pending) {
	m, s := p.of, &p.sync
	s.sentOn, s.refusal = 0, syncrep.NoticeInconclusive
	c.touch(&m.node)
	if v.Kind == resp.Error {
		s.refusal, s.refusedOn = syncrep.ClassifyNoticeError(c.printableError(p.link, v.Str)), p.link.cmd.id
		return
	}
	var words []string
	for _, e := range v.Elems[:min(len(v.Elems), syncrep.MaxNoticeWords)] {
		words = append(words, strings.Clone(e.Str))
	}
	n, err := syncrep.ParseNotice(words)
	if err != nil || n.RunID != p.runID {
		return
	}
	s.reply, s.replyRequestedAt = n, sent.sentAt
	c.applyNotice(p, &n)
	c.reconsiderStrayReplicas(m)
}

func (m *master) peerWantsSync() bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return p.sync.setting.Replicas > 0 })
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
		case p.sync.hasSetting:
			settings = append(settings, p.sync.setting)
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
	return isOtherProgram || p.sync.refusedOn == l.cmd.id && p.sync.refusal == syncrep.NoticeUnknown
}

// unsupportedSyncPeer returns a running peer that could promote or repoint a server without
// knowing the record, or nil.
//
// Rule: SY-7.
func (c *Core) unsupportedSyncPeer(m *master) *peer {
	for _, p := range m.peers {
		denied := p.sync.refusedOn == p.link.cmd.id && p.sync.refusal == syncrep.NoticeDenied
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
	return !m.synchronous() || p != nil && p.sync.request.Earns(&m.sync.record, uint64(epoch))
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
		case s.replyRequestedAt >= since && s.reply.Confirms(&m.sync.record) && p.countsAsVoter():
			confirmed++
		case s.sentAt < since && !s.urgent:
			s.urgent = true
			c.touch(&m.node)
		}
	}
	return confirmed >= quorum.Need(m.voters(), m.options.Quorum)
}
