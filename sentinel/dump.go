package sentinel

import (
	"io"
	"maps"
	"slices"
	"strings"

	"gosentinel/sentinel/internal/dumptext"
)

// Dump writes the core's state as sorted text, for tests, digests and debugging. Equal cores produce equal text, and
// secrets are masked. It returns the first error of w.
func (c *Core) Dump(w io.Writer) error {
	d := dumper{dumptext.NewWriter(w)}
	d.Line(0, "sentinel %s epoch=%d heard=%d mono=%s", c.myID, c.epoch, c.highestAnnounced.epoch, c.now.Mono)
	d.Line(1, "settings loglevel=%q deny-scripts=%t resolve=%t announce-names=%t announce=%q:%d user=%q pass=%s",
		c.logLevel, c.denyScripts, c.resolveHostnames, c.announceHostnames, c.announceIP, c.announcePort,
		c.peerUser, dumptext.Masked(c.peerPass))
	for name, period := range c.params.All() {
		d.Line(1, "period %s %s", name, period)
	}
	d.Line(1, "disk seq=%d settled=%d error=%q slow=%t waiting=%d silent=%s floor=%d written=%d since=%s sick=%t", c.seq, c.durableSeq, c.saveError, c.slowDisk, len(c.waiting),
		dumptext.Mono(c.votingSuspended.Until), c.votingSuspended.Floor, c.disk.Returned, dumptext.Mono(c.disk.BeganAt), c.disk.Blocking)
	d.Line(1, "tilt %t since=%s times=%d tick=%s late=%s", c.tilt, dumptext.Mono(c.tiltAt), c.tilts, dumptext.Mono(c.lastTick), dumptext.Mono(c.pingClocksResetAt))
	d.Line(1, "simulate %d hellos-dropped=%d", c.simulate, c.droppedHellos.dropped)
	for _, p := range c.monitors {
		d.Line(1, "monitor %q %q:%d quorum=%d until=%s", p.name, p.host, p.port, p.quorum, dumptext.Mono(p.until))
	}
	for i, j := range c.scripts.Jobs() {
		d.Line(1, "script %d job=%d running=%t pid=%d starts=%d since=%s next=%s %q",
			i, j.ID, j.Running, j.PID, j.Attempts, dumptext.Mono(j.Since), dumptext.Mono(j.StartAt), j.Argv)
	}
	for _, name := range slices.Sorted(maps.Keys(c.names.Entries())) {
		n := c.names.Entries()[name]
		d.Line(1, "name %q %q asking=%t", name, n.IPs, n.InFlight)
	}
	masters := slices.SortedFunc(slices.Values(c.masters), func(a, b *master) int { return strings.Compare(a.name, b.name) })
	for _, m := range masters {
		d.master(m)
	}
	return d.Flush()
}

type dumper struct{ dumptext.Writer }

func (d dumper) master(m *master) {
	d.Line(1, "master %q %s", m.name, dumptext.Addr(m.addr))
	d.Line(2, "options%s", dumptext.Options(&m.options))
	d.Line(2, "epochs config=%d leader=%d vote=%q cast=%s heard=%s",
		m.configEpoch, m.ballot.Epoch, m.ballot.Vote, dumptext.Mono(m.ballot.CastAt()), dumptext.Mono(m.ballot.HeardAt()))
	d.Line(2, "odown %t since=%s rebooted=%t,%s born=%s switched=%s by %q",
		m.odown, dumptext.Mono(m.odownSince), m.rebooted, dumptext.Mono(m.rebootedAt), dumptext.Mono(m.discovery.Since), dumptext.Mono(m.switched.at), m.switched.by)
	e := &m.election
	d.Line(2, "election attempts=%d last=%s lost=%d pause=%s failed=%q start=%s",
		e.Attempts, dumptext.Mono(e.LastAttempt), e.Lost, dumptext.Mono(e.PauseUntil), slices.Sorted(maps.Keys(e.Failed)), dumptext.Mono(e.startAt))
	f := &m.failover
	if f.state != stateNone {
		promoted := ""
		if f.promoted != nil {
			promoted = f.promoted.name
		}
		d.Line(2, "failover %s epoch=%d kind=%s started=%s since=%s promoted=%q",
			f.state, f.epoch, f.kind, dumptext.Mono(f.startedAt), dumptext.Mono(f.stateSince), promoted)
	}
	d.instance(2, &m.instance)
	replicas := slices.SortedFunc(slices.Values(m.replicas), func(a, b *replica) int { return strings.Compare(a.name, b.name) })
	for _, r := range replicas {
		d.Line(2, "replica %q %s promoted=%t reconf=%d sent=%s tried=%t followed=%t joined=%s left=%d demoted=%s,%t",
			r.name, dumptext.Addr(r.addr), r.promoted, r.reconf, dumptext.Mono(r.sentAt), r.tried, r.hasBeenReplica, dumptext.Mono(r.joinedAt), r.departures, dumptext.Mono(r.demotedAt), r.demoting)
		d.instance(3, &r.instance)
	}
	peers := slices.SortedFunc(slices.Values(m.peers), func(a, b *peer) int { return strings.Compare(a.runID, b.runID) })
	for _, p := range peers {
		d.Line(2, "peer %q %s heard=%s says=%s:%d/%d down=%t,%t answered=%s vote=%q/%d",
			p.runID, dumptext.Addr(p.addr), dumptext.Mono(p.helloReceivedAt), p.announcedConfig.addr.Host, p.announcedConfig.addr.Port, p.announcedConfig.epoch,
			p.opinion.IsDown, p.opinion.RepliedInOutage, dumptext.Mono(p.opinion.RepliedAt), p.opinion.Leader, p.opinion.LeaderEpoch)
		d.Line(3, "vouched=%t", p.isEstablished)
		d.Line(3, "asks busy=%d step=%d at=%s theirs=%s reply=%s since=%s", p.opinion.QueriesInFlight, p.opinion.Disagreements, dumptext.Mono(p.opinion.QueriedAt), dumptext.Mono(p.queryReceivedAt), p.voteReply.Kind, dumptext.Mono(p.voteReply.OldestRequestAt))
		d.instance(3, &p.instance)
	}
}

// instance writes the state that masters, replicas and peers share, and the INFO of a server.
func (d dumper) instance(depth int, i *instance) {
	l := i.link
	d.Line(depth, "link cmd=%d/%d pub=%d/%d sharers=%d ping=%t,%s ok=%s reply=%s rtt=%s refused=%s own=%t proof=%s,%t",
		l.cmd.state, l.cmd.pending.Len(), l.pub.state, l.pub.pending.Len(), len(l.users), l.pings.IsPending, dumptext.Mono(l.pings.PendingSince),
		dumptext.Mono(l.pings.LastOK), dumptext.Mono(l.pings.LastReply), l.rtt, dumptext.Mono(l.refusals.LastAt), l.isGosentinel, l.identity.Proof, l.identity.IsCurrent)
	if i.kind == kindPeer && l.voteReplyGate > 0 {
		d.Line(depth, "deaf to=%d end=%s", l.voteReplyGate, dumptext.Mono(l.voteReplyGateOpened))
	}
	d.Line(depth, "state sdown=%t,%s kill=%t hello=%s busy=%t now=%t", i.sdown, dumptext.Mono(i.sdownSince), i.killSent, dumptext.Mono(i.hellos.AckedAt), i.hellos.IsInFlight, i.hellos.IsRequested)
	if i.kind == kindPeer {
		return
	}
	in := &i.info
	d.Line(depth, "info run=%q role=%s,%s at=%s master=%s:%d up=%t down=%s priority=%d offset=%d announced=%t replid=%q,%q conf=%s",
		i.runID, i.role, dumptext.Mono(i.roleSince), dumptext.Mono(i.infoAt), in.MasterHost, in.MasterPort, in.LinkUp, in.LinkDown,
		in.Priority, in.Offset, in.Announced, in.ReplID, in.ReplID2, dumptext.Mono(i.upstreamSince))
}
