package sentinel

import (
	"time"

	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/internal/resptable"
)

// printer writes instances as rows of a reply, with ages relative to at. Steps share it with Core.Look, which serves
// read-only commands between steps, so that their replies are identical. For a short time after SENTINEL RESET,
// listedReplicas and listedPeers return nothing, although discovery continues.
type printer struct {
	*resptable.Table
	c  *Core
	at time.Duration
}

// printer returns a printer for the time of this step, which writes into the core's reusable table.
func (c *Core) printer() printer { return printer{&c.table, c, c.now.Mono} }

// showMasters handles SENTINEL MASTERS.
//
// Rule: K-2.1.
func (c *Core) showMasters(in Request) {
	t := c.printer()
	t.masters()
	c.reply(in.ID, resp.List(t.Maps()...))
}

func (t printer) masters() {
	for _, m := range t.c.masters {
		t.master(m)
	}
}

// showMaster handles SENTINEL MASTER.
func (c *Core) showMaster(in Request) {
	if m := c.masterOrRefuse(in); m != nil {
		t := c.printer()
		t.master(m)
		c.reply(in.ID, t.Maps()[0])
	}
}

// showReplicas handles SENTINEL REPLICAS. It omits the replicas to which clients must not be sent: those with
// replica-announced no, and addresses that an unrelated server now uses.
func (c *Core) showReplicas(in Request) { c.showInstances(in, printer.replicas) }

func (t printer) replicas(m *master) {
	for _, r := range m.listedReplicas(t.at) {
		if r.isAnnounced() {
			t.replica(r)
		}
	}
}

// showPeers handles SENTINEL SENTINELS.
func (c *Core) showPeers(in Request) { c.showInstances(in, printer.peers) }

func (t printer) peers(m *master) {
	for _, p := range m.listedPeers(t.at) {
		t.peer(p)
	}
}

// showInstances replies with the rows that writeRows produces for the master that the request names.
func (c *Core) showInstances(in Request, writeRows func(printer, *master)) {
	if m := c.masterOrRefuse(in); m != nil {
		t := c.printer()
		writeRows(t, m)
		c.reply(in.ID, resp.List(t.Maps()...))
	}
}

// commonFields gathers the fields that masters, replicas and peers share.
func (t printer) commonFields(i *instance) replies.Instance {
	l, m, now := i.link, i.of, t.at
	return replies.Instance{
		Name: i.name, Host: i.addr.Shown(t.c.announceHostnames), Port: i.addr.Port, RunID: i.runID, Flags: t.flags(i),
		PendingCommands: l.cmd.pending.Len() + l.pub.pending.Len(), LinkUsers: len(l.users), DownAfter: m.options.DownAfter,
		IsPingPending: l.pings.IsPending, PingPendingFor: now - l.pings.PendingSince, SinceOKReply: now - l.pings.LastOK, SinceReply: now - l.pings.LastReply,
		SDownFor: now - i.sdownSince, ODownFor: now - m.odownSince, FailoverState: m.failover.state.String(),
	}
}

// serverFields gathers the fields that masters and replicas share.
func (t printer) serverFields(i *instance) replies.Server {
	return replies.Server{Instance: t.commonFields(i), InfoAgeMS: i.infoAge(t.at), Role: i.role.Shown(), RoleFor: t.at - i.roleSince}
}

// infoAge is the age of the last INFO in milliseconds, 0 if there was none.
func (i *instance) infoAge(now time.Duration) int64 {
	if i.infoAt == never {
		return 0
	}
	return ms(now - i.infoAt)
}

// master writes m's row: Redis Sentinel's fields, then its supervisor's journal summary and the failback state that peers read.
func (t printer) master(m *master) {
	row := replies.Master{
		Server: t.serverFields(&m.instance), ConfigEpoch: m.configEpoch, Options: &m.options,
		Replicas: len(m.listedReplicas(t.at)), Peers: len(m.listedPeers(t.at)),
	}
	row.StartRow(t.Table)
	t.journalField(&m.instance)
	t.failback(m)
	t.EndRow()
}

func (t printer) replica(r *replica) {
	row := replies.Replica{Server: t.serverFields(&r.instance), Info: &r.info}
	row.StartRow(t.Table)
	t.journalField(&r.instance) // a gosentinel field: the journal summary that r's supervisor has reported
	t.EndRow()
}

func (t printer) peer(p *peer) {
	row := replies.Peer{Instance: t.commonFields(&p.instance), SinceHello: t.at - p.helloReceivedAt}
	row.Leader, row.LeaderEpoch = p.opinion.ReportedVote(t.at, t.c.params.AskPeriod) // only the epoch once p's reply has expired
	row.WriteRow(t.Table)
}

// flags gathers the state of i that the field flags shows. The Reconf flags track a replica's repointing in a failover.
func (t printer) flags(i *instance) replies.Flags {
	f := replies.Flags{Kind: i.kind.String(), IsSDown: i.sdown, IsDisconnected: i.disconnected(), IsKillSent: i.killSent}
	switch m, r := i.of, i.replica; {
	case i.kind == kindMaster:
		f.IsODown, f.HasRebooted = m.odown, m.rebooted
		f.IsFailingOver, f.IsManual, f.IsCoordinated = m.failover.state != stateNone, m.failover.kind.IsManual(), m.failover.kind.Coordinates()
	case r != nil:
		f.IsPromoted = r.promoted
		f.IsReconfSent, f.IsReconfInProgress, f.IsReconfDone = r.reconf == reconfSent, r.reconf == reconfInProgress, r.reconf == reconfDone
	case i.peer != nil:
		f.ReportsMasterDown = i.peer.opinion.ReportsDown(t.at, t.c.params.AskPeriod)
	}
	return f
}

// showMasterAddr handles SENTINEL GET-MASTER-ADDR-BY-NAME when the listener cannot serve it from the View, its copy
// of the masters' addresses. During a failover, it returns the new master as soon as that has been promoted.
//
// Rule: K-2.2, R-15.
func (c *Core) showMasterAddr(in Request) {
	m := c.byName[string(in.Args[2])]
	if m == nil {
		c.reply(in.ID, resp.Value{Kind: resp.NullArray})
		return
	}
	at := m.announcedAddr()
	c.reply(in.ID, resp.List(resp.Str(at.Shown(c.announceHostnames)), resp.Str(itoa(at.Port))))
}

// showQuorum handles SENTINEL CKQUORUM, which reports whether enough Sentinels are usable to authorize a failover.
//
// Rule: K-2.6.
func (c *Core) showQuorum(in Request) {
	if m := c.masterOrRefuse(in); m != nil {
		c.reply(in.ID, c.quorumReply(m))
	}
}

// quorumReply builds the reply to CKQUORUM, which the overview and the refusal of a manual failover also use.
func (c *Core) quorumReply(m *master) resp.Value {
	return failovertext.QuorumReply(c.usableSentinels(m), m.options.Quorum, m.voters())
}

// showExplanation handles SENTINEL EXPLAIN, which gives the reasons for the state of a master or cluster, as text or
// JSON.
//
// Rule: K-2.19, CL-6.
func (c *Core) showExplanation(in Request) {
	asJSON := len(in.Args) == 4 && equalFold(string(in.Args[3]), "JSON")
	rc := c.clusterNamed(string(in.Args[2]))
	if rc == nil && c.masterOrRefuse(in) == nil {
		return
	}
	x, _ := c.Explanation(string(in.Args[2]))
	switch {
	case len(in.Args) > 3 && !asJSON:
		c.replyError(in.ID, "ERR syntax error")
	case rc != nil:
		c.explainCluster(in.ID, rc, asJSON)
	case asJSON:
		text, _ := escape.Marshal(&x) // every field of an Explanation can be marshaled
		c.reply(in.ID, resp.Str(string(text)))
	default:
		c.reply(in.ID, resp.Str(x.Text()))
	}
}

// showInfoCache handles SENTINEL INFO-CACHE. It replies with the last INFO of each named master and of its replicas, and
// skips unknown and repeated names.
//
// Rule: K-2.13, K-10.
func (c *Core) showInfoCache(in Request) {
	var out []resp.Value
	seen := map[*master]bool{}
	for _, name := range in.Args[2:] {
		m := c.byName[string(name)]
		if m == nil || seen[m] {
			continue
		}
		seen[m] = true
		entries := make([]resp.Value, 0, 1+len(m.replicas))
		entries = append(entries, c.cacheEntry(&m.instance))
		for _, r := range m.listedReplicas(c.now.Mono) {
			entries = append(entries, c.cacheEntry(&r.instance))
		}
		out = append(out, resp.Str(m.name), resp.List(entries...))
	}
	c.reply(in.ID, resp.List(out...))
}

// cacheEntry returns the age and the text of i's last INFO. The text is null if there has been none.
func (c *Core) cacheEntry(i *instance) resp.Value {
	text := resp.Value{}
	if i.infoAt != never {
		text = resp.Str(i.infoText)
	}
	return resp.List(resp.Int(i.infoAge(c.now.Mono)), text)
}

// showMyID handles SENTINEL MYID. The reply waits for the disk only until the ID itself is saved: peers send this
// command first on each connection, so a stalled write would delay every reply behind it.
//
// Rule: E-6.
func (c *Core) showMyID(in Request) {
	if c.durableSeq < c.idSeq {
		c.reply(in.ID, resp.Str(c.myID))
		return
	}
	c.emitNow(Respond{ID: in.ID, Value: resp.Str(c.myID)})
}

func (c *Core) showPendingScripts(in Request) { c.reply(in.ID, c.scripts.Pending(c.now.Mono)) }

func (c *Core) showRole(in Request) { c.reply(in.ID, c.roleReply()) }

// roleReply returns the reply to ROLE: "sentinel" and the names of all masters.
//
// Rule: K-4.
func (c *Core) roleReply() resp.Value {
	names := make([]resp.Value, len(c.masters))
	for i, m := range c.masters {
		names[i] = resp.Str(m.name)
	}
	return resp.List(resp.Str("sentinel"), resp.List(names...))
}

// showInfo replies with the sentinel section of INFO. The listener provides the other sections.
func (c *Core) showInfo(in Request) {
	c.reply(in.ID, resp.Str(string(c.appendInfoSection(make([]byte, 0, 256+96*len(c.masters)), c.now.Mono))))
}

// appendInfoSection appends the sentinel section of INFO to b.
//
// Rule: K-3, R-8.
func (c *Core) appendInfoSection(b []byte, now time.Duration) []byte {
	b = replies.Info{
		Masters: len(c.masters), IsTilted: c.tilt, TiltedFor: now - c.tiltAt, Tilts: c.tilts, SaveError: c.saveError,
		RunningScripts: c.scripts.Running(), QueuedScripts: len(c.scripts.Jobs()), SimulatedFailures: int(c.simulate),
	}.Append(b)
	for k, m := range c.masters {
		line := replies.InfoMaster{
			Index: k, Name: m.name, Host: m.addr.Shown(c.announceHostnames), Port: m.addr.Port,
			IsSDown: m.sdown, IsODown: m.odown, Replicas: len(m.listedReplicas(now)), Sentinels: m.knownVoters(),
		}
		if now < m.unlistedUntil { // just after RESET, the listings show no peers either
			line.Sentinels = 1
		}
		b = line.Append(b)
	}
	return b
}
