package cluster

import (
	"fmt"
	"math"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/wire/syntax"
)

// Level is how much Sentinels do for a shard that has lost its master.
//
// Rule: CL-31.
type Level uint8

// What each level adds to the one before.
const (
	Watch  Level = iota // nothing: they follow what the cluster does
	Rescue              // what the cluster cannot do
	Crash               // they hurry it when the process of a master is gone
	Fast                // … and when a master is only silent
)

// LevelNamed is the level of that name; an unknown one is Watch.
func LevelNamed(name string) Level {
	for l, n := range levelNames {
		if n == name {
			return Level(l)
		}
	}
	return Watch
}

var levelNames = [...]string{"watch", "rescue", "crash", "fast"}

// String is the name of the setting.
func (l Level) String() string { return levelNames[l] }

// Sight is how a Sentinel sees a node.
type Sight uint8

// A dead node has no process: it refuses connections. A silent one may be running.
const (
	Up Sight = iota
	Silent
	Dead
)

// Assumed is the cluster-node-timeout to use if no node has reported one.
//
// Rule: CL-32.
const Assumed = 15 * time.Second

// regroup is how long to wait, after a partition has healed, for the masters that were behind it. Each
// is redialled within a second, and TCP may need another.
const regroup = 2 * time.Second

// Outlook is all that a decision rests on.
//
// Rule: CL-31, CL-33.
type Outlook struct {
	Level       Level
	Always      bool          // take over though others may be serving
	Now         time.Duration // the clock of all times here
	NodeTimeout time.Duration // the largest that nodes have told; 0 = unknown
	Partial     bool          // a silent node may serve though slots are without an owner
	ReturnedAt  time.Duration // when a master last came back while others were down
	Unpolled    string        // a reachable node that has not reported on slot migrations since a master went down; "" = none
	Shards      []Lookout     // by name
}

// Lookout is one shard in it.
type Lookout struct {
	Name        string
	Master      Sight
	Doubtful    bool          // it is up, but owes an answer, or its connection is gone
	SilentAt    time.Duration // since when it has not answered us, if it is down
	HeardAt     time.Duration // when its master last replied to this Sentinel, or to a peer that now sees it down
	OrderedAt   time.Duration // when a replica of it was told to take over that has been silent since; 0 = none
	Lost        bool          // enough Sentinels agree that its master is down
	Stranded    bool          // it was lost while no majority of masters was up
	Promising   bool          // it is lost, a replica of it could be promoted, and no try has just failed
	Linked      bool          // a replica in reach still receives from its master
	NoneCurrent bool          // no replica is known to have followed the master until it failed
	NoReplica   bool          // no node that responds is its replica
	Reached     bool          // other nodes do not call its master fail? or fail
	Silent      bool          // one of its nodes is silent, or may be
	Answered    bool          // a node in reach has said how the cluster is since the master is down
	Taken       string        // a node in reach that has taken over, under an epoch that does not prove it yet; "" = none
	Witness     string        // a node in reach that has said since then that all is well; "" = none
	Unsafe      *Risk         // why promoting a replica could lose keys that its master still has; nil = no known reason
	Unfit       bool          // its master has restarted with less data than a replica has; if it is Up, it still votes
	CannotWrite bool          // its master rejects writes because of its disk, and still votes
	Replaced    bool          // another node has its master's address, so the cluster may never mark the master as failed
}

// Act is what is to be done for a shard.
type Act uint8

// A replica is promoted by the vote of the masters, begun at once, or without one.
const (
	Wait Act = iota
	Force
	TakeOver
)

// String is the word behind CLUSTER FAILOVER.
func (a Act) String() string { return [...]string{"", "FORCE", "TAKEOVER"}[a] }

// Decision is an Act, with the row of the table that it follows from.
type Decision struct {
	Act     Act
	Row     int           // of CL-31
	Until   time.Duration // of a Wait that only time ends; 0 = something else does
	Because string
}

// Outdated returns the Wait that replaces d once the facts behind it have changed.
func (d Decision) Outdated() Decision {
	return Decision{Row: d.Row, Because: "the state of the cluster has just changed"}
}

// half is how many masters have to be up for an election of the cluster.
func (o *Outlook) half() int { return len(o.Shards)/2 + 1 }

// count is of how many shards a question is answered with yes.
func (o *Outlook) count(is func(s *Lookout) bool) (n int) {
	for k := range o.Shards {
		if is(&o.Shards[k]) {
			n++
		}
	}
	return n
}

// Majority reports whether enough masters are up for the cluster to hold its own election.
//
// Rule: CL-32.
func (o *Outlook) Majority() bool {
	return o.count(func(s *Lookout) bool { return s.Master == Up }) >= o.half()
}

// Timeout is NodeTimeout, or what is assumed of it.
//
// Rule: CL-32.
func (o *Outlook) Timeout() time.Duration {
	if o.NodeTimeout == 0 {
		return Assumed
	}
	return o.NodeTimeout
}

// Rows of the decision table that protect data. They take precedence over rows that would promote a replica.
//
// Rule: CL-31, CL-41.
const (
	RowUnsafe   = 14 // a promotion could lose keys that a failed master still has
	RowUnpolled = 15 // a node that could know of such a risk has not replied yet
)

// Rows for failures that the cluster does not detect.
//
// Rule: CL-45, CL-46, CL-48.
const (
	rowUnfit       = 16
	rowReplaced    = 17
	rowCannotWrite = 18
)

const textCannotWrite = "the master cannot write to its disk"

// Decide says what is to be done for the shard at an index, whose master is lost. To decide for several shards, use a
// Decider.
//
// Rule: CL-31 to CL-34.
func Decide(o *Outlook, of int) Decision { return NewDecider(o).Decide(of) }

// Decider decides for any shard of an Outlook in constant time, from totals that it computes once. It is immutable,
// and the Outlook must not change while it is in use.
//
// Rule: CL-44.
type Decider struct {
	*Outlook
	up, silent, lost int
	replaced         int
	majorityHeardAt  time.Duration // a majority of the masters has certainly been up at this time or later
	quietAt          time.Duration // see quietSince
	serving          *servingPart  // see mayServe
	electsItself     string        // the reason of row 7

	// The index of the first shard of each kind; -1 = none.
	firstForced, firstUntaken, firstReached, firstUnsafe int
}

// NewDecider computes the totals of an Outlook.
func NewDecider(o *Outlook) *Decider {
	d := &Decider{
		Outlook:         o,
		up:              o.count(func(s *Lookout) bool { return s.Master == Up }),
		silent:          o.count(func(s *Lookout) bool { return s.Master == Silent }),
		lost:            o.count(func(s *Lookout) bool { return s.Lost && s.Master != Up }),
		replaced:        o.count(func(s *Lookout) bool { return s.Replaced }),
		majorityHeardAt: math.MinInt64,
		quietAt:         o.quietSince(),
		serving:         o.mayServe(),
		electsItself:    fmt.Sprintf("the cluster will elect a replica automatically within about %d ms", (o.Timeout()*3/2 + time.Second).Milliseconds()),
		firstReached:    slices.IndexFunc(o.Shards, func(s Lookout) bool { return s.Master == Silent && s.Reached }),
		firstUnsafe:     slices.IndexFunc(o.Shards, func(s Lookout) bool { return s.Unsafe != nil && s.Taken == "" }),
	}
	var heard []time.Duration
	for k := range o.Shards {
		if s := &o.Shards[k]; s.Master == Up && !s.Doubtful {
			heard = append(heard, s.HeardAt)
		}
	}
	if slices.Sort(heard); len(heard) >= o.half() {
		d.majorityHeardAt = heard[len(heard)-o.half()]
	}
	d.firstForced = o.first(func(s *Lookout) bool { return d.elect(s).Act == Force && s.Unsafe == nil })
	d.firstUntaken = o.first(func(s *Lookout) bool { return s.Taken == "" && s.Master != Up })
	return d
}

// first is the index of the first lost shard for which something is to be done and can be; -1 = none.
//
// Rule: CL-38.
func (o *Outlook) first(due func(*Lookout) bool) int {
	for k := range o.Shards {
		if s := &o.Shards[k]; s.Lost && s.Promising && due(s) {
			return k
		}
	}
	return -1
}

// Majority is Outlook.Majority in constant time.
func (o *Decider) Majority() bool { return o.up >= o.half() }

// Decide says what is to be done for the shard at an index, whose master is lost.
//
// Rule: CL-31 to CL-34.
func (o *Decider) Decide(of int) Decision {
	s := &o.Shards[of]
	d := o.elect(s)
	switch {
	case d.Row == 0:
		d = o.takeOver(of)
	case d.Act == Force && s.Unsafe != nil:
		return s.hold()
	// Replicas of two shards that request votes concurrently do so in one epoch, in which each master has one vote. The
	// loser can retry only after four node timeouts.
	case d.Act == Force && o.firstForced >= 0 && o.firstForced < of:
		return Decision{Row: 9, Because: "waiting for the failover of " + o.Shards[o.firstForced].Name}
	}
	// A migration does not hold the election for an unfit master, so no report of one is needed.
	if d.Act != Wait && o.Unpolled != "" && d.Row != rowUnfit {
		return Decision{Row: RowUnpolled, Because: o.Unpolled + " has not yet reported whether a slot is being migrated"}
	}
	return d
}

// hold is the decision for a shard that is unsafe to promote.
func (s *Lookout) hold() Decision {
	return Decision{Row: RowUnsafe, Because: s.Unsafe.String() + ". Restart the master, or accept the loss with SENTINEL FAILOVER " + syntax.RedisWord(s.Name)}
}

// elect decides as if no other shard were lost at the same time. The zero Decision says that the cluster cannot elect,
// for want of masters.
func (o *Decider) elect(s *Lookout) Decision {
	// A replica that still receives from its master shows that only we do not hear it.
	hurry := !s.Linked && (o.Level == Fast || o.Level == Crash && s.Master == Dead)
	switch {
	case o.Level == Watch:
		return Decision{Row: 1, Because: "cluster-failover is watch"}
	case !s.Answered:
		return Decision{Row: 3, Because: "no cluster node is responding"}
	case !o.Majority() && s.Unfit && s.Master == Up:
		// A takeover would replace one voter with another, and the cluster would stay down.
		return Decision{Row: rowUnfit, Because: "the master has restarted with less data, but too few masters are up to elect a replica"}
	case !o.Majority() && s.CannotWrite:
		return Decision{Row: rowCannotWrite, Because: textCannotWrite + ", but too few masters are up to elect a replica"}
	case !o.Majority():
		return Decision{}
	// The majority includes masters that may have failed together with this one. An election without their votes
	// could not be repeated for two node timeouts.
	case o.majorityHeardAt <= s.SilentAt:
		return Decision{Row: 4, Because: "the cluster's majority depends on a master that may be down"}
	case s.Unfit:
		return Decision{Act: Force, Row: rowUnfit, Because: "the master has restarted with less data, which the cluster does not detect"}
	case s.Replaced:
		return Decision{Act: Force, Row: rowReplaced, Because: "another node has the master's address, so the cluster may never start an election"}
	case s.CannotWrite && s.NoneCurrent:
		return Decision{Row: rowCannotWrite, Because: textCannotWrite + ", and no replica is known to have its writes. Repair that disk or the replica"}
	case s.CannotWrite:
		return Decision{Act: Force, Row: rowCannotWrite, Because: textCannotWrite + ", which the cluster does not detect"}
	case s.Stranded && s.Master == Silent && o.Now < o.ReturnedAt+regroup:
		return Decision{Row: 4, Until: o.ReturnedAt + regroup, Because: "other masters have just recovered, and this one may recover too"}
	case s.Stranded:
		return Decision{Act: Force, Row: 4, Because: "a majority of the masters is up again"}
	case s.NoReplica:
		return Decision{Row: 7, Because: "no replica responds, so the shard may be down until one of its nodes returns"}
	case hurry && s.NoneCurrent:
		// A master that returns within the node timeout keeps the writes that its replica lacks.
		return Decision{Row: 7, Because: "no replica is known to be current, so the Sentinels leave the failover to the cluster"}
	case hurry:
		return Decision{Act: Force, Row: 5, Because: "the master is down, and the remaining masters can elect a replica"}
	}
	return Decision{Row: 7, Because: o.electsItself}
}

// takeOver decides where the cluster cannot elect any more, for want of masters.
func (o *Decider) takeOver(of int) Decision {
	s := &o.Shards[of]
	allDead := o.silent == 0 // lost or not: the witness may see it
	// Redis counts a replaced master as reachable indefinitely, so waiting for the witness would never end.
	skipsWitness := allDead && (o.Level >= Crash || o.replaced > 0)
	if s.Witness != "" && !skipsWitness {
		return Decision{Row: 8, Because: s.Witness + " still sees a majority of the masters"}
	}
	// It may be serving, and a second one would make it drop what it has acknowledged.
	if s.Taken != "" {
		return Decision{Row: 9, Because: s.Taken + " has taken over and needs a higher epoch"}
	}
	if s.Unsafe != nil {
		return s.hold()
	}
	// A takeover gives the cluster its majority back, and the cluster then promotes replicas of all other shards.
	if o.firstUnsafe >= 0 {
		other := &o.Shards[o.firstUnsafe]
		return Decision{Row: RowUnsafe, Because: "a takeover would let the cluster promote a replica of " + other.Name + ": " + other.hold().Because}
	}
	// One at a time: with the first of them the masters may be a majority again.
	if o.firstUntaken >= 0 && o.firstUntaken < of {
		return Decision{Row: 9, Because: "waiting for the failover of " + o.Shards[o.firstUntaken].Name}
	}
	if o.serving != nil && !o.Always {
		return Decision{Row: 10, Because: o.serving.String() + ", so they may still be serving clients. To force a takeover, run SENTINEL FAILOVER " + syntax.RedisWord(s.Name)}
	}
	if o.firstReached >= 0 {
		return Decision{Row: 11, Because: "other nodes still reach the master of " + o.Shards[o.firstReached].Name}
	}
	until := o.quietAt
	if until > o.Now {
		return Decision{Row: 11, Until: until, Because: fmt.Sprintf("unresponsive masters may serve clients for another %d ms", (until - o.Now).Milliseconds())}
	}
	if o.lost < len(o.Shards)-o.half()+1 {
		return Decision{Row: 12, Because: fmt.Sprintf("Sentinels agree on the loss of only %d of %d masters", o.lost, len(o.Shards))}
	}
	return Decision{Act: TakeOver, Row: 13, Because: fmt.Sprintf("%d of %s down: the cluster cannot hold an election", o.lost, plural.Count(len(o.Shards), "master"))}
}

// servingPart is an unreachable majority of the masters that may still be serving clients.
type servingPart struct {
	silent, masters int
	// isPartial means that it does not need all slots. Otherwise it may have a node of every shard.
	isPartial bool
}

func (p *servingPart) String() string {
	why := "together with a node of every shard"
	if p.isPartial {
		why = "and full slot coverage is not required"
	}
	return fmt.Sprintf("%d of %s unresponsive but possibly running, %s", p.silent, plural.Count(p.masters, "master"), why)
}

// mayServe returns the unreachable part if it may still be serving, or nil. A minority of masters
// stops automatically, and so does a majority that lacks a shard if full coverage is required.
//
// Rule: CL-33.
func (o *Outlook) mayServe() *servingPart {
	// A master that is up, but whose reply is late, may be isolated with the others.
	silent := o.count(func(s *Lookout) bool { return s.Master == Silent || s.Master == Up && s.Doubtful })
	if silent < o.half() {
		return nil
	}
	if o.Partial {
		return &servingPart{silent: silent, masters: len(o.Shards), isPartial: true}
	}
	if o.count(func(s *Lookout) bool { return s.Silent }) == len(o.Shards) {
		return &servingPart{silent: silent, masters: len(o.Shards)}
	}
	return nil
}

// quietSince returns when the last unresponsive master has stopped serving on its own, including nodes
// that this Sentinel has told to become masters.
//
// Rule: CL-31, row 11.
func (o *Outlook) quietSince() (until time.Duration) {
	stops := 2*o.Timeout() + time.Second
	for k := range o.Shards {
		s := &o.Shards[k]
		if s.Master == Silent || s.Master == Up && s.Doubtful { // it may be cut off with them
			until = max(until, s.HeardAt+stops)
		}
		if s.OrderedAt > 0 {
			until = max(until, s.OrderedAt+stops)
		}
	}
	return until
}
