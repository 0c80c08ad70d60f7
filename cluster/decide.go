package cluster

import (
	"fmt"
	"slices"
	"time"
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

// Assumed is the cluster-node-timeout where nobody has told one.
//
// Rule: CL-32.
const Assumed = 15 * time.Second

// regroup is how long after the end of a cut masters are waited for that lived behind it: each
// is connected to anew within a second, and TCP may need another one.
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
	Shards      []Lookout     // by name
}

// Lookout is one shard in it.
type Lookout struct {
	Name      string
	Master    Sight
	Doubtful  bool          // it is up, but owes an answer, or its connection is gone
	SilentAt  time.Duration // since when it has not answered us, if it is down
	HeardAt   time.Duration // when its master last answered us, or somebody who takes it for down now
	OrderedAt time.Duration // when a replica of it was told to take over that has been silent since; 0 = none
	Lost      bool          // enough Sentinels agree that its master is down
	Stranded  bool          // it was lost while no majority of masters was up
	Promising bool          // it is lost, a replica of it could be promoted, and no try has just failed
	Linked    bool          // a replica in reach still receives from its master
	Reached   bool          // other nodes do not call its master fail? or fail
	Silent    bool          // one of its nodes is silent, or may be
	Answered  bool          // a node in reach has said how the cluster is since the master is down
	Taken     string        // a node in reach that has taken over, under an epoch that does not prove it yet; "" = none
	Witness   string        // a node in reach that has said since then that all is well; "" = none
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

// Majority reports whether enough masters are up for the cluster to elect by itself.
//
// Rule: CL-32.
func (o *Outlook) Majority() bool {
	return o.count(func(s *Lookout) bool { return s.Master == Up }) >= o.half()
}

// undecided reports whether there is a majority only if masters live that may have died together with
// that of a shard: they have said nothing since that is silent. An election that they are missing in
// could not be repeated for two node-timeouts.
func (o *Outlook) undecided(of *Lookout) bool {
	return o.Majority() && o.count(func(s *Lookout) bool { return s.Master == Up && !s.Doubtful && s.HeardAt > of.SilentAt }) < o.half()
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

// Decide says what is to be done for the shard at an index, whose master is lost.
//
// Rule: CL-31 to CL-34.
func Decide(o *Outlook, of int) Decision {
	d := o.elect(&o.Shards[of])
	if d.Row == 0 {
		return o.takeOver(of)
	}
	if d.Act == Force {
		// Replicas of two shards that ask for votes at once do so in one epoch, of which each master has one. Who is
		// not elected then may ask again after four node-timeouts only.
		forced := func(s *Lookout) bool { return o.elect(s).Act == Force }
		if name := o.before(of, forced); name != "" {
			return Decision{Row: 9, Because: "after " + name}
		}
	}
	return d
}

// before is the first lost shard before one, by name, for which something is to be done and can be; "" = none.
//
// Rule: CL-38.
func (o *Outlook) before(of int, due func(*Lookout) bool) string {
	for k := range o.Shards[:of] {
		if s := &o.Shards[k]; s.Lost && s.Promising && due(s) {
			return s.Name
		}
	}
	return ""
}

// elect decides as if no other shard were lost at the same time. The zero Decision says that the cluster cannot elect,
// for want of masters.
func (o *Outlook) elect(s *Lookout) Decision {
	// A replica that still receives from its master shows that only we do not hear it.
	hurry := !s.Linked && (o.Level == Fast || o.Level == Crash && s.Master == Dead)
	switch {
	case o.Level == Watch:
		return Decision{Row: 1, Because: "cluster-failover is watch"}
	case !s.Answered:
		return Decision{Row: 3, Because: "no node of the cluster answers"}
	case o.undecided(s):
		return Decision{Row: 4, Because: "a master that may be down decides whether the cluster can elect"}
	case !o.Majority():
		return Decision{}
	case s.Stranded && s.Master == Silent && o.Now < o.ReturnedAt+regroup:
		return Decision{Row: 4, Until: o.ReturnedAt + regroup, Because: "masters answer again, and this one may be about to"}
	case s.Stranded:
		return Decision{Act: Force, Row: 4, Because: "the masters are a majority again"}
	case hurry:
		return Decision{Act: Force, Row: 5, Because: "its master is gone, the masters that are up elect a replica"}
	}
	return Decision{Row: 7, Because: fmt.Sprintf("the cluster elects a replica itself, within about %d ms", (o.Timeout()*3/2 + time.Second).Milliseconds())}
}

// takeOver decides where the cluster cannot elect any more, for want of masters.
func (o *Outlook) takeOver(of int) Decision {
	s := &o.Shards[of]
	lost := func(s *Lookout) bool { return s.Lost }
	allDead := o.count(func(s *Lookout) bool { return s.Master == Silent }) == 0 // lost or not: the witness may see it
	if s.Witness != "" && !(o.Level >= Crash && allDead) {
		return Decision{Row: 8, Because: s.Witness + " still sees a majority of the masters"}
	}
	// It may be serving, and a second one would make it drop what it has acknowledged.
	if s.Taken != "" {
		return Decision{Row: 9, Because: s.Taken + " has taken over, and needs a higher epoch"}
	}
	// One at a time: with the first of them the masters may be a majority again.
	if name := o.before(of, func(s *Lookout) bool { return s.Taken == "" }); name != "" {
		return Decision{Row: 9, Because: "after " + name}
	}
	if why := o.mayServe(); why != "" && !o.Always {
		return Decision{Row: 10, Because: why + ": they may be serving. SENTINEL FAILOVER " + s.Name + " takes over all the same"}
	}
	if k := slices.IndexFunc(o.Shards, func(s Lookout) bool { return s.Master == Silent && s.Reached }); k >= 0 {
		return Decision{Row: 11, Because: "other nodes still reach the master of " + o.Shards[k].Name}
	}
	until := o.quietSince()
	if until > o.Now {
		return Decision{Row: 11, Until: until, Because: fmt.Sprintf("silent masters may serve for another %d ms", (until - o.Now).Milliseconds())}
	}
	if n := o.count(lost); n < len(o.Shards)-o.half()+1 {
		return Decision{Row: 12, Because: fmt.Sprintf("Sentinels do not agree that a majority is lost: %d of %d masters", n, len(o.Shards))}
	}
	return Decision{Act: TakeOver, Row: 13, Because: fmt.Sprintf("%d of %d masters are lost: the cluster cannot elect", o.count(lost), len(o.Shards))}
}

// mayServe says why the part that is not in reach may go on serving, "" if it does not:
// a minority of masters stops by itself, and a majority that lacks a shard does where
// full coverage is required.
//
// Rule: CL-33.
func (o *Outlook) mayServe() string {
	// One that is up, but owes an answer, may be cut off with them.
	silent := o.count(func(s *Lookout) bool { return s.Master == Silent || s.Master == Up && s.Doubtful })
	if silent < o.half() {
		return ""
	}
	if o.Partial {
		return fmt.Sprintf("%d of %d masters are silent, not dead, and need no full coverage", silent, len(o.Shards))
	}
	if o.count(func(s *Lookout) bool { return s.Silent }) == len(o.Shards) {
		return fmt.Sprintf("%d of %d masters are silent, not dead, with a node of every shard", silent, len(o.Shards))
	}
	return ""
}

// quietSince is when the last silent master has stopped serving by itself, those included that we have
// told to be one.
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
