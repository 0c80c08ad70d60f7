package sentinel

import (
	"fmt"
	"io"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// Explain writes the explanation of one master as text. It changes nothing. The
// error is that of w, or says that there is no such master.
//
// Rule: O-35, O-43.
func (c *Core) Explain(w io.Writer, name string) error {
	e, ok := c.Explanation(name)
	if !ok {
		return fmt.Errorf("no such master: %q", name)
	}
	_, err := io.WriteString(w, e.Text())
	return err
}

// Explanation tells why things stand as they do for one master, as of the last
// step: why it counts as down or up, when an election starts and what holds it
// back, who has voted for whom, and why each replica would be promoted or not. It
// reports false if there is no such master, and changes nothing.
//
// Rule: O-7, O-30.
func (c *Core) Explanation(name string) (status.Explanation, bool) {
	m := c.byName[name]
	if m == nil {
		return status.Explanation{}, false
	}
	e := explainer{c: c, m: m}
	x := status.Explanation{
		Master: name, Address: c.replicaName(m.current()), ConfigEpoch: uint64(m.configEpoch), CurrentEpoch: uint64(c.epoch),
		Sentinel: c.myID, At: status.Moment(c.now.Wall), Sync: c.syncReport(m), ConnectionErrors: c.connectionErrors(m),
		ServerProblems: c.serverProblems(m),
		Supervised:     m.hasSupervisedServer(),
		Group:          m.familyName(),
		Deployment:     c.advised(m).Deployment,
	}
	x.Verdict, x.Sentence = c.verdict(m)
	x.Ready = x.Verdict == status.VerdictReady
	x.Service = c.service(m, x.Ready)
	if best := c.decision(m).chosen(); best != nil && m.failover.state == stateNone {
		x.WouldPromote = c.replicaName(best.addr)
	}
	x.UnreachableAfterMS = ms(m.unreachableAfter)
	x.NeverReplied = m.currentInstance().link.neverReplied()
	for _, some := range [][]status.Reason{e.connections(x.ConnectionErrors), e.config(), e.ping(), e.health(), e.replicationLinks(), problemReasons(x.ServerProblems), e.startFailures(), e.sync(x.Sync), e.cluster(), e.agreement(), e.usable(), e.ballot(), e.start(), e.attempt(), e.replicas(), e.failback(), e.save()} {
		x.Reasons = append(x.Reasons, some...)
	}
	return x, true
}

// Masters are the names of all masters, sorted.
func (c *Core) Masters() []string {
	names := make([]string, len(c.masters))
	for i, m := range c.masters {
		names[i] = m.name
	}
	slices.Sort(names)
	return names
}

// explainer gives the reasons of one master, each kind by a method.
type explainer struct {
	c *Core
	m *master
}

// facts are the data of a reason: names and values in turn.
func facts(pairs ...any) map[string]any {
	data := make(map[string]any, len(pairs)/2)
	for i := 0; i+1 < len(pairs); i += 2 {
		value := pairs[i+1]
		if d, ok := value.(time.Duration); ok {
			value = ms(d)
		}
		data[pairs[i].(string)] = value
	}
	return data
}

// bearing is Good or Bad.
func bearing(good bool) status.Bearing {
	if good {
		return status.Good
	}
	return status.Bad
}

// ago is how long before now t was.
func (e explainer) ago(t time.Duration) string {
	if t == never {
		return "never"
	}
	return status.Lasting(e.c.now.Mono-t) + " ago"
}

// config tells where the master is, and who has said so.
func (e explainer) config() []status.Reason {
	c, m := e.c, e.m
	text := fmt.Sprintf("master %s, config epoch %d, current epoch %d", c.replicaName(m.current()), m.configEpoch, c.epoch)
	if m.switched.wall != 0 {
		by := "this Sentinel"
		if m.switched.by != "" {
			by = c.candidateName(m, quorum.RunID(m.switched.by))
		}
		text += fmt.Sprintf(", switched by %s at %s", by, m.switched.wall)
	}
	return []status.Reason{{Code: "config", OK: status.Neutral, Text: text, Rule: "B-432", Data: facts("config_epoch", uint64(m.configEpoch), "current_epoch", uint64(c.epoch))}}
}

// ping tells why we see the master down or not.
func (e explainer) ping() []status.Reason {
	c, m, l := e.c, e.m, e.m.link
	r := status.Reason{Code: "ping", OK: bearing(!m.sdown), Rule: "B-311",
		Data: facts("silent_ms", l.silence(c), "down_after_ms", m.downAfter, "connection", l.cmd.state.String())}
	r.Text = fmt.Sprintf("up: last valid PING reply %s, down-after is %s", e.ago(l.wellAt), status.Lasting(m.downAfter))
	switch {
	case l.neverReplied():
		r.OK = status.Bad
		r.Text = "not SDOWN yet: no valid PING reply since monitoring began, down-after is " + status.Lasting(m.downAfter)
	case c.connectionError(&m.instance) != nil:
		r.OK = status.Bad
		r.Text = fmt.Sprintf("not SDOWN yet: last valid PING reply %s, down-after is %s", e.ago(l.wellAt), status.Lasting(m.downAfter))
	}
	if m.loading() {
		r.Text += "; LOADING is a valid reply, so it causes no failover"
	}
	if m.sdown {
		r.Text = fmt.Sprintf("SDOWN for %s: %s, connection is %s", status.Lasting(c.now.Mono-m.sdownSince), c.downCause(m), l.cmd.state)
	}
	if c.lateTick > l.lastOK {
		r.Sub = append(r.Sub, status.Reason{Code: "own_stall", OK: status.Neutral, Text: "this Sentinel stalled " + e.ago(c.lateTick) + " and restarted its PING timers", Rule: "R-18"})
	}
	if m.role == replication.Replica && m.syncDownTime() == farAway && !m.copies.unfit && !m.seed.isReplaced {
		r.Sub = append(r.Sub, status.Reason{Code: "reports_slave", OK: status.Bad, Rule: "B-311", Text: fmt.Sprintf("it has reported role:slave for %s; after %s that counts as down",
			status.Lasting(c.now.Mono-m.roleSince), status.Lasting(m.downAfter+2*c.params.InfoPeriod))})
	}
	if m.rebooted {
		r.Sub = append(r.Sub, status.Reason{Code: "rebooted", OK: status.Bad, Text: "it restarted " + e.ago(m.rebootedAt) + " and has not replied to PING since", Rule: "B-313"})
	}
	return []status.Reason{r}
}

// agreement tells who counts for ODOWN.
func (e explainer) agreement() []status.Reason {
	c, m := e.c, e.m
	agree := c.agreeing(m)
	r := status.Reason{Code: "agreement", OK: bearing(!m.odown), Rule: "B-323", Data: facts("agree", agree, "voters", m.voters(), "quorum", m.options.Quorum),
		Text: fmt.Sprintf("reported down by %d of %s, quorum is %d", agree, plural.Count(m.voters(), "Sentinel"), m.options.Quorum)}
	if m.odown {
		r.Text += ": ODOWN for " + status.Lasting(c.now.Mono-m.odownSince)
	}
	for _, p := range m.peers {
		says := "reports it up"
		switch {
		case p.saysDown(c):
			says = "reports it down"
		case !m.sdown:
			continue // this Sentinel asks only during SDOWN, so an expired report describes an earlier outage
		case p.opinionDown:
			says = "reported it down, but the report has expired"
		case !p.answered:
			says = "has not replied since SDOWN"
		}
		if p.hasAnswered {
			says += ", last reply: " + e.ago(p.answeredAt)
		}
		r.Sub = append(r.Sub, status.Reason{Code: "opinion", OK: status.Neutral, Text: e.peer(p) + " " + says})
	}
	return []status.Reason{r}
}

// peer names a peer.
func (e explainer) peer(p *peer) string {
	kind := ""
	if !p.link.isGosentinel && p.link.proof != proofNone { // else it has never answered
		kind = ", Redis or Valkey Sentinel"
	}
	return e.c.replicaName(p.addr) + " (" + shortID(p.runID) + kind + ")"
}

// usable tells who could agree on a failover.
func (e explainer) usable() []status.Reason {
	c, m := e.c, e.m
	usable, need := c.usable(m), quorum.Need(m.voters(), m.options.Quorum)
	r := status.Reason{Code: "usable", OK: bearing(usable >= need), Rule: "E-16", Data: facts("usable", usable, "known", m.voters(), "needed", need),
		Text: fmt.Sprintf("%d of %s usable, %d needed", usable, plural.Count(m.voters(), "Sentinel"), need)}
	for _, p := range m.peers {
		why := ""
		switch {
		case p.mute():
			why = "has no vote: another process replies at its address"
		case p.sdown:
			why = "has been down for " + status.Lasting(c.now.Mono-p.sdownSince)
		case !p.connected():
			why = "is not connected"
		}
		if why != "" {
			r.Sub = append(r.Sub, status.Reason{Code: "peer_down", OK: status.Bad, Text: e.peer(p) + " " + why})
		}
	}
	return []status.Reason{r}
}

// ballot tells for whom we voted and what that forbids.
func (e explainer) ballot() []status.Reason {
	c, m := e.c, e.m
	b := &m.ballot
	if c.disk.Failing {
		return nil // a restart may forget the vote
	}
	// Once its configuration is there, and its name forgotten, a vote explains nothing.
	if b.Epoch == 0 || b.Vote == "" && !b.Unfinished(m.configEpoch) {
		return nil
	}
	r := status.Reason{Code: "vote", OK: status.Neutral, Rule: "E-20", Data: facts("epoch", uint64(b.Epoch), "for", string(b.Vote)),
		Text: fmt.Sprintf("this Sentinel last voted in epoch %d, for %s", b.Epoch, c.candidateName(m, b.Vote))}
	if b.Unfinished(m.configEpoch) && b.Vote != c.self() {
		left := b.LockEnd(c.standing(m)) - c.now.Mono
		text := "the vote lock has expired"
		if left > 0 {
			text = "the vote lock expires in " + status.Lasting(left)
		}
		r.Sub = append(r.Sub, status.Reason{Code: "bind", OK: bearing(left <= 0), Text: text, Rule: "E-11"})
	}
	return []status.Reason{r}
}

// replicas tells which replica would be promoted, and why no other.
func (e explainer) replicas() []status.Reason {
	standings, d := e.c.standings(e.m), e.c.decision(e.m)
	r := status.Reason{Code: "replicas", OK: bearing(d.chosen() != nil), Rule: "B-711",
		Text: fmt.Sprintf("no replica can be promoted (%d known)", len(standings))}
	if r.OK == status.Good {
		r.Text = "a replica can be promoted"
	}
	if d.chosen() == &e.m.instance {
		r.Text = "the master itself has the best copy and can be restored"
	}
	if why := e.c.waitText(d); why != "" {
		r.Text, r.Rule = "waiting: "+why, "D-8"
	}
	if d.waitsUntilDeadline() {
		r.Data = facts("left_ms", d.Deadline-e.c.now.Mono)
	}
	if e.m.loading() {
		r.Text += "; replicas cannot connect to the master until it has loaded"
	}
	for i := range standings {
		s := &standings[i]
		text := s.Replica + " " + s.Verdict
		if s.Because != "" {
			text += ": " + s.Because
		}
		data := facts("replica", s.Replica, "verdict", s.Verdict, "because", s.Because,
			"rank", d.preferenceOrder(s.Replica), "priority", s.Priority, "offset", s.Offset, "link_down_ms", s.LinkDownMS, "ping_age_ms", s.PingAgeMS, "foreign", s.Foreign)
		if lag, known := e.c.lagOf(e.m.replicaNamed(s.Replica)); known {
			data["lag_bytes"] = lag
		}
		r.Sub = append(r.Sub, status.Reason{Code: "replica", OK: status.Neutral, Text: text, Data: data})
	}
	return []status.Reason{r}
}

// save tells how the file fares.
func (e explainer) save() []status.Reason {
	switch c := e.c; {
	case c.disk.Blocking && !c.disk.Failing:
		return []status.Reason{{Code: "save", OK: status.Bad, Text: "a configuration file write has stalled", Rule: "R-8"}}
	case c.diskProblem() != "":
		return []status.Reason{{Code: "save", OK: status.Bad, Text: "the configuration file cannot be written: " + c.diskProblem(), Rule: "R-8"}}
	case c.slowDisk:
		return []status.Reason{{Code: "save", OK: status.Neutral, Text: "the last configuration file write was slow, so other Sentinels start an election first", Rule: "E-14"}}
	}
	return nil
}

// shortID is the head of a run id, enough to know it by.
func shortID(id string) string { return id[:min(8, len(id))] }
