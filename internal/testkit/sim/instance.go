package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/replication"
)

// InstanceOptions say what a Redis instance is. Addr must be given.
type InstanceOptions struct {
	Addr      Addr
	Group     string // name of the master that it belongs to, for the checkers; "" = none
	Stray     bool   // the checkers ignore whether it follows the group's master
	Master    Addr   // whom it follows; the zero Addr: it is a master
	Priority  int    // 0 = 100; negative = 0, never to be promoted
	Offset    int64
	Password  string
	Renames   map[string]string // new name to old, as rename-command; "" hides the old
	Hidden    bool              // replica-announced no
	Cluster   string            // name of the Redis Cluster that it is a node of; "" = none
	SyncTakes time.Duration     // what a full synchronisation from a master takes
	Empty     bool              // it begins without data, and not in sync
	Zone      string            // availability_zone, as Valkey tells it

	Redis6 bool // it is a Redis 6.2, whose FAILOVER also ends CLIENT PAUSE

	MinReplicas int // min-replicas-to-write

	StartsAsReplica bool // each restart has --replicaof with a closed port
	FsyncAlways     bool // appendfsync always: each restart finds LoggedData

	Persistence Persistence   // the files that a restart finds
	SaveEvery   time.Duration // with Snapshots, the seconds of `save <seconds> 1`; 0 = one hour
	FixedStart  bool          // with a Persistence, each start follows Master again, despite CONFIG REWRITE
	NoPings     bool          // as a master, it sends no periodic PING to its replicas
}

// Instance is a simulated Redis: what a Sentinel can see of one, and what
// replication does.
type Instance struct {
	proc
	InfoDelay    time.Duration // INFO and all behind it is answered late
	Busy         bool          // a script runs for too long: -BUSY till SCRIPT KILL
	Unkillable   bool          // SCRIPT KILL is refused
	LoadTakes    time.Duration // after a start it answers LOADING for so long
	RewriteTakes time.Duration // CONFIG REWRITE blocks the server for this long
	FailRewrite  bool          // CONFIG REWRITE fails
	FsyncHangs   bool          // INFO shows a pending fsync, and another delay every 2 s
	DenyInfo     bool          // INFO is answered with an error
	IgnoreRole   bool          // SLAVEOF says +OK and does nothing
	Full         bool          // it is at its memory limit: nothing is queued in a transaction
	DiskFull     bool          // its last snapshot has failed, so it replies MISCONF to writes and to PING
	FlushesEarly bool          // it discards its data when a full sync starts, as a diskless load does
	Denied       []string      // commands that its users may not call, upper case

	bootedAt time.Duration

	opt    InstanceOptions
	config struct { // redis.conf: what a restart finds
		masterHost string
		masterPort int
	}
	runID      string
	loadUntil  time.Duration
	masterHost string // "" = it is a master
	masterPort int
	link       masterLink
	offset     int64
	pinned     bool // the offset stands still till the next change of role
	replID     string
	replID2    string
	second     int64 // up to this offset replID2 is true; -1 = none
	writes     []uint64
	keys       int           // those of writes, and what there was before them
	flushedAt  time.Duration // when it discarded its data for a full sync that has not finished; 0 = it did not
	saved      snapshot      // what a restart can find
	appendOnly bool          // it has loaded an append-only file
	hasStalled bool          // its INFO has shown FsyncHangs
	rejected   int64         // unexpected_error_replies
	store      *storage      // nil if its Persistence is Scripted
	hand       handOver
	node       *member       // nil if it is no node of a cluster
	pausedTill time.Duration // CLIENT PAUSE: till when who writes has to wait
	exitsAt    time.Duration // when a SHUTDOWN stops waiting for the replicas; 0 = there is none
	parked     []func()      // what waits for the end of a hand-over
	clients    []*client
	infoText   string           // cached while nothing changes …
	infoAt     time.Duration    // … within one second
	heardText  string           // the last INFO of it that the checker has read, …
	heardInfo  replication.Info // … and what that says
	lastMaster time.Duration    // when it was last a master, if it is none
	followed   Addr             // whom it followed last, if it is a master …
	followedAt time.Duration    // … till when
	Promotions int              // SLAVEOF NO ONE that made it a master
}

// client is a connection to an instance.
type client struct {
	c       *conn
	name    string
	authed  bool
	pubsub  bool
	replica *Addr // it is a replica that listens there
	online  bool  // it has its snapshot, if it needed one, and is streamed to
	acked   int64 // the offset that it has told last …
	ackedAt time.Duration
	multi   bool
	aborted bool
	queued  [][]string
	closing bool
	parked  []msg // what came since a command of its had to wait, that one first

	wait     *blockedWait
	snapshot snapshot // the data when it sent PSYNC
}

type linkState uint8

const (
	linkNone linkState = iota
	linkDialling
	linkHandshake
	linkSyncing
	linkUp
)

// masterLink is a replica's connection to its master.
type masterLink struct {
	c         *conn
	state     linkState
	downSince time.Duration // -1 = never up since the last change of master
	lastIO    time.Duration
	round     uint64 // counts links, to drop what belongs to an earlier one
	streamed  int    // writes that came while it was sent a snapshot
	buffered  []msg  // the same, with Options.ExactReplication
}

// AddInstance creates and starts a Redis instance. All instances of one master begin in sync. An
// instance that had the address before is removed permanently.
func (w *World) AddInstance(o InstanceOptions) *Instance {
	if o.Priority == 0 {
		o.Priority = 100
	}
	if old := w.Instance(o.Addr); old != nil {
		old.Crash()
		w.insts = slices.DeleteFunc(w.insts, func(i *Instance) bool { return i == old })
		if old.node != nil {
			old.node.of.nodes = slices.DeleteFunc(old.node.of.nodes, func(i *Instance) bool { return i == old })
		}
	}
	i := &Instance{opt: o, offset: o.Offset, pinned: o.Offset != 0, keys: b2i(!o.Empty), lastMaster: -time.Hour}
	i.proc = proc{w: w, self: i, host: w.host(o.Addr.IP), addr: o.Addr, name: o.Addr.String()}
	i.replID, i.replID2, i.second = w.hex40(), zeroID, -1
	if o.Master != (Addr{}) {
		i.config.masterHost, i.config.masterPort = o.Master.IP, o.Master.Port
		if m := w.Instance(o.Master); m != nil && !o.Empty {
			i.replID = m.replID
		}
	}
	if o.Group != "" && !o.isShard() && !slices.Contains(w.groups, o.Group) {
		w.groups = append(w.groups, o.Group)
	}
	w.procs[o.Addr] = i
	w.insts = append(w.insts, i)
	if o.Cluster != "" {
		c := w.Cluster(o.Cluster)
		if c == nil {
			c = w.AddCluster(ClusterOptions{Name: o.Cluster})
		}
		c.join(i)
	}
	i.initStorage()
	i.boot()
	return i
}

const zeroID = "0000000000000000000000000000000000000000"

func (i *Instance) boot() {
	i.up, i.startedAt = true, i.w.now
	i.life++
	i.runID = i.w.hex40()
	i.bootedAt, i.rejected = i.w.now, 0
	i.masterHost, i.masterPort = i.config.masterHost, i.config.masterPort
	i.link = masterLink{downSince: -1, round: i.link.round + 1}
	i.loadUntil = i.w.now + i.LoadTakes
	i.Busy, i.pausedTill, i.exitsAt = false, 0, 0
	i.changed()
	if i.node != nil {
		i.node.boot()
	}
	i.connect()
	i.w.after(i.w.rng.Duration(cronPeriod), i, i.life)
}

func (i *Instance) die() {
	i.leavesRole()
	i.clients, i.parked = nil, nil
	i.hand = handOver{round: i.hand.round + 1}
	i.link = masterLink{downSince: -1, round: i.link.round + 1}
	i.changed()
}

// IsMaster reports whether its role is master; of a dead one, the role that it
// would start with.
func (i *Instance) IsMaster() bool {
	if !i.up {
		return i.config.masterHost == ""
	}
	return i.masterHost == ""
}

// Master is whom it follows.
func (i *Instance) Master() Addr {
	if !i.up {
		return Addr{i.config.masterHost, i.config.masterPort}
	}
	return Addr{i.masterHost, i.masterPort}
}

// Synced reports whether it is a replica whose link to its master is up.
func (i *Instance) Synced() bool { return i.up && i.link.state == linkUp }

// Offset is its replication offset.
func (i *Instance) Offset() int64 { return i.offset }

// SetOffset makes the offset stand still at n till the next change of role.
func (i *Instance) SetOffset(n int64) { i.offset, i.pinned, i.infoText = n, true, "" }

// SetPriority changes replica-priority.
func (i *Instance) SetPriority(n int) { i.opt.Priority, i.infoText = n, "" }

// SetPassword changes requirepass for connections to come.
func (i *Instance) SetPassword(text string) { i.opt.Password = text }

// ChangeRunID gives it another run id, as a restart does, without the restart.
func (i *Instance) ChangeRunID() { i.runID, i.infoText = i.w.hex40(), "" }

// Follow makes it a replica of host, or a master if host is "", as an operator would.
func (i *Instance) Follow(host string, port int) { i.slaveOf(host, port) }

// changed drops what INFO says from before.
func (i *Instance) changed() { i.infoText = "" }

const (
	cronPeriod  = time.Second
	replTimeout = 60 * time.Second
	replPing    = 10 * time.Second
)

// fire is the cron: it reconnects to the master, and drops a silent one.
func (i *Instance) fire(life uint64) {
	if life != i.life {
		return
	}
	i.w.after(cronPeriod, i, life)
	if i.paused {
		return
	}
	i.saveIfDue()
	now := i.w.now
	if i.masterHost != "" {
		if i.link.state == linkNone {
			i.connect()
		} else if now-i.link.lastIO > replTimeout {
			i.dropLink()
		} else {
			i.acknowledge()
		}
		return
	}
	if (now/cronPeriod)%(replPing/cronPeriod) == 0 && !i.opt.NoPings {
		i.propagate(msg{kind: msgStream})
	}
}

// connect begins a connection to the master.
func (i *Instance) connect() {
	if i.masterHost == "" || i.link.state != linkNone {
		return
	}
	i.link.round++
	i.link.state = linkDialling
	i.link.lastIO = i.w.now
	i.link.c = i.w.dial(i, Addr{i.w.ip(i.masterHost), i.masterPort}, 0)
}

// dropLink gives the connection to the master up.
func (i *Instance) dropLink() {
	c := i.link.c
	i.linkLost()
	if c != nil {
		c.hangup(0)
	}
}

func (i *Instance) linkLost() {
	if i.link.state == linkUp {
		i.link.downSince = i.w.now
	}
	i.link.state, i.link.c, i.link.streamed, i.link.buffered = linkNone, nil, 0, nil
	i.link.round++
	i.changed()
	if i.hand.state == replication.FailoverInProgress {
		i.handLater(failoverCron, i.connect)
	}
}

// upstream takes what comes from the master.
func (i *Instance) upstream(c *conn, m *msg) {
	if i.link.c != c {
		return
	}
	i.link.lastIO = i.w.now
	switch m.kind {
	case msgUp:
		i.link.state = linkHandshake
		if i.hand.state == replication.FailoverInProgress {
			i.greetTarget(c, 0)
			return
		}
		c.send(0, msg{kind: msgRequest, tag: 1, cmds: [][]string{
			{"REPLCONF", i.addr.IP, strconv.Itoa(i.addr.Port)},
			{"PSYNC", i.psyncID(), strconv.FormatInt(i.offset, 10)},
		}})
	case msgRefused, msgDown:
		i.linkLost()
	case msgReply:
		if i.hand.state == replication.FailoverInProgress {
			i.targetAnswers(c, m)
			return
		}
		i.psynced(c, *m)
	case msgStream:
		i.fromStream(m)
	}
}

// psynced is the master's answer to PSYNC: FULL or CONTINUE with its
// replication id, and its offset and log.
func (i *Instance) psynced(c *conn, m msg) {
	how, id, _ := strings.Cut(m.value.Str, " ")
	if how != "FULL" && how != "CONTINUE" {
		i.dropLink()
		return
	}
	master := c.ends[1].p.(*Instance)
	finish := func() {
		i.noteSync(c, how == "FULL")
		i.link.state, i.flushedAt = linkUp, 0
		if id != i.replID {
			i.replID2, i.second = i.replID, i.offset+1
			i.replID = id
		}
		if how == "FULL" {
			i.replID2, i.second = zeroID, -1
		}
		if i.w.opt.ExactReplication {
			i.loadExactly(c)
		} else {
			i.copyFrom(master, m.num, int(m.value.Int))
		}
		i.changed()
	}
	takes := i.opt.SyncTakes
	if how == "CONTINUE" {
		finish()
		return
	}
	load := func() {
		finish()
		i.Save()
		i.acknowledge() // its master streams from now on
	}
	if takes == 0 {
		load()
		return
	}
	i.link.state = linkSyncing
	i.flushForSync()
	i.changed()
	round := i.link.round
	i.w.after(takes, call(func() {
		if i.link.round == round && i.link.state == linkSyncing {
			i.do(func() { // its end may have come while the process was stopped
				if i.link.round == round || i.w.opt.OldSync {
					load()
				}
			})
		}
	}), 0)
}

// fromStream applies what the master streams and hands it on.
func (i *Instance) fromStream(m *msg) {
	if i.w.opt.ExactReplication {
		i.applyExactly(m)
		return
	}
	switch {
	case m.text != "":
		i.publish(m.text)
	case m.num != 0 && i.link.state == linkSyncing && (!i.w.opt.OldSync || i.flushedAt > 0):
		i.link.streamed++
	case m.num != 0 && !i.pinned:
		i.offset++
		i.hold(uint64(m.num))
	}
	i.stream(*m)
}

// stream sends m to all replicas.
func (i *Instance) stream(m msg) {
	for _, cl := range i.clients {
		if cl.replica != nil {
			cl.c.send(1, m)
		}
	}
}

// slaveOf changes the role: to a replica of host, or with "" to a master.
func (i *Instance) slaveOf(host string, port int) {
	if host == i.masterHost && (host == "" || port == i.masterPort) {
		return
	}
	i.noteRoleChange(host)
	keepsDownTime := host != "" && i.masterHost != "" && (i.store != nil || port == 0 || i.masterPort == 0)
	keepsReplicas := i.store != nil && host != "" && !i.opt.Redis6
	if host == "" {
		i.replID2, i.second = i.replID, i.offset+1
		i.replID, i.flushedAt = i.w.hex40(), 0
		i.Promotions++
	}
	i.leavesRole()
	i.masterHost, i.masterPort = host, port
	i.pinned = false
	i.dropLink()
	if !keepsDownTime {
		i.link.downSince = -1
	}
	if !keepsReplicas {
		i.dropReplicas()
	}
	i.changed()
	i.connect()
}

// leavesRole notes what it has been till now, which it may have told a moment ago.
func (i *Instance) leavesRole() {
	if i.masterHost == "" {
		i.lastMaster = i.w.now
	} else {
		i.followed, i.followedAt = Addr{i.masterHost, i.masterPort}, i.w.now
	}
}

func (i *Instance) dropReplicas() {
	for _, cl := range i.clients {
		if cl.replica != nil {
			i.drop(cl)
		}
	}
	i.sweep()
}

// State is one line that says how it is.
func (i *Instance) State() string {
	s := i.name
	switch {
	case i.host.down:
		s += " silent"
	case !i.up:
		s += " down"
	case i.paused:
		s += " paused"
	}
	if i.IsMaster() {
		s += " master"
	} else {
		s += " slave of " + i.Master().String()
		if i.Synced() {
			s += " (up)"
		} else {
			s += " (down)"
		}
	}
	if i.handingOver() {
		s += " " + i.hand.state.String()
	}
	return s + " offset=" + strconv.FormatInt(i.offset, 10)
}
