package sentinel

import (
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/internal/base/rng"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/disk"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/periods"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/resptable"
	"gosentinel/sentinel/status"
)

// tickEvery is the longest time between two Ticks: TILT is defined by ticks
// that come late.
const tickEvery = 100 * time.Millisecond

// Core is one Sentinel: no goroutines, clock, sockets, files or globals; one
// caller at a time. Same boot, seed and inputs give the same effects, byte for
// byte.
type Core struct {
	now Stamp
	rng *rng.Rand

	myID  string
	idSeq Seq // the write of myID, if it was made in this life
	epochState
	general  conf.State // boot, for the general settings it carries
	logLevel string

	denyScripts       bool
	resolveHostnames  bool
	announceHostnames bool
	announceIP        string
	announcePort      int
	movedAt           time.Duration   // when that changed; never
	ownIPs            map[string]bool // that our connections have had
	clone             problems.RunIDConflict
	stamps            hello.Stamps
	peerUser          string
	peerPass          conf.Secret
	params            periods.Periods

	masters []*master // in the order they were added
	byName  map[string]*master
	byAddr  names.Index[*master]
	names   names.Cache[nameUsers]
	linkTable
	guides map[LinkID]*guide // the servers that demoted masters replicate from, while they are queried

	shutdownState

	clusters []*redisCluster
	calls    map[LinkID]*redisCluster // connections to seeds

	scheduler
	phases uint64 // that were drawn

	access      Access
	accessKnown bool                 // an Access input has arrived
	certificate diagnose.Certificate // zero without TLS
	lacksAcks   bool                 // the system has no evidence for unreachable-after

	proxies []ProxyService

	tiltState

	durability
	votingSuspended disk.VotingSuspension
	disk            disk.Tracker
	admission       admission
	voteGates

	leases     map[string]*leases // by name of their master (P-27)
	bootLeases time.Duration      // when those of a former life are over; never = there were none (P-25)

	scripts      scriptNode
	monitors     []*pendingMonitor
	preparations []*preparation
	pendingSets  []*pendingSet
	simulate     simulation
	dying        bool // a simulated failure was reached: nothing follows its Exit
	badHello     badHellos
	counts       status.Counts // but for those that are kept elsewhere, see Vitals

	out   []Effect        // of this step, behind room for its Persist; its memory is used again
	table resptable.Table // room for the next listing
}

// New makes a Core from the state in sentinel.conf. Its error says what is
// wrong with boot, which conf has checked already. The caller carries out
// Start's effects before it steps.
func New(now Stamp, boot conf.State, seed uint64) (*Core, error) {
	c := &Core{
		now: now, rng: rng.New(seed),
		myID: boot.MyID, general: boot, logLevel: boot.LogLevel,
		denyScripts:       boot.DenyScriptsReconfig,
		resolveHostnames:  boot.ResolveHostnames,
		announceHostnames: boot.AnnounceHostnames,
		announceIP:        boot.AnnounceIP,
		announcePort:      boot.AnnouncePort,
		peerUser:          boot.SentinelUser,
		peerPass:          boot.SentinelPass,
		params:            periods.Default(),
		epochState:        epochState{epoch: quorum.Epoch(boot.CurrentEpoch)},
		votingSuspended:   disk.VotingSuspension{Until: never},
		byName:            map[string]*master{},
		guides:            map[LinkID]*guide{},
		calls:             map[LinkID]*redisCluster{},
		leases:            map[string]*leases{},
		bootLeases:        never,
		tiltState:         tiltState{lastTick: now.Mono, lateTick: never},
		movedAt:           never,
		ownIPs:            map[string]bool{},
		disk:              disk.Tracker{BeganAt: never},
		linkTable:         newLinkTable(),
	}
	c.general.Masters, c.general.Clusters = nil, nil
	if boot.Leases {
		c.bootLeases = now.Mono + leaseBoot
	}
	c.byAddr.Init()
	c.names.Init()
	// Over all masters before any is loaded: without a leader-epoch line a ballot starts at this
	// epoch (E-21).
	for _, m := range boot.AllMasters() {
		c.epoch = max(c.epoch, quorum.Epoch(m.ConfigEpoch))
	}
	for _, m := range boot.Masters {
		if err := c.load(m, nil); err != nil {
			return nil, err
		}
	}
	if boot.Leases { // the file does not record on which masters
		for _, m := range c.masters {
			m.proxiedUntil = now.Mono + leaseMemory
		}
	}
	for _, f := range boot.Clusters {
		if err := c.loadCluster(f); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Start returns the effects of the first moment: a write if the run id had to
// be generated, the log line of the run id, what the View shows, +monitor of
// every master. Called once, before the first Step.
//
// Rule: B-1103.
func (c *Core) Start() []Effect {
	if c.myID == "" {
		c.myID = c.randomID()
		c.change()
		c.idSeq = c.seq
	}
	c.logLine(event.LevelNotice, "Sentinel ID is "+c.myID)
	for _, m := range c.masters {
		c.publishView(m)
		c.announceMonitor(m)
	}
	return c.finish()
}

// Step applies one input and returns what to do, in order, in a slice that the
// next Step uses again; what is in it is immutable. It cannot fail: bad input
// becomes an event or an error reply, a broken invariant panics.
func (c *Core) Step(now Stamp, in Input) []Effect {
	// Silences and due times are differences of times: none may be negative.
	if now.Mono < c.now.Mono {
		now.Mono = c.now.Mono
	}
	from := c.now
	c.now = now
	// Before the input: what it brings may be old, by a sleep or a stall of our own.
	c.checkWallClock(from, in)
	c.checkStall()
	switch in := in.(type) {
	case Tick:
		c.noteTick()
		c.endClone()
	case LinkUp:
		c.linkUp(in)
	case LinkDown:
		c.linkDown(in)
	case Answer:
		c.answer(&in)
	case Hello:
		c.helloFromLink(in)
	case Request:
		c.request(in)
	case Resolved:
		c.resolved(in)
	case Persisted:
		c.persisted(in)
	case ScriptUp:
		c.scriptUp(in)
	case ScriptDone:
		c.scriptDone(in)
	case Slept:
		c.slept(in.For)
	case Stopping:
		c.stop()
	case Access:
		c.access, c.accessKnown = in, true
	case Certificate:
		c.certificate = diagnose.Certificate(in)
		c.shareChangedStatus()
	case StateUnwritable:
		c.changeAdvisory()
	case ProxyService:
		c.noteProxyService(in)
	case ProxyRejected:
		c.noteProxyRejected(in)
	case Acks:
		c.acksChecked(in)
	case SecretReloaded:
		c.secretReloaded(in)
	}
	// Before the nodes act, or a candidate might ask for votes in the step that makes the disk sick.
	c.checkDisk()
	c.runDueNodes()
	if invariant.Enabled {
		c.Check()
	}
	return c.finish()
}

// NextDeadline is the Mono time by which Tick is due, at most 100 ms after the
// last Tick (TILT is defined by late ticks). O(1).
func (c *Core) NextDeadline() time.Duration {
	return min(c.lastTick+tickEvery, c.deadlines.Next(), c.diskDue())
}

// Connections is how many connections there should be to all instances and
// peers. O(1).
func (c *Core) Connections() int { return c.linked }

// emit appends an effect that waits for all that is dirty so far.
//
// Rule: S2.8, E-40.
func (c *Core) emit(a Action) {
	if c.dying {
		return
	}
	after := Seq(0)
	if c.requiredSeq > c.durableSeq {
		after = c.requiredSeq
	}
	c.put(Effect{After: after, Action: a})
}

// emitNow appends an effect that reveals nothing that must be durable first:
// PING, INFO, SUBSCRIBE, dials and asks.
func (c *Core) emitNow(a Action) {
	if !c.dying {
		c.put(Effect{Action: a})
	}
}

// put appends to the effects of this step.
func (c *Core) put(e Effect) {
	if len(c.out) == 0 {
		c.out = append(c.out, Effect{})
	}
	c.out = append(c.out, e)
}

// outKept is how many effects of a large step are not given back at once.
const outKept = 1024

// finish closes a step: Persist goes first.
func (c *Core) finish() []Effect {
	if c.dirty && len(c.out) == 0 {
		c.out = append(c.out, Effect{})
	}
	out := c.out
	if c.out = out[:0]; len(out) > outKept {
		c.out = nil
	}
	if c.dirty {
		out[0] = c.takePersist()
		return out
	}
	return out[min(1, len(out)):]
}

func (c *Core) randomID() string {
	const digits = "0123456789abcdef"
	id := make([]byte, 40)
	for i := range id {
		id[i] = digits[c.rng.IntN(16)]
	}
	return string(id)
}
