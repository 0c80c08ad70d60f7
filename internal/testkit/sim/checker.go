package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
)

// checker watches the Sentinels from outside, as election.md section 10 lists
// it: it sees what they tell, send and answer, and their files.
type checker struct {
	w    *World
	bad  []string
	seen map[string]bool

	// tainted: a Sentinel has forgotten what it could not write, or
	// whose disk lied; what rests on memory across restarts is off from then.
	tainted  bool
	handover bool // failovers by hand are coordinated
	reset    bool // a Sentinel was made to forget its peers
	fresh    bool // instances may have died before any Sentinel heard of them
	// strangers: and Sentinels too, where a quorum is no majority of all.
	strangers bool

	leaders         map[epochOf]string // who acts as leader
	forced          map[epochOf]bool   // by hand, without votes
	disputed        map[string]bool    // two addresses were announced with one epoch
	votes           map[voteOf]string  // for whom, as anybody heard
	votedAt         map[voteOf]time.Duration
	standing        map[voteOf]*standing
	addresses       map[epochOf]Addr // announced with this config epoch
	announced       map[announcement]bool
	mistakes        map[addressOf]bool        // announced so by an original that takes another's epoch for its own
	promoted        map[epochOf]string        // the replica announced
	newest          map[string]uint64         // highest epoch with a leader, by master
	watched         map[*Node]*nodeWatch      // by Sentinel
	elections       int                       // +elected-leader
	promotions      int                       // +promoted-slave
	late            int                       // promotions begun after a later leader (S-8)
	outage          map[string][]Addr         // replicas promoted since one was announced, by master
	twice           int                       // outages in which a second replica was promoted
	answers         map[askOf]time.Duration   // when a voter last answered a candidate that it has its vote
	asks            map[askOf]bool            // vote requests that were answered
	inOrder         time.Duration             // since when all is in order; 0 = it is not
	switched        map[string]handSwitch     // the last switch by hand, by master
	begun           map[string]bool           // masters failed over since then by an attempt begun before
	orders40        map[string][]supersession // promotions by those who were elected, by master (I-40)
	forced40        map[string][]uint64       // epochs of those that were forced without votes (I-41)
	hidden40        map[*Proxy][]uint64       // epochs of those that a proxy could not learn of (I-41)
	alone40         map[string][]uint64       // epochs of those that one Redis Sentinel made alone, by master
	minorityLed     map[epochOf]bool          // elections won without a majority of all Sentinels
	voteLost        map[epochOf]bool          // elections of which a voter forgot its vote in a crash
	otherExemptions []string                  // those of the other checks, except I-60
	exemptions      Exemption                 // those that the lease checks have used
	executed        map[uint64]ack            // writes through proxies
	shards          *shardWatch               // nil where there is no cluster
	sync            *syncWatch                // nil unless the run is in synchronous mode
	copies          *copyWatch                // nil unless the servers have a Persistence
	forged          map[Addr]bool             // where hellos that are not true have put other names than who listens there

	manuallyChosenAt map[*Instance]time.Duration // when a manual failover last selected each server
}

// askOf is a vote request as its voter saw it.
type askOf struct {
	voter, candidate, master string
	epoch                    uint64
}

type epochOf struct {
	master string
	epoch  uint64
}

// promotion is whom a Sentinel promotes, in which epoch.
type promotion struct {
	to    Addr
	epoch uint64
}

type voteOf struct {
	voter  string
	master string
	epoch  uint64
}

// nodeWatch is what was seen of one Sentinel.
type nodeWatch struct {
	woke    time.Duration // when its machine last woke up, or it found that it had hung
	hidden  time.Duration // when it last crashed with unpublished events
	trying  string        // master of the last +try-failover
	meant   string        // the same as its core begins it, till it has voted for itself
	current uint64        // highest announced
	masters map[string]*masterWatch
	disk    conf.State
	infos   map[Addr]heard
	oks     map[Addr]time.Duration   // last good reply to PING
	ours    map[Addr]time.Duration   // when a peer first said that it is of our kind (E-5)
	outages map[string]outage        // by master
	hung    map[sentinel.LinkID]bool // connections that it wants closed
	byHand  string                   // master of a failover by hand that is about to begin
	backTo  string                   // … and the replica that it is for, if a role goes back
	awake   time.Duration            // when its last TILT ended
	tried   map[Addr]time.Duration   // when it was last told to be the master
	mute    time.Duration            // until when it casts no vote, after starting with an unwritable file; 0 if it may vote
}

// masterWatch is what was seen of one master at one Sentinel.
type masterWatch struct {
	epoch       uint64                 // failover epoch of the attempt that runs or ran last
	manual      bool                   // the attempt that runs or ran last
	forced      bool                   // its log has told that it goes on without the votes
	asked       time.Duration          // when a manual failover was asked for, whose beginning is not told yet; 0 = none
	manualAt    time.Duration          // when the last manual failover was asked for
	confirms    bool                   // its attempt began while the master was up, for those who want leases (P-28)
	silent      Addr                   // its core sees it SDOWN there; zero = it does not
	byHand      bool                   // the attempt that its core runs or ran last
	backTo      string                 // … and the replica that it is for, if a role goes back
	acted       bool                   // … which has sent SLAVEOF NO ONE
	meantAt     time.Duration          // when its core began it, which may be told later
	electedAt   time.Duration          // when its core last was elected; the same
	met         int                    // peers that it has met since, who had no vote
	forces      bool                   // … which goes on without the votes
	stands      uint64                 // the epoch that its core stood in last
	promoteIn   uint64                 // … when it ordered a promotion last, which may be sent later …
	ownWill     bool                   // … without the votes
	leaseAsked  bool                   // a proxy has asked this process for a lease
	forceAsked  bool                   // this process has received SENTINEL FAILOVER with FORCE
	forDisk     bool                   // its last requested failover was for a stalled disk
	targetAsked Addr                   // the replica last named by SENTINEL FAILOVER TO
	wins        []uint64               // epochs of elections that its core has won and not told yet
	spared      int                    // attempts that its core gave up because the master had recovered
	fresh       time.Duration          // since when it has had to find its peers; 0 = its file names some
	tryAt       time.Duration          // since when there is cause for the attempt that runs or ran last
	shown       uint64                 // highest config epoch of an address shown to clients
	promoting   promotion              // the last SLAVEOF NO ONE …
	promoteAt   time.Duration          // … and when the first like it was sent
	config      uint64                 // highest announced
	told        Addr                   // last announced
	down        Addr                   // which address it sees SDOWN; zero = none
	downAt      time.Duration          // since when
	downLast    map[Addr]time.Duration // when it last saw each so
}

func (k *checker) init(w *World) {
	*k = checker{
		w:           w,
		seen:        map[string]bool{},
		leaders:     map[epochOf]string{},
		forced:      map[epochOf]bool{},
		disputed:    map[string]bool{},
		votes:       map[voteOf]string{},
		votedAt:     map[voteOf]time.Duration{},
		standing:    map[voteOf]*standing{},
		addresses:   map[epochOf]Addr{},
		announced:   map[announcement]bool{},
		mistakes:    map[addressOf]bool{},
		promoted:    map[epochOf]string{},
		newest:      map[string]uint64{},
		watched:     map[*Node]*nodeWatch{},
		outage:      map[string][]Addr{},
		answers:     map[askOf]time.Duration{},
		asks:        map[askOf]bool{},
		begun:       map[string]bool{},
		forged:      map[Addr]bool{},
		switched:    map[string]handSwitch{},
		minorityLed: map[epochOf]bool{}, voteLost: map[epochOf]bool{},
		orders40: map[string][]supersession{},
		forced40: map[string][]uint64{},
		hidden40: map[*Proxy][]uint64{},
		alone40:  map[string][]uint64{},
		executed: map[uint64]ack{},

		manuallyChosenAt: map[*Instance]time.Duration{},
	}
}

// Violations are the rules that the world has seen broken, each once, with
// time and place.
func (w *World) Violations() []string { return w.check.bad }

// Elections counts leaders that were elected, Promotions those that announced
// a new master.
func (w *World) Elections() int  { return w.check.elections }
func (w *World) Promotions() int { return w.check.promotions }

// LatePromotions counts promotions that began when a later epoch had a leader:
// what S-8 forbids as far as clocks allow.
func (w *World) LatePromotions() int { return w.check.late }

// SecondPromotions counts outages in which more than one replica was promoted,
// announced or not: what I-9 counts.
func (w *World) SecondPromotions() int { return w.check.twice }

func (k *checker) fail(who, rule, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if k.seen[rule+text] {
		return
	}
	k.seen[rule+text] = true
	k.bad = append(k.bad, fmt.Sprintf("%s %s %s: %s", stampText(k.w.now), who, rule, text))
}

func (k *checker) of(n *Node, master string) *masterWatch {
	nw := k.node(n)
	m := nw.masters[master]
	if m == nil {
		m = &masterWatch{downLast: map[Addr]time.Duration{}}
		nw.masters[master] = m
	}
	return m
}

func (k *checker) node(n *Node) *nodeWatch {
	nw := k.watched[n]
	if nw == nil {
		nw = &nodeWatch{hidden: -time.Hour, masters: map[string]*masterWatch{}, infos: map[Addr]heard{}, oks: map[Addr]time.Duration{}, ours: map[Addr]time.Duration{}, outages: map[string]outage{}, hung: map[sentinel.LinkID]bool{}, tried: map[Addr]time.Duration{}}
		k.watched[n] = nw
	}
	return nw
}

// died: what it had to tell yet is lost.
func (k *checker) died(n *Node) {
	for name := range k.orders40 { // any order: each for itself
		k.givesUp(n, name)
	}
	if n.out.Len() > 0 {
		k.node(n).hidden = k.w.now
	}
}

// started: a process that begins knows nothing of its former opinions.
func (k *checker) started(n *Node) {
	nw := k.node(n)
	for _, m := range nw.masters { // any order: each for itself
		m.leaseAsked, m.forceAsked = false, false
		m.end(k.w.now)
		m.asked, m.manual, m.forced = 0, false, false
	}
	nw.trying, nw.disk, nw.mute = "", n.Disk.saved, 0
	for _, d := range mastersIn(n.Disk.saved) {
		m := k.of(n, d.Name)
		m.fresh, m.silent, m.spared, m.wins = 0, Addr{}, 0, nil
		if len(d.Sentinels) == 0 {
			m.fresh = k.w.now + 1
		}
	}
	clear(nw.infos)
	clear(nw.oks)
	clear(nw.ours)
	clear(nw.outages)
	clear(nw.hung)
	for _, d := range mastersIn(n.Disk.saved) {
		delete(k.standing, voteOf{n.ID(), d.Name, 0})
	}
}

func (m *masterWatch) end(now time.Duration) {
	if m.down != (Addr{}) {
		m.downLast[m.down], m.down = now, Addr{}
	}
}

// event looks at what a Sentinel tells.
func (k *checker) event(n *Node, e event.Event) {
	name := e.Master
	if strings.HasPrefix(e.Name, "-failover-abort-") {
		k.givesUp(n, name)
	}
	switch e.Name {
	case "":
		k.line(n, e)
	case "+sdown":
		if e.Kind == "master" {
			m := k.of(n, name)
			m.end(k.w.now) // the opinion of a former master may be shown later than that of this one, behind a slow write
			m.down, m.downAt = addrOf(e), k.w.now
		}
	case "-monitor":
		delete(k.node(n).masters, name)
	case "-sdown", "+reset-master":
		if e.Kind == "master" {
			k.of(n, name).end(k.w.now)
		}
	case "+switch-master":
		k.of(n, name).end(k.w.now)
	case "+try-failover":
		k.node(n).trying = name
		k.tries(n, name)
	case "+vote-for-leader":
		k.ownVote(n, e.RunID, e.Epoch)
	case "+elected-leader":
		k.elected(n, name, addrOf(e))
	case "+promoted-slave":
		k.promotedSlave(n, addrOf(e), name)
		if k.shards != nil {
			k.shards.promotes(n, addrOf(e), name)
		}
	}
}

// addrOf is the address of the instance that an event is about.
func addrOf(e event.Event) Addr { return parseAddr(e.Instance) }

// parseAddr reads host:port.
func parseAddr(text string) Addr {
	at := strings.LastIndexByte(text, ':')
	port, _ := strconv.Atoi(text[at+1:])
	return Addr{strings.Trim(text[:at], "[]"), port}
}

// line tracks the log lines that report a manual or aborted failover. The checkers treat the restoration of a
// shard's role as a manual failover.
//
// Rule: CL-54.
func (k *checker) line(n *Node, e event.Event) {
	switch e.Code {
	case event.LogManualFailover, event.LogDiskSwitchover, event.LogFailback, event.LogRoleRestore:
		k.of(n, e.Master).asked = k.w.now
	case event.LogFailoverForced: // possibly in a later epoch than that of its +try-failover (E-62)
		m := k.of(n, e.Master)
		m.epoch, m.forced = e.Epoch, true
	case event.LogMasterRecovered, event.LogShardFailoverAborted:
		if k.shards != nil {
			k.shards.gaveUp = k.w.now
		}
	}
}

// ownVote: the vote for oneself names the epoch of the attempt.
func (k *checker) ownVote(n *Node, candidate string, epoch uint64) {
	name := k.node(n).trying
	if candidate != n.ID() || name == "" {
		return
	}
	k.of(n, name).epoch = epoch
	k.vote(n, name, epoch, candidate)
	k.node(n).trying = ""
}

// vote is one vote that was heard of (I-2).
func (k *checker) vote(n *Node, master string, epoch uint64, candidate string) {
	key := voteOf{n.ID(), master, epoch}
	if old, ok := k.votes[key]; ok && old != candidate && !k.tainted {
		k.fail(n.name, "I-2", "voted for %s and for %s for %s in epoch %d", old, candidate, master, epoch)
	}
	if k.votes[key] != candidate {
		k.votedAt[key] = k.w.now
	}
	k.votes[key] = candidate
}

// voters is how many voters the file of n knows for a master, and the quorum.
func (k *checker) voters(n *Node, name string) (voters, quorum int) {
	if m := masterIn(n.Disk.saved, name); m != nil {
		return len(m.Sentinels) + 1, m.Quorum
	}
	return 1, 1
}

func masterIn(s conf.State, name string) *conf.Master {
	for _, m := range s.Masters {
		if m.Name == name {
			return m
		}
	}
	for _, c := range s.Clusters {
		for _, m := range c.Shards {
			if m.Name == name {
				return m
			}
		}
	}
	return nil
}

// mastersIn are all masters that a file tells of, those of shards included.
func mastersIn(s conf.State) []*conf.Master {
	if len(s.Clusters) == 0 {
		return s.Masters
	}
	all := slices.Clone(s.Masters)
	for _, c := range s.Clusters {
		all = append(all, c.Shards...)
	}
	return all
}

// settled checks that a Sentinel that acts has its own vote on disk (I-3).
func (k *checker) settled(n *Node, name, what string, epoch uint64) {
	d := masterIn(n.Disk.saved, name)
	if n.Disk.excused() || n.opt.Original || d == nil {
		return
	}
	if d.LeaderEpoch < epoch {
		k.fail(n.name, "I-3", "%s for %s in epoch %d, its file says %d", what, name, epoch, d.LeaderEpoch)
	}
}

// promotedSlave: I-7, I-9.
func (k *checker) promotedSlave(n *Node, at Addr, name string) {
	k.promotions++
	m := k.of(n, name)
	key := epochOf{name, m.epoch}
	if i := k.w.Instance(at); i != nil && !i.IsMaster() && i.lastMaster < m.promoteAt {
		k.fail(n.name, "I-7", "announces %s for %s, which is not a master", at, name)
	}
	if old := k.promoted[key]; old != "" && old != at.String() && !k.forced[key] && !k.tainted && !k.loose() {
		k.fail(n.name, "I-9", "promotes %s for %s in epoch %d, where %s was", at, name, m.epoch, old)
	}
	k.promoted[key] = at.String()
	k.begun[name] = k.begun[name] || k.inOrder > 0 && m.tryAt <= k.inOrder
	delete(k.outage, name)
	if n.opt.Original {
		m.config = min(m.config, m.epoch) // B-530 sets it, whatever it was; E-60 is ours
	}
}

// sent looks at what a Sentinel sends.
func (k *checker) sent(n *Node, to Addr, cmds [][]string) {
	k.orders(n, to, cmds)
	for _, c := range cmds {
		if len(c) == 6 && c[5] == n.ID() {
			k.asksForVotes(n, c)
		}
		if len(c) == 6 && c[0] == "FAILOVER" { // its master makes it one (G-17)
			port, _ := strconv.Atoi(c[3])
			m := k.of(n, n.masterOf(to))
			m.promoting, m.promoteAt = promotion{Addr{c[2], port}, m.epoch}, k.w.now
		}
		if len(c) != 3 {
			continue
		}
		switch {
		case c[1] == helloChannel:
			k.hello(n, c[2])
		case c[1] == "NO" && c[2] == "ONE" && !forcesFullSync(cmds):
			name := n.masterOf(to)
			if name == "" {
				continue
			}
			m := k.of(n, name)
			k.supersedes(n, name, to)
			k.settled(n, name, "promotes", m.promoteIn)
			k.promotes(n, name, to)
			k.needless(n, name, to)
			k.realFresh(n, name, m)
			if first := (promotion{to, m.epoch}); m.promoting != first { // a refused one is repeated, and either may have made it a master
				m.promoting, m.promoteAt = first, k.w.now
			}
			if k.newest[name] > m.epoch && !n.opt.Original {
				k.late++
			}
		}
	}
}

// hello looks at a hello: I-4, I-5, I-10.
func (k *checker) hello(n *Node, text string) {
	f := strings.Split(text, ",")
	if len(f) == 10 { // signed (G-91)
		f = f[:8]
	}
	if len(f) != 8 {
		k.fail(n.name, "B-401", "hello %q", text)
		return
	}
	current, _ := strconv.ParseUint(f[3], 10, 64)
	config, _ := strconv.ParseUint(f[7], 10, 64)
	port, _ := strconv.Atoi(f[6])
	nw, m, name := k.node(n), k.of(n, f[4]), f[4]
	if current < nw.current && !k.tainted && !n.opt.Original {
		k.fail(n.name, "I-4", "announces current epoch %d after %d", current, nw.current)
	}
	nw.current = max(nw.current, current)
	d := masterIn(n.Disk.saved, name)
	if config < m.config && !k.tainted {
		k.fail(n.name, "I-4", "announces config epoch %d of %s after %d", config, name, m.config)
	}
	m.config = max(m.config, config)
	if config > current && !k.tainted && !n.opt.Original {
		k.fail(n.name, "I-4", "announces config epoch %d of %s in epoch %d", config, name, current)
	}
	if !n.Disk.excused() && !n.opt.Original && d != nil && (d.ConfigEpoch < config || n.Disk.saved.CurrentEpoch < current) {
		k.fail(n.name, "I-10", "announces %s epochs %d/%d before they are written", name, current, config)
	}
	at, key := Addr{f[5], port}, epochOf{name, config}
	k.announced[announcement{addressOf{key, at}, n}] = true
	old, known := k.addresses[key]
	if known && old != at && config > 0 {
		k.disputed[name] = true
	}
	_, tried := nw.tried[at]
	kept := m.told == at || tried && m.epoch < config // it has promoted no replica in that epoch
	m.told = at
	if known && old != at && k.mistaken(n, key, at, kept) {
		return
	}
	if known && old != at && config > 0 && !k.forced[key] && !k.tainted && !k.loose() && !k.sameHost(old, at) {
		k.fail(n.name, "I-5", "announces %s for %s in epoch %d, which had %s", at, name, config, old)
	}
	k.addresses[key] = at
}

// sameHost reports whether two spellings mean one address.
func (k *checker) sameHost(a, b Addr) bool {
	return a.Port == b.Port && k.w.meant(a.IP) == k.w.meant(b.IP)
}

// requested: RESET makes a Sentinel forget its peers, so that majorities are of
// different sets, and an announced failover with its new address.
//
// Rule: W-35, B-104.
func (k *checker) requested(args []string) {
	k.reset = k.reset || len(args) > 1 && strings.EqualFold(args[1], "reset")
}

// answered looks at an answer to what the core was asked at since: a vote that
// is shown is known (I-2) and on disk (I-10).
func (k *checker) answered(n *Node, args []string, since time.Duration, v resp.Value) {
	if len(args) >= 3 && strings.EqualFold(args[1], "failover") && v.Kind == resp.Simple {
		k.of(n, args[2]).manualAt = since
	}
	if len(args) != 6 || !strings.EqualFold(args[1], "is-master-down-by-addr") || v.Kind != resp.Array || len(v.Elems) != 3 {
		return
	}
	leader, epoch := v.Elems[1].Str, uint64(v.Elems[2].Int)
	port, _ := strconv.Atoi(args[3])
	name := n.masterOf(Addr{k.w.meant(args[2]), port})
	k.asks[askOf{n.name, args[5], name, asked(args)}] = true
	k.refused(n, name, args, since, leader, epoch)
	if leader == "*" || name == "" {
		return
	}
	if k.w.now < k.node(n).mute && !n.opt.Original {
		k.fail(n.name, "E-45", "shows a vote for %s in epoch %d, though its file could not be written", name, epoch)
	}
	k.vote(n, name, epoch, leader)
	if leader == args[5] {
		k.answers[askOf{n.name, leader, name, epoch}] = k.w.now
	}
	d := masterIn(n.Disk.saved, name)
	if !n.Disk.excused() && !n.opt.Original && d != nil && d.LeaderEpoch < epoch {
		k.fail(n.name, "I-10", "shows a vote for %s in epoch %d before it is written", name, epoch)
	}
}

func (k *checker) byID(id string) *Node {
	for _, n := range k.w.nodes {
		if n.ID() == id {
			return n
		}
	}
	return nil
}

func (k *checker) nameOf(id string) string {
	if n := k.byID(id); n != nil {
		return n.name
	}
	return id
}
