package sentinel

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

const (
	findEvery   = 10 * time.Second // how often a master is looked at (G-7)
	staleAfter  = 10 * time.Minute // who is silent for that long may be gone for good (G-9)
	overAfter   = time.Minute      // how long a finding must not have been seen to be over (G-7)
	reasonsTold = 8                // replicas whose reasons stand in one text
)

// subject names i in a finding. A nil i is this Sentinel.
func (c *Core) subject(i *instance) diagnose.Subject {
	if i == nil {
		return diagnose.Subject{}
	}
	roles := [...]diagnose.Role{kindMaster: diagnose.RoleMaster, kindReplica: diagnose.RoleReplica, kindPeer: diagnose.RolePeer}
	return diagnose.Subject{Role: roles[i.kind], Master: i.of.name, Name: i.name, Host: i.addr.Shown(c.announceHostnames), Port: i.addr.Port}
}

// findings are what the log was told of a master: each once, and when it has been
// over for a while, so that one that comes and goes is one.
//
// Rule: G-7.
type findings struct {
	next time.Duration // when the master is looked at again
	list []toldFinding // the oldest first
	// syncStuckAt is when a group that is blocked or activating becomes a finding; 0 = it is neither.
	syncStuckAt time.Duration
}

type toldFinding struct {
	code  diagnose.Code
	about string        // the name of the instance
	text  string        // as it was logged
	since time.Duration // when it was first seen …
	last  time.Duration // … and last
}

// stepFindings tells the log what has begun to hold of m, and what is over.
//
// Rule: G-7.
func (c *Core) stepFindings(m *master) {
	c.noteSyncImpairment(m)
	if c.now.Mono < m.findings.next {
		return
	}
	m.findings.next = c.now.Mono + findEvery
	c.retryDeliveries(m)
	for _, p := range m.peers {
		c.shareHostStatus(p)
	}
	for _, f := range c.findings(m) {
		old := m.findings.find(f)
		if old == nil {
			m.findings.list = append(m.findings.list, toldFinding{f.Code, f.Subject.Name, f.Text(), c.now.Mono, c.now.Mono})
			c.logFinding(f.Code, logLevel(f.Code), f.Subject.Name+": "+f.Text())
			continue
		}
		old.last = c.now.Mono
	}
	rest := m.findings.list[:0]
	for _, f := range m.findings.list {
		if c.now.Mono-f.last >= overAfter {
			c.logFinding(f.code, event.LevelNotice, f.about+" resolved")
			continue
		}
		rest = append(rest, f)
	}
	clear(m.findings.list[len(rest):])
	m.findings.list = rest
}

func (l *findings) find(f diagnose.Finding) *toldFinding {
	perSetting := f.Code == diagnose.CodeUnmatchedCandidate || f.Code == diagnose.CodeUnmatchedZone // a master can have several
	for k := range l.list {
		if x := &l.list[k]; x.code == f.Code && x.about == f.Subject.Name && (!perSetting || x.text == f.Text()) {
			return x
		}
	}
	return nil
}

// findings are those that hold of m now.
//
// Rule: G-9.
func (c *Core) findings(m *master) (found diagnose.List) {
	add := c.appendTo(&found)
	c.findGroup(m, add)
	c.findLostRedundancy(m, add)
	c.findUnexpectedCounts(m, add)
	c.findIneffectiveUnreachableAfter(m, add)
	for _, p := range m.peers {
		if silent := c.now.Mono - p.heardAt; p.sdown && silent >= staleAfter && p.counts() {
			add(diagnose.CodeStalePeer, &p.instance, "unresponsive for %s but still counts toward the majority (%s, %d needed)", plural.Count(int(silent/time.Minute), "minute"), plural.Count(m.voters(), "voter"), quorum.Need(m.voters(), m.options.Quorum)).
				Advise("%s", c.stepForDown(&p.instance))
		}
	}
	for _, p := range m.peers {
		if c.general.HelloAuth == conf.AuthWatch && !p.sdown && p.counts() && c.now.Mono-p.signedAt > 3*c.params.PublishPeriod {
			add(diagnose.CodeUnsigned, &p.instance, "unsigned hello from %s %s", shortID(p.runID), c.replicaName(p.addr))
		}
	}
	for _, r := range m.replicas {
		if r.sdown && c.now.Mono-r.sdownSince >= staleAfter {
			add(diagnose.CodeStaleReplica, &r.instance, "down for %s", plural.Count(int((c.now.Mono-r.sdownSince)/time.Minute), "minute")).Advise("%s", c.stepForDown(&r.instance))
		}
		if c.leavesAlone(r) && c.now.Mono < r.identity.claimedUntil {
			add(diagnose.CodeClaimed, &r.instance, "monitored as a master by %s, so this Sentinel does not reconfigure it", plural.Count(len(r.identity.claims), "other Sentinel"))
		}
	}
	c.findUnacknowledged(m, add)
	c.findUnassigned(m, add)
	c.findConditions(m, add)
	c.findOutdatedServers(m, add)
	c.findMisplacedMaster(m, add)
	c.findUnmatched(m, add)
	c.findUnmappedServers(m, add)
	c.findSync(m, add)
	c.findServerProblems(m, add)
	c.findStalledDisks(m, add)
	c.findLostWrites(m, add)
	c.findHostProblems(m, add)
	c.findRefusedProxies(m, add)
	c.findPausedWrites(m, add)
	if why := c.heldBy(m); why != nil && m.odown {
		add(diagnose.CodeHeld, &m.instance, "failover blocked: %s", why)
	}
	if lasts := c.now.Mono - m.handingSince; m.handing > replication.NoFailover && lasts >= time.Second {
		add(diagnose.CodeStuckFailover, &m.instance, "a FAILOVER command has been in progress on the master for %d s, and writes are paused", lasts/time.Second)
	}
	for _, x := range m.turnedAway {
		switch {
		case c.now.Mono-x.at >= 3*c.params.PublishPeriod:
		case x.code != diagnose.CodeClock:
			add(x.code, &m.instance, "%s", x.text)
		case m.leadsFamily(): // all shards have the same peers
			add(x.code, &m.instance, "%s", x.text).Advise("Check that the clocks of both hosts are synchronized")
		}
	}
	loss := c.lossFinding(m)
	if loss != "" {
		add(diagnose.CodeLostMaster, &m.instance, "%s", loss)
	}
	m.eachTLSFailure(func(i *instance, cause string) {
		add(diagnose.CodeTLSMismatch, i, "cannot connect: %s", cause).About(c.replicaName(i.addr))
	})
	if m.loading() { // its replicas cannot connect, which is not their fault
		add(diagnose.CodeLoading, &m.instance, "%s", refusal.Text(m.impairment()))
	} else if !m.sdown && m.infoAt != never {
		c.findData(m, add)
	}
	switch {
	case m.shard != nil:
		c.findShard(m, add)
	case m.isNode():
		add(diagnose.CodeClusterNode, &m.instance, "this is a Redis Cluster node: Sentinel tracks its role but does not fail it over").
			Advise("To monitor the whole cluster, use #gosentinel cluster <name> %s %d %d", syntax.RedisWord(m.addr.Shown(c.announceHostnames)), m.addr.Port, m.options.Quorum)
	}
	return found
}

// addFinding takes the cause of a finding. Its result is valid until the next call.
type addFinding func(code diagnose.Code, i *instance, format string, args ...any) *diagnose.Finding

func (c *Core) appendTo(found *diagnose.List) addFinding {
	return func(code diagnose.Code, i *instance, format string, args ...any) *diagnose.Finding {
		return found.Add(code, c.subject(i), format, args...)
	}
}

// findGroup reports a master that was never reached, and whether the Sentinels can agree on a failover.
// The number of Sentinels is not judged if the former has prevented their discovery.
func (c *Core) findGroup(m *master, add addFinding) {
	e := c.connectionError(&m.instance)
	neverReached := e != nil && e.NeverReplied
	reportedElsewhere := neverReached && (e.Fault == status.FaultLocal || e.Fault == status.FaultTLS)
	if neverReached && !reportedElsewhere {
		add(diagnose.CodeNeverReached, &m.instance, "%s", e.Summary()).About(e.Address).Advise("It has not replied since monitoring began: %s", e.Advice)
	}
	undiscovered := neverReached && len(m.peers) == 0
	if !c.discovering(m) && !undiscovered {
		c.findVoters(m, add)
	}
}

// findUnmatched reports candidate and zone settings that match no known server.
func (c *Core) findUnmatched(m *master, add addFinding) {
	for _, text := range c.unmatchedCandidates(m) {
		add(diagnose.CodeUnmatchedCandidate, &m.instance, "%s", text)
	}
	for _, text := range c.unmatchedZones(m) {
		add(diagnose.CodeUnmatchedZone, &m.instance, "%s", text)
	}
}

// findVoters looks at who could agree on a failover.
func (c *Core) findVoters(m *master, add addFinding) {
	voters, usable := m.voters(), c.usable(m)
	need := quorum.Need(voters, m.options.Quorum)
	switch {
	case m.options.Quorum > voters:
		add(diagnose.CodeQuorumTooLarge, &m.instance, "quorum is %d with only %s, so ODOWN cannot be reached", m.options.Quorum, plural.Count(voters, "known Sentinel")).
			Advise("Lower the quorum or add Sentinels")
	case usable < need:
		add(diagnose.CodeNoMajority, &m.instance, "%d of %s usable, %d needed: no failover is possible", usable, plural.Count(voters, "Sentinel"), need)
	}
	switch {
	case voters == 1:
		add(diagnose.CodeOneSentinel, &m.instance, "only 1 Sentinel monitors this master: no failover is possible while it is down")
	case voters == 2:
		add(diagnose.CodeTwoSentinels, &m.instance, "only 2 Sentinels monitor this master: if one fails, the other cannot fail over").Advise("Run 3")
	case voters%2 == 0:
		add(diagnose.CodeEvenSentinels, &m.instance, "%d Sentinels tolerate no more failures than %d", voters, voters-1).Advise("Use an odd number")
	}
	if m.options.Quorum == 1 && voters > 2 {
		add(diagnose.CodeQuorumOne, &m.instance, "quorum is 1: a single Sentinel that loses contact with the master can start an election")
	}
	if originals := m.originals(); originals > 0 {
		if guards := m.options.Guards(); len(guards) > 0 {
			add(diagnose.CodeOriginals, &m.instance, "Redis or Valkey Sentinel runs on %d of %d Sentinels and ignores %s", originals, voters, strings.Join(guards, ", "))
		}
	}
}

// originals is how many of m's peers are none of ours, as far as is known (E-5).
func (m *master) originals() (n int) {
	for _, p := range m.peers {
		if p.counts() && !p.link.isGosentinel {
			n++
		}
	}
	return n
}

// findData looks at what a failover would lose, and whether there could be one. m
// is up.
func (c *Core) findData(m *master, add addFinding) {
	if r := c.successor(m); r != nil {
		add(diagnose.CodeHandover, &m.instance, "the master reports that it replicates from %s, which reports the master role", r.name)
	}
	if m.rejectsWrites() {
		add(diagnose.CodeFewGoodReplicas, &m.instance, "the master has no good replica for min-replicas-to-write and rejects writes")
	}
	if m.hasRejectedWrites() {
		add(diagnose.CodeFewGoodReplicas, &m.instance, "%s", tooFewGoodReplicas)
	}
	if len(m.replicas) == 0 || m.role != replication.Master || m.isNode() {
		return
	}
	if !m.info.MinReplicas && !m.wantsSync() {
		add(diagnose.CodeNoMinReplicas, &m.instance, "min-replicas-to-write is off: an isolated master accepts writes for the whole network partition, and a failover loses them")
	}
	for _, r := range m.replicas {
		if r.holdsOtherDataSet() {
			add(diagnose.CodeForeignData, &r.instance, "the replica holds a different data set from the master")
		}
	}
	if !c.someEligible(m) {
		add(diagnose.CodeNoCandidate, &m.instance, "no replica can be promoted: %s", c.rejections(m))
	}
}

// someEligible reports whether a replica could be promoted, as things stand.
func (c *Core) someEligible(m *master) bool {
	return c.decision(m).chosen() != nil
}

// rejections says why no replica can be promoted, of some of them.
func (c *Core) rejections(m *master) string {
	var reasons []string
	for k, report := range c.decision(m).replicas() {
		if report.Rejection != "" && len(reasons) < reasonsTold {
			reasons = append(reasons, m.replicas[k].name+": "+report.Rejection)
		}
	}
	if len(m.replicas) == 0 {
		return "no replicas are known"
	}
	return strings.Join(reasons, "; ")
}

// showFindings lists what holds now, of one master or of all.
//
// Rule: G-8, CL-6.
func (c *Core) showFindings(in Request) {
	masters := c.masters
	if len(in.Args) > 3 {
		c.refuse(in.ID, command.ArityText(in.Command))
		return
	}
	if len(in.Args) > 2 {
		known := false
		if masters, known = c.mastersOrRefuse(in); !known {
			return
		}
	}
	l := c.printer()
	for _, f := range c.processFindings() {
		if f.Subject.Role == diagnose.RoleSelf || len(in.Args) < 3 || string(in.Args[2]) == f.Subject.Master {
			l.finding(f, 0)
		}
	}
	for _, m := range masters {
		for _, f := range c.findings(m) {
			since := time.Duration(0)
			if old := m.findings.find(f); old != nil {
				since = c.now.Mono - old.since
			}
			l.finding(f, since)
		}
	}
	c.reply(in.ID, resp.List(l.Maps()...))
}

// finding is a row of SENTINEL FINDINGS.
func (t printer) finding(f diagnose.Finding, since time.Duration) {
	public := t.c.publicFinding(f)
	instance := ""
	switch {
	case f.ProxyPort != 0:
		instance = "proxy " + public.Address + " " + f.ProxyHost + " " + itoa(f.ProxyPort)
	case public.Address != "":
		instance = t.c.describeSubject(f.Subject)
	}
	t.StartRow()
	t.Str("code", public.Code)
	t.Str("level", public.Level)
	t.Str("master", public.Master)
	t.Str("instance", instance)
	t.Int("since-ms", ms(since))
	t.Str("text", public.Text)
	t.Str("server", public.Server)
	t.Str("step", public.Step)
	t.EndRow()
}

// describeSubject formats a replica or a peer as instance.describe does.
func (c *Core) describeSubject(s diagnose.Subject) string {
	k, m := kindReplica, c.byName[s.Master]
	if s.Role == diagnose.RolePeer {
		k = kindPeer
	}
	return fmt.Sprintf("%s %s %s %d @ %s %s %d", k, s.Name, s.Host, s.Port, m.name, m.addr.Shown(c.announceHostnames), m.addr.Port)
}

func logLevel(code diagnose.Code) event.Level {
	if code.IsWarning() {
		return event.LevelWarning
	}
	return event.LevelNotice
}

// turnedAway is the latest hello of its kind that was dropped or showed a wrong clock.
type turnedAway struct {
	code diagnose.Code
	text string
	at   time.Duration
}

// turnAway remembers, for the findings of its master, such a hello.
func (c *Core) turnAway(name string, code diagnose.Code, format string, args ...any) {
	m := c.byName[name]
	if m == nil {
		return
	}
	x := turnedAway{code, fmt.Sprintf(format, args...), c.now.Mono}
	for k := range m.turnedAway {
		if m.turnedAway[k].code == code {
			m.turnedAway[k] = x
			return
		}
	}
	m.turnedAway = append(m.turnedAway, x)
}
