package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/diagnose"
)

const (
	noticePeriod = time.Second
	// confirmationAge is for how long a peer's reply confirms the record.
	confirmationAge = 3 * time.Second
)

// peerSync is what a peer has said about synchronous mode.
type peerSync struct {
	heard   bool
	setting syncrep.Setting
	request syncrep.Notice // its latest
	reply   syncrep.Notice // its latest, to a request sent at askedAt
	askedAt time.Duration
	// refusal is its error on the connection refusedOn.
	refusal   string
	refusedOn LinkID

	sentAt time.Duration
	sentOn LinkID // the connection on which a notice is unanswered, or 0
	urgent bool   // the next notice does not wait for its period
}

// syncCommand is SENTINEL SYNC.
//
// Rule: SY-9, SY-14.
func (c *Core) syncCommand(in Request) {
	m := c.masterOrRefuse(in)
	switch {
	case m == nil:
	case m.shard != nil:
		c.refuse(in.ID, "ERR Synchronous mode is not supported for a cluster shard")
	case len(in.Args) == 3:
		c.showSync(in.ID, m)
	case equalFold(string(in.Args[3]), "NOTICE"):
		c.answerNotice(in, m)
	default:
		c.refuse(in.ID, "ERR syntax error")
	}
}

func (c *Core) answerNotice(in Request, m *master) {
	var words []string
	for _, arg := range in.Args[4:min(len(in.Args), 4+syncrep.MaxNoticeWords)] {
		words = append(words, string(arg))
	}
	n, err := syncrep.ParseNotice(words)
	if err != nil {
		c.refuse(in.ID, "ERR Invalid argument for SENTINEL SYNC NOTICE: "+err.Error())
		return
	}
	// An unknown Sentinel gets the record too. It must not act as if the mode were off.
	if p := m.findPeer(n.RunID); p != nil && p.counts() {
		p.sync.request = n
		c.hearNotice(p, &n)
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
		Repair: s.repair.runID, Repaired: m.repairedReplicas(),
	}
}

func (m *master) syncSetting() syncrep.Setting {
	return syncrep.Setting{Replicas: m.options.SyncReplicas, Lowered: m.sync.lowered}
}

// enforcesSync reports whether no proxy can count on this Sentinel for an asynchronous write.
func (c *Core) enforcesSync(m *master) bool {
	return m.synchronous() && c.now.Mono >= m.sync.asyncUntil
}

func (c *Core) hearNotice(p *peer, n *syncrep.Notice) {
	m := p.of
	p.sync.heard, p.sync.setting = true, n.Setting
	isNewer := n.Record.Epoch > m.sync.record.Epoch
	if isNewer && !quorum.Absurd(c.epoch, quorum.Epoch(n.Record.Epoch)) {
		record := n.Record
		record.Members = slices.Clone(record.Members) // a recording cannot hold slices that share memory
		c.adoptRecord(m, record)
	}
	c.acceptRepairs(m, n)
	c.touch(&m.node)
}

// sendNotices exchanges the setting and the record with each peer that is due.
//
// Rule: SY-9.
func (c *Core) sendNotices(m *master) {
	for _, p := range m.peers {
		s, cn := &p.sync, &p.link.cmd
		canSend := p.connected() && !p.mute() && !p.link.full()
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
	c.sendNow(&p.link.cmd, pending{is: sendNotice, inst: &p.instance}, append([]string{"SENTINEL", "SYNC", p.of.name, "NOTICE"}, own.Words()...))
}

func (c *Core) noticeReply(p *peer, v resp.Value, sent pending) {
	m, s := p.of, &p.sync
	s.sentOn, s.refusal = 0, ""
	c.touch(&m.node)
	if v.Kind == resp.Error {
		s.refusal, s.refusedOn = c.words(p.link, v.Str), p.link.cmd.id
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
	s.reply, s.askedAt = n, sent.at
	c.hearNotice(p, &n)
	c.confirmedByPeer(m)
}

func (m *master) peerWantsSync() bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return p.sync.setting.Replicas > 0 })
}

// syncTarget combines the Sentinels' settings.
//
// Rule: SY-1.
func (c *Core) syncTarget(m *master) int {
	settings := []syncrep.Setting{m.syncSetting()}
	for _, p := range m.peers {
		switch {
		case !p.counts() || p.sdown || !p.connected():
		case p.lacksSync():
			settings = append(settings, syncrep.Setting{})
		case p.sync.heard:
			settings = append(settings, p.sync.setting)
		}
	}
	voters := max(m.voters(), m.options.Quorum)
	if c.now.Mono < c.discoveryEnd(m) {
		voters = 2*len(settings) + 1 // a Sentinel that is still unknown may ask for the current k
	}
	return syncrep.Target(m.sync.record.Replicas, settings, voters)
}

// lacksSync reports whether p is known to run a program without synchronous mode.
func (p *peer) lacksSync() bool {
	l := p.link
	isOtherProgram := l.kindOn == l.cmd.id && l.kindError == "" && !l.isGosentinel
	return isOtherProgram || p.sync.refusedOn == l.cmd.id && strings.HasPrefix(strings.ToLower(p.sync.refusal), "err unknown")
}

// unsupportedSyncPeer returns a running peer that could promote or repoint a server without
// knowing the record, or nil.
//
// Rule: SY-7.
func (c *Core) unsupportedSyncPeer(m *master) *peer {
	for _, p := range m.peers {
		denied := p.sync.refusedOn == p.link.cmd.id && strings.HasPrefix(p.sync.refusal, "NOPERM")
		if p.counts() && p.connected() && !p.sdown && (p.lacksSync() || denied) {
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

// mayVoteUnderRecord reports whether the candidate p, which may be nil, knows m's record.
//
// Rule: SY-7.
func (m *master) mayVoteUnderRecord(p *peer, epoch quorum.Epoch) bool {
	return !m.synchronous() || p != nil && p.sync.request.Earns(&m.sync.record, uint64(epoch))
}

// ensureRecordConfirmed reports whether a majority has confirmed m's record since a time. If not, it
// asks the peers again.
//
// Rule: SY-13.
func (c *Core) ensureRecordConfirmed(m *master, since time.Duration) bool {
	if !m.hasCurrentRecord() || m.ballot.Unfinished(m.configEpoch) {
		return false
	}
	since = max(since, c.now.Mono-confirmationAge)
	confirmed := 1
	for _, p := range m.peers {
		switch s := &p.sync; {
		case s.askedAt >= since && s.reply.Confirms(&m.sync.record) && p.counts():
			confirmed++
		case s.sentAt < since && !s.urgent:
			s.urgent = true
			c.touch(&m.node)
		}
	}
	return confirmed >= quorum.Need(m.voters(), m.options.Quorum)
}
