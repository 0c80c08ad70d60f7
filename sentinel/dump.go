package sentinel

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/quorum"
)

// Dump writes the core's state as sorted text, for tests, digests and debugging. Equal cores produce equal text, and
// secrets are masked. It returns the first error of w.
func (c *Core) Dump(w io.Writer) error {
	b := bufio.NewWriter(w)
	d := dumper{b}
	d.line(0, "sentinel %s epoch=%d heard=%d mono=%s", c.myID, c.epoch, c.highestAnnounced.epoch, c.now.Mono)
	d.line(1, "settings loglevel=%q deny-scripts=%t resolve=%t announce-names=%t announce=%q:%d user=%q pass=%s",
		c.logLevel, c.denyScripts, c.resolveHostnames, c.announceHostnames, c.announceIP, c.announcePort,
		c.peerUser, masked(&c.peerPass))
	for name, period := range c.params.All() {
		d.line(1, "period %s %s", name, period)
	}
	d.line(1, "disk seq=%d settled=%d error=%q slow=%t waiting=%d silent=%s floor=%d written=%d since=%s sick=%t", c.seq, c.durableSeq, c.saveError, c.slowDisk, len(c.waiting),
		formatMono(c.votingSuspended.Until), c.votingSuspended.Floor, c.disk.Returned, formatMono(c.disk.BeganAt), c.disk.Blocking)
	d.line(1, "tilt %t since=%s times=%d tick=%s late=%s", c.tilt, formatMono(c.tiltAt), c.tilts, formatMono(c.lastTick), formatMono(c.pingClocksResetAt))
	d.line(1, "simulate %d hellos-dropped=%d", c.simulate, c.droppedHellos.dropped)
	for _, p := range c.monitors {
		d.line(1, "monitor %q %q:%d quorum=%d until=%s", p.name, p.host, p.port, p.quorum, formatMono(p.until))
	}
	for i, j := range c.scripts.Jobs() {
		d.line(1, "script %d job=%d running=%t pid=%d starts=%d since=%s next=%s %q",
			i, j.ID, j.Running, j.PID, j.Attempts, formatMono(j.Since), formatMono(j.StartAt), j.Argv)
	}
	for _, name := range sortedKeys(c.names.Entries()) {
		n := c.names.Entries()[name]
		d.line(1, "name %q %q asking=%t", name, n.IPs, n.InFlight)
	}
	masters := slices.Clone(c.masters)
	slices.SortFunc(masters, func(a, b *master) int { return strings.Compare(a.name, b.name) })
	for _, m := range masters {
		d.master(m)
	}
	return b.Flush()
}

type dumper struct{ w *bufio.Writer }

// line writes one line, indented by depth. Errors surface at the last Flush.
func (d dumper) line(depth int, format string, args ...any) {
	d.w.WriteString(strings.Repeat("  ", depth))
	fmt.Fprintf(d.w, format, args...)
	d.w.WriteByte('\n')
}

func (d dumper) master(m *master) {
	d.line(1, "master %q %s", m.name, addrText(&m.instance))
	options := "options"
	for _, o := range conf.AllOptions() {
		if !o.IsOf(conf.OfMasters) {
			continue
		}
		value := o.Append(nil, &m.options)
		if o.Secret && len(value) > 0 {
			value = []byte("***")
		}
		options += fmt.Sprintf(" %s=%q", o.Name, value)
	}
	d.line(2, "%s", options)
	d.line(2, "epochs config=%d leader=%d vote=%q cast=%s heard=%s",
		m.configEpoch, m.ballot.Epoch, m.ballot.Vote, formatMono(m.ballot.CastAt()), formatMono(m.ballot.HeardAt()))
	d.line(2, "odown %t since=%s rebooted=%t,%s born=%s switched=%s by %q",
		m.odown, formatMono(m.odownSince), m.rebooted, formatMono(m.rebootedAt), formatMono(m.discovery.Since), formatMono(m.switched.at), m.switched.by)
	e := &m.election
	d.line(2, "election attempts=%d last=%s lost=%d pause=%s failed=%q start=%s",
		e.attempts, formatMono(e.lastAttempt), e.lost, formatMono(e.pauseUntil), sortedKeys(e.failed), formatMono(e.startAt))
	f := &m.failover
	if f.state != stateNone {
		promoted := ""
		if f.promoted != nil {
			promoted = f.promoted.name
		}
		d.line(2, "failover %s epoch=%d kind=%s started=%s since=%s promoted=%q",
			f.state, f.epoch, f.kind, formatMono(f.startedAt), formatMono(f.stateSince), promoted)
	}
	d.instance(2, &m.instance)
	replicas := slices.Clone(m.replicas)
	slices.SortFunc(replicas, func(a, b *replica) int { return strings.Compare(a.name, b.name) })
	for _, r := range replicas {
		d.line(2, "replica %q %s promoted=%t reconf=%d sent=%s tried=%t followed=%t joined=%s left=%d demoted=%s,%t",
			r.name, addrText(&r.instance), r.promoted, r.reconf, formatMono(r.sentAt), r.tried, r.hasBeenReplica, formatMono(r.joinedAt), r.departures, formatMono(r.demotedAt), r.demoting)
		d.instance(3, &r.instance)
	}
	peers := slices.Clone(m.peers)
	slices.SortFunc(peers, func(a, b *peer) int { return strings.Compare(a.runID, b.runID) })
	for _, p := range peers {
		d.line(2, "peer %q %s heard=%s says=%s:%d/%d down=%t,%t answered=%s vote=%q/%d",
			p.runID, addrText(&p.instance), formatMono(p.helloReceivedAt), p.announcedConfig.addr.Host, p.announcedConfig.addr.Port, p.announcedConfig.epoch,
			p.opinionDown, p.repliedInOutage, formatMono(p.opinionAt), p.leader, p.leaderEpoch)
		d.line(3, "vouched=%t", p.isEstablished)
		d.line(3, "asks busy=%d step=%d at=%s theirs=%s reply=%s since=%s", p.queriesInFlight, p.disagreements, formatMono(p.queriedAt), formatMono(p.queryReceivedAt), p.voteReply.kind, formatMono(p.voteReply.oldestRequestAt))
		d.instance(3, &p.instance)
	}
}

// instance writes the state that masters, replicas and peers share, and the INFO of a server.
func (d dumper) instance(depth int, i *instance) {
	l := i.link
	d.line(depth, "link cmd=%d/%d pub=%d/%d sharers=%d ping=%t,%s ok=%s reply=%s rtt=%s refused=%s own=%t proof=%s,%t",
		l.cmd.state, l.cmd.pending.len(), l.pub.state, l.pub.pending.len(), len(l.users), l.isPingPending, formatMono(l.pendingSince),
		formatMono(l.lastOK), formatMono(l.lastReply), l.rtt, formatMono(l.refusedAt), l.isGosentinel, l.proof, l.identified)
	if i.kind == kindPeer && l.voteReplyGate > 0 {
		d.line(depth, "deaf to=%d end=%s", l.voteReplyGate, formatMono(l.voteReplyGateOpened))
	}
	d.line(depth, "state sdown=%t,%s kill=%t hello=%s busy=%t now=%t", i.sdown, formatMono(i.sdownSince), i.killSent, formatMono(i.helloAt), i.helloInFlight, i.helloRequested)
	if i.kind == kindPeer {
		return
	}
	in := &i.info
	d.line(depth, "info run=%q role=%s,%s at=%s master=%s:%d up=%t down=%s priority=%d offset=%d announced=%t replid=%q,%q conf=%s",
		i.runID, i.role, formatMono(i.roleSince), formatMono(i.infoAt), in.MasterHost, in.MasterPort, in.LinkUp, in.LinkDown,
		in.Priority, in.Offset, in.Announced, in.ReplID, in.ReplID2, formatMono(i.upstreamSince))
}

func addrText(i *instance) string {
	return fmt.Sprintf("%q(%s):%d", i.addr.Host, i.addr.IP, i.addr.Port)
}

// formatMono formats a monotonic time, with "-" for never and "+" for farAway.
func formatMono(t time.Duration) string {
	switch {
	case t <= never:
		return "-"
	case t >= farAway:
		return "+"
	}
	return t.String()
}

// masked shows only whether a secret is set.
func masked(s *conf.Secret) string {
	if s == nil || s.Reveal() == "" {
		return "-"
	}
	return s.String()
}

func sortedKeys[K string | quorum.RunID, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}
