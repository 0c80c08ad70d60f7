package daemon

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/daemon/link"
	"gosentinel/internal/daemon/metrics"
	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/wire/command"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/outbox"
	"gosentinel/sentinel/status"
)

// machine is the core as the loop drives it: *sentinel.Core, or that wrapped by
// a recorder. Only the loop's goroutine may call it, but for Look.
type machine interface {
	Start() []sentinel.Effect
	Step(now sentinel.Stamp, in sentinel.Input) []sentinel.Effect
	NextDeadline() time.Duration
	Connections() int
	Reattaching() bool
	StrictDurability() bool
	Durable() (conf.State, sentinel.Seq)
	RequiredSeq() sentinel.Seq
	// Look is called by many at once, while nothing else is.
	Look(dst []byte, now sentinel.Stamp, cmd *command.Command, args [][]byte, proto int) ([]byte, bool)
}

// frontend is the listener as the loop uses it. No method may block.
type frontend interface {
	requester
	// Publish sends a message to the subscribers of a channel.
	Publish(channel, payload string)
	// Show says what the View answers for a master from now on; host and port
	// are ignored if it is gone.
	Show(master, host string, port int, gone bool)
	// Silence has all that clients and peers ask wait, or no longer.
	Silence(on bool)
	// Reserve says how many descriptors our own connections take at most.
	Reserve(n int)
	// Beat says that the loop turned.
	Beat()
}

// links are the outgoing connections as the loop uses them: *link.Set.
type links interface {
	Dial(o link.DialOptions)
	Send(id, tag uint64, cmds [][]string)
	Hangup(id uint64)
	CheckAcks(id uint64)
	Flush()
	// Wait waits for events, for a moment, or for Wake.
	Wait(until time.Time)
	// Tell tells the Sink what happened.
	Tell()
	// Wake ends Wait; any goroutine may call it.
	Wake()
	Close()
}

// watcher is who follows what happens. Its methods must not block.
type watcher interface {
	Event(e event.Event)
	Report(r *status.Report)
}

// nodeOptions are what a node needs. MakeCore, Clock, Log, SetLogLevel, Exit and
// ConfigFile must be set; all else has a use when zero.
type nodeOptions struct {
	MakeCore func(now sentinel.Stamp) (machine, error)
	Clock    *clock // the time of inputs
	Log      *slog.Logger
	// SetLogLevel carries out SENTINEL CONFIG SET loglevel.
	SetLogLevel func(level string)
	// Exit ends the process; it flushes the log first.
	Exit func(code int)

	// ConfigFile is the absolute path of the main config file, StateFile that
	// of `sentinel state-config-file` or "".
	ConfigFile, StateFile string
	// Values are the general directives, for the rewrite.
	Values conf.Values
	// Users gives the users' lines of this moment (C-95); nil gives none. It
	// is called on the persister's goroutine.
	Users func() []string
	// LoginRequired reports whether clients must authenticate. It must not block; nil leaves that to the core.
	LoginRequired func() bool
	// Hears receives each state that is about to be written, on the persister's goroutine. It may be
	// nil.
	Hears func(*conf.State)
	// Umask is that of the process at its start (C-106).
	Umask fs.FileMode
	// Trusted are the users whose files may be taken for ours.
	Trusted safefile.Owners
	// KeepOwner is set if the next start needs the config file to have the same owner.
	KeepOwner bool
	// Reserves is set if the loaded state needs disk space in reserve.
	Reserves bool

	// Watcher receives events and reports. It and Metrics may be nil.
	Watcher watcher
	Metrics *metrics.Process

	// Link says how instances are dialled; Link.Sink is set by the node.
	Link link.Options
	// Names judges the certificates of links. It may be nil.
	Names *nameGate
	// Lookup resolves host names; nil is the system's resolver.
	Lookup lookupFunc

	disk  safefile.Disk                     // nil is the real one; tests put in a failing one
	links func(link.Options) (links, error) // nil makes a link.Set
}

// node owns the core and everything that the core asks for: it is the running
// half of the daemon. attach and run are called once each, in this order.
type node struct {
	core        machine
	clock       *clock
	log         *slog.Logger
	setLogLevel func(level string)
	exit        func(code int)

	inbox      *inbox
	frontend   frontend
	submitters []*submitter // of all that ask; they do not change while the node runs
	clients    *submitter   // that of frontend
	links      links
	names      *nameGate
	persister  *persister
	probe      saveResult // with which persister began
	resolver   *resolver
	scripts    *scripts

	// hand is the loop's, but while that waits: then others may look at core.
	hand sync.RWMutex

	watcher   watcher
	metrics   *metrics.Process
	observers *observer.Guard // around every call of watcher and metrics

	loginRequired func() bool // see nodeOptions
	alive         func()      // called at each turn

	// What only the loop touches, but for what Look reads.
	outbox outbox.Outbox
	dirt   dirt
	ring   crashRing

	items    []item             // taken out of inbox
	requests []sentinel.Request // the same; those up to served have been handled
	served   int

	fromPeers []sentinel.Request // the same, of peers; empty between turns

	calmAt    time.Duration // something happens until then; see eventful
	clientsAt time.Duration // clients' commands are not handled before

	kept   int    // connections that the front was told of
	ready  func() // nil once called
	exited bool   // the core asked for the end
}

// newNode makes the running half of the daemon, the core after it is known
// whether the config file can be written. The caller makes the front listener
// with the node as its backend, gives it to attach, and calls run.
//
// Rule: E-45.
func newNode(o nodeOptions) (*node, error) {
	if o.MakeCore == nil || o.Clock == nil || o.Log == nil || o.SetLogLevel == nil || o.Exit == nil || o.ConfigFile == "" {
		return nil, errors.New("node: a required option is missing")
	}
	n := &node{
		clock: o.Clock, log: o.Log, setLogLevel: o.SetLogLevel, exit: o.Exit,
		watcher: o.Watcher, metrics: o.Metrics, loginRequired: o.LoginRequired, alive: func() {},
		observers: observer.NewGuard("metrics or event reporting", o.Log),
	}
	if o.links == nil {
		o.links = func(o link.Options) (links, error) { return link.New(o) }
	}
	o.Link.Sink = n.happened
	if n.names = o.Names; n.names != nil {
		o.Link.Admit = func(d link.DialOptions, leaf *x509.Certificate) error {
			return n.names.admit(n.clock.now().Mono, d, leaf)
		}
	}
	var err error
	if n.links, err = o.links(o.Link); err != nil {
		return nil, err
	}
	n.inbox = newInbox(n.links.Wake)
	if o.disk == nil {
		o.disk = safefile.OSDisk{Trusted: o.Trusted}
	}
	n.persister = &persister{
		writer:   safefile.NewWriter(o.disk, o.Umask, o.Log),
		log:      o.Log,
		path:     o.ConfigFile,
		values:   o.Values,
		users:    o.Users,
		hears:    o.Hears,
		reserves: o.Reserves,
		jobs:     make(chan saveJob, 1),
		report:   func(r saveResult) { n.inbox.put(item{saved: &r}) },
	}
	if o.KeepOwner {
		n.persister.writer.KeepOwner()
	}
	if o.StateFile != "" {
		n.persister.path = o.StateFile
	}
	n.probe = n.persister.start()
	if n.core, err = o.MakeCore(n.clock.now()); err != nil {
		return nil, err
	}
	report := func(in sentinel.Input) { n.inbox.put(item{input: in}) }
	n.resolver = newResolver(o.Lookup, func(r sentinel.Resolved) { report(r) })
	n.scripts = newScripts(report)
	n.clients = n.newSubmitter()
	n.hand.Lock() // for the loop that is to begin
	return n, nil
}

// attach gives the node its listener. It must come before run.
func (n *node) attach(f frontend) { n.frontend, n.clients.from = f, f }
