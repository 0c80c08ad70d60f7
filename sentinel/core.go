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
	"gosentinel/sentinel/internal/hoststatus"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/periods"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/resptable"
	"gosentinel/sentinel/status"
)

// tickPeriod is the longest time between two Ticks. Even an idle core needs them, because a late tick is how it detects
// a stall and enters TILT.
const tickPeriod = 100 * time.Millisecond

// Core is one Sentinel. It uses no goroutines, clocks, sockets, files or globals, and is not safe for concurrent use.
// The same boot state, seed and inputs produce the same effects, byte for byte.
type Core struct {
	now Stamp // of the current step
	rng *rng.Rand

	myID  string
	idSeq Seq // the change that saves myID, if this process generated it
	epochState
	globalConf conf.State // the boot state without its masters and clusters, for the global settings
	logLevel   string

	denyScripts       bool
	resolveHostnames  bool
	announceHostnames bool
	verifyHostnames   string // "" = auto
	announceIP        string
	announcePort      int
	announceChangedAt time.Duration          // when the announced address last changed; never if it has not
	localIPs          hello.LocalIPs         // local IPs of recent connections
	clone             problems.RunIDConflict // detects another Sentinel with this run ID
	helloStamps       hello.Stamps           // timestamps of signed hellos, which prevent replays
	peerUser          string
	peerPass          conf.Secret
	params            periods.Periods // set by SENTINEL DEBUG

	masters []*master // in the order they were added
	byName  map[string]*master
	byAddr  names.Index[*master]
	names   names.Cache[nameUsers]
	linkTable
	serverQueries map[LinkID]*serverProbe // the servers that demoted masters replicate from, while they are queried

	shutdownState

	clusters  []*redisCluster
	seedConns map[LinkID]*redisCluster // connections to cluster seeds

	scheduler
	phases uint64 // how many offsets takePhase has returned

	access      Access
	accessKnown bool                 // an Access input has arrived
	certificate diagnose.Certificate // zero without TLS
	lacksAcks   bool                 // the kernel does not report the TCP state that unreachable-after needs

	proxies []hoststatus.Proxy

	tiltState

	durability
	votingSuspended disk.VotingSuspension
	disk            disk.Tracker
	admission       admission
	voteGates

	leases     map[string]*leases // by master name, so that they outlive RESET and REMOVE (P-27)
	bootLeases time.Duration      // when the previous process's leases expire; never if it granted none (P-25)

	scripts       scriptNode
	monitors      []*pendingMonitor
	preparations  []*preparation
	pendingSets   []*pendingSet
	simulate      simulation
	isExiting     bool // a simulated failure was reached: nothing follows its Exit
	droppedHellos badHellos
	counts        status.Counts // the counters that no other field holds; see Vitals

	effects []Effect        // the effects of this step; effects[0] is reserved for Persist
	table   resptable.Table // reused buffer for replies that list instances
}

// New creates a Core from the state in sentinel.conf. It returns an error if boot is invalid, although conf has already
// checked it. The caller must carry out the effects of Start before the first Step.
func New(now Stamp, boot conf.State, seed uint64) (*Core, error) {
	c := &Core{
		now: now, rng: rng.New(seed),
		myID: boot.MyID, globalConf: boot, logLevel: boot.LogLevel,
		denyScripts:       boot.DenyScriptsReconfig,
		resolveHostnames:  boot.ResolveHostnames,
		announceHostnames: boot.AnnounceHostnames,
		verifyHostnames:   boot.VerifyHostnames,
		announceIP:        boot.AnnounceIP,
		announcePort:      boot.AnnouncePort,
		peerUser:          boot.SentinelUser,
		peerPass:          boot.SentinelPass,
		params:            periods.Default(),
		epochState:        epochState{epoch: quorum.Epoch(boot.CurrentEpoch)},
		votingSuspended:   disk.VotingSuspension{Until: never},
		byName:            map[string]*master{},
		serverQueries:     map[LinkID]*serverProbe{},
		seedConns:         map[LinkID]*redisCluster{},
		leases:            map[string]*leases{},
		bootLeases:        never,
		tiltState:         tiltState{lastTick: now.Mono, pingClocksResetAt: never},
		announceChangedAt: never,
		localIPs:          hello.LocalIPs{},
		disk:              disk.Tracker{BeganAt: never},
		linkTable:         newLinkTable(),
	}
	c.globalConf.Masters, c.globalConf.Clusters = nil, nil
	if boot.Leases {
		c.bootLeases = now.Mono + leaseRestartWait
	}
	c.byAddr.Init()
	c.names.Init()
	// The epoch must be final before any master is loaded. A ballot without a leader-epoch line starts at it, which
	// prevents a second vote in an earlier epoch (E-21).
	for _, m := range boot.AllMasters() {
		c.epoch = max(c.epoch, quorum.Epoch(m.ConfigEpoch))
	}
	for _, m := range boot.Masters {
		if err := c.loadMaster(m, nil); err != nil {
			return nil, err
		}
	}
	if boot.Leases { // the file does not record which masters had leases, so assume all
		for _, m := range c.masters {
			m.proxiedUntil = now.Mono + proxyMemory
		}
	}
	for _, f := range boot.Clusters {
		if err := c.loadCluster(f); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Start returns the initial effects: a write if the run ID had to be generated, the log line of the run ID, and each
// master's View entry and +monitor event. Call it once, before the first Step.
//
// Rule: B-1103.
func (c *Core) Start() []Effect {
	if c.myID == "" {
		c.myID = c.randomID()
		c.markChanged()
		c.idSeq = c.seq
	}
	c.logLine(event.LevelNotice, "Sentinel ID is "+c.myID)
	for _, m := range c.masters {
		c.publishView(m)
		c.announceMonitor(m)
	}
	return c.finishStep()
}

// Step applies one input and returns the effects in order. The next Step reuses the slice, but never modifies the
// actions in it. Step cannot fail: bad input becomes an event or an error reply, and a broken invariant panics.
func (c *Core) Step(now Stamp, in Input) []Effect {
	// Time must not run backwards, or the durations derived from it would be negative.
	if now.Mono < c.now.Mono {
		now.Mono = c.now.Mono
	}
	from := c.now
	c.now = now
	// Detect a suspended host or a stalled process first, because either makes the input older than it appears.
	c.checkWallClock(from, in)
	c.checkStall()
	switch in := in.(type) {
	case Tick:
		c.noteTick()
		c.expireCloneWarning() // logs when another Sentinel has stopped using this run ID
	case LinkUp:
		c.linkUp(in)
	case LinkDown:
		c.linkDown(in)
	case Answer:
		c.handleAnswer(&in)
	case Hello:
		c.helloFromLink(in)
	case Request:
		c.handleRequest(in)
	case Resolved:
		c.handleResolved(in)
	case Persisted:
		c.handlePersisted(in)
	case ScriptUp:
		c.scriptUp(in)
	case ScriptDone:
		c.scriptDone(in)
	case Slept:
		c.handleSuspension(in.For)
	case Stopping:
		c.reattachForShutdown()
	case Access:
		c.access, c.accessKnown = in, true
	case Certificate:
		c.certificate = diagnose.Certificate(in)
		c.shareChangedStatus()
	case StateUnwritable:
		c.markChangedAdvisory() // try a write now, so that the fault is not first met in an election
	case ProxyService:
		c.noteProxyService(in)
	case ProxyRejected:
		c.noteProxyRejected(in)
	case Acks:
		c.handleAcks(in)
	case SecretReloaded:
		c.secretReloaded(in)
	}
	// Check the disk before the nodes act, or a candidate could request votes in the step that finds a write stalled.
	c.checkDisk()
	c.runDueNodes()
	if invariant.Enabled {
		c.Check()
	}
	return c.finishStep()
}

// NextDeadline returns the Mono time by which Tick is due, at most 100 ms after the last Tick. It takes constant time.
func (c *Core) NextDeadline() time.Duration {
	return min(c.lastTick+tickPeriod, c.deadlines.Next(), c.diskDue())
}

// Connections returns how many connections all instances and peers need, open or not. The daemon reserves that many
// file descriptors, so that clients cannot starve the monitoring. It asks after every turn, so this takes constant time.
func (c *Core) Connections() int { return c.neededConns }

// emit appends an effect that waits until all required changes so far are on disk, so that it cannot reveal state that
// a crash would undo.
//
// Rule: S2.8, E-40.
func (c *Core) emit(a Action) {
	if c.isExiting {
		return
	}
	after := Seq(0)
	if c.requiredSeq > c.durableSeq {
		after = c.requiredSeq
	}
	c.appendEffect(Effect{After: after, Action: a})
}

// emitNow appends an effect that does not wait for the disk. It must reveal nothing that has to be durable first.
// Examples are dials, PING, INFO, SUBSCRIBE and queries to peers.
func (c *Core) emitNow(a Action) {
	if !c.isExiting {
		c.appendEffect(Effect{Action: a})
	}
}

// appendEffect appends an effect. It reserves the first slot, so that finishStep can prepend Persist without copying.
func (c *Core) appendEffect(e Effect) {
	if len(c.effects) == 0 {
		c.effects = append(c.effects, Effect{})
	}
	c.effects = append(c.effects, e)
}

// maxReusedEffects is the most effects after which the buffer is still reused, so that one large step does not pin memory.
const maxReusedEffects = 1024

// finishStep ends a step and returns its effects. Persist comes first, so that the write starts as early as possible.
func (c *Core) finishStep() []Effect {
	if c.dirty && len(c.effects) == 0 {
		c.effects = append(c.effects, Effect{})
	}
	out := c.effects
	if c.effects = out[:0]; len(out) > maxReusedEffects {
		c.effects = nil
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
