package daemon

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"runtime"

	"gosentinel/conf"
	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/link"
	"gosentinel/internal/daemon/listener"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/daemon/metrics"
	"gosentinel/internal/daemon/process"
	"gosentinel/internal/daemon/trace"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// defaultPidFile is where a daemon writes its pid if nothing else is said.
//
// Rule: C-126.
const defaultPidFile = "/var/run/redis.pid"

// assemble does everything from the banner to the listening sockets and puts
// the parts together.
//
// Rule: C-118; the order is that of 7.2.4.
func (s *startup) assemble() (*service, error) {
	pid := os.Getpid()
	s.log.Info("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo")
	s.log.Info(fmt.Sprintf("Redis version=%s, bits=64, commit=00000000, modified=0, pid=%d, just started", conf.RedisVersion, pid))
	s.log.Info(fmt.Sprintf("gosentinel %s, %s", Version, runtime.Version()))
	s.log.Info("Configuration loaded")
	if !process.ValidLocale(s.set.LocaleCollate) {
		return nil, abort{"Failed to configure LOCALE for invalid locale name."}
	}
	if s.set.SyslogEnabled {
		s.sink.SetSyslog(logging.NewSyslog(s.set.SyslogIdent, s.set.SyslogFacility, pid))
	}
	s.log.Info("monotonic clock: POSIX clock_gettime")
	maxClients, ok := process.RaiseFileLimit(s.set.MaxClients, s.log)
	if !ok {
		return nil, abort(nil)
	}
	p := &service{startup: s, history: history.New()}
	p.reports = newHistoryFeed(p.history, s.log)
	s.writePid()
	if title, ok := s.set.Title(s.args[0], s.conf.File); ok && s.set.SetProcTitle {
		s.title.Set(title)
	}
	s.log.Info(fmt.Sprintf("Running mode=sentinel, port=%d.", s.shownPort()))
	process.WarnBacklog(s.set.TCPBacklog, s.log)
	table, err := commandTable(s.set.Renames)
	if err != nil {
		return nil, err
	}
	aclFile := s.absolute(s.set.ACLFile)
	users, err := loadUsers(s.conf, aclFile, table, s.log)
	if err != nil {
		return nil, err
	}
	applyPasswordFiles(users, s.conf.State.SecretFiles, s.log)
	if warning := openWarning(s.conf, users); warning != "" {
		s.log.Warn("WARNING: " + warning)
	}
	if err := s.loadTLS(); err != nil {
		return nil, err
	}
	s.openNameGate()
	// A second start on the same port must fail as in Redis Sentinel, so that error comes first.
	cloneErr := checkClone(&s.conf.State, survey.Options{TLS: s.tls.following()})
	if p.endpoints, err = openEndpoints(s.set, s.tls, s.log); err != nil {
		return nil, err
	}
	if cloneErr != nil {
		closeEndpoints(p.endpoints)
		return nil, cloneErr
	}
	if err := p.openExternal(); err != nil {
		closeEndpoints(p.endpoints)
		return nil, err
	}
	return p, s.connect(p, table, users, maxClients)
}

// writePid writes the pid file, if there is to be one.
//
// Rule: C-126, C-99.
func (s *startup) writePid() {
	if s.from.Daemon && s.set.PidFile == "" {
		s.set.PidFile = defaultPidFile
		s.change("pidfile", defaultPidFile)
	}
	if s.set.PidFile != "" {
		s.removePid = process.WritePIDFile(s.set.PidFile, s.trusted, s.log)
	}
}

// change sets a directive whose value startup has determined, so that the rewrite saves it.
//
// Rule: C-99.
func (s *startup) change(name, value string) {
	if values, err := s.conf.Values.With(name, value); err == nil {
		s.conf.Values = values
	}
}

// shownPort is the port that log and INFO show.
func (s *startup) shownPort() int {
	if s.set.Port == 0 {
		return s.set.TLS.Port
	}
	return s.set.Port
}

// connect makes the core, the node around it and the listener.
func (s *startup) connect(p *service, table *command.Table, users *acl.Users, maxClients int) error {
	if s.manager.Found {
		s.change("supervised", s.manager.Mode)
	}
	ctx, stop := context.WithCancel(context.Background())
	p.ctx, p.stop = ctx, stop
	var server *listener.Server
	var err error
	var core *sentinel.Core
	var counters *metrics.Process
	if len(s.conf.State.HTTP) > 0 {
		counters = metrics.NewProcess()
	}
	p.members = s.openMembers()
	p.node, err = newNode(nodeOptions{
		MakeCore:    func(now sentinel.Stamp) (machine, error) { return s.makeCore(p, now, &core) },
		Clock:       newClock(),
		Log:         s.log,
		SetLogLevel: func(level string) { s.sink.SetLevel(level) },
		Exit:        p.exit,

		ConfigFile:    s.conf.File,
		StateFile:     s.absolute(s.conf.State.StateFile),
		Values:        s.conf.Values,
		Users:         func() []string { return server.UserLines() },
		LoginRequired: func() bool { return server.LoginRequired() },
		Hears:         func(state *conf.State) { p.proxies.UpdateState(state); p.members.update(state) },
		Umask:         s.umask,
		Trusted:       s.trusted,
		KeepOwner:     s.needsConfigOwner(),
		Reserves:      needsReserve(&s.conf.State),
		Watcher:       p,
		Metrics:       counters,

		Link:  link.Options{Source: s.set.BindSourceAddr, TLS: s.tls.forLinks(), FileLimit: process.OpenFileLimit},
		Names: s.tls.gate(),
	})
	if err != nil {
		return abort{err.Error()}
	}
	options := listenerOptions(s.set)
	options.Backend = backend{p.node}
	options.Table, options.Users, options.Log = table, users, s.log
	options.Shutdown = p.stop
	options.RejectedHello = (&rejectedProxies{report: func(in sentinel.ProxyRejected) { p.node.inbox.put(item{input: in}) }}).note
	options.Proxy = p.proxies.Command
	p.reports.isCluster = newLookout(p.node, core).hasCluster
	options.History = func(args [][]byte) resp.Value { return p.reports.command(args, server.Shows) }
	options.Settings = func(args [][]byte) resp.Value { return p.node.settings(core, args) }
	options.Reloader = newReloader(p, core, table)
	options.SaveUsers = s.conf.State.StateFile != "" && s.set.ACLFile == ""
	options.External, options.TranslatedUser = s.conf.State.ExternalAddresses, s.conf.State.TranslatedUser
	options.MaxClients = maxClients
	options.FileLimit = process.OpenFileLimit
	options.ACLFile = s.absolute(s.set.ACLFile)
	options.Facts = s.facts(p.endpoints)
	if server, err = listener.New(options); err != nil {
		return abort{err.Error()}
	}
	p.server = server
	p.node.attach(server)
	p.node.updateStateFile(s.conf, table)
	s.makeWeb(p, core)
	if p.doors != nil {
		p.events = newEventFeed(p.doors.server, s.log)
	}
	return nil
}

// makeCore makes the core and, if that is wanted, a recorder around it.
//
// Rule: ADR 0003.
func (s *startup) makeCore(p *service, now sentinel.Stamp, made **sentinel.Core) (machine, error) {
	seed := randomSeed()
	core, err := sentinel.New(now, s.conf.State, seed)
	*made = core
	if gate := s.tls.gate(); gate != nil {
		gate.core = core
	}
	if err != nil || s.conf.State.TraceFile == "" {
		return core, err
	}
	path := s.absolute(s.conf.State.TraceFile)
	s.log.Info("Recording a trace to " + path)
	p.recorder = trace.NewRecorder(core, now, s.conf.State, seed, trace.Options{
		Path: path, Size: s.conf.State.TraceSize, Version: Version,
		Log: func(text string) { s.log.Warn(text) },
	})
	return p.recorder, nil
}

// facts are what INFO tells about the process.
func (s *startup) facts(endpoints []endpoint) listener.Facts {
	return listener.Facts{
		RedisVersion: conf.RedisVersion,
		Version:      Version,
		BuildID:      buildID(),
		RunID:        randomHex(20),
		Supervised:   s.manager.Name(),
		Port:         s.shownPort(),
		ConfiguredHz: s.set.Hz,
		Executable:   s.executable(),
		ConfigFile:   s.conf.File,
		Listeners:    endpointTexts(endpoints),
		Valkey:       s.valkeyFacts(),
	}
}

// listenerOptions are the settings of the listener that need no other part.
func listenerOptions(set *conf.Settings) listener.Options {
	return listener.Options{
		ProtectedMode:    set.ProtectedMode,
		Timeout:          set.Timeout,
		TCPKeepalive:     set.TCPKeepalive,
		QueryBufferLimit: set.QueryBufferLimit,
		ProtoMaxBulkLen:  set.ProtoMaxBulkLen,
		OutputNormal:     listener.OutputLimit(set.OutputNormal),
		OutputPubSub:     listener.OutputLimit(set.OutputPubSub),
		ACLLogMaxLen:     int(set.ACLLogMaxLen),
		CertificateUsers: certificateUsers(&set.TLS),
	}
}

// backend gives the node's commands the type that the node knows.
type backend struct{ node *node }

// Submit queues commands of one connection.
func (b backend) Submit(batch []listener.Request) bool {
	requests, peer := make([]sentinel.Request, len(batch)), true
	for i, r := range batch {
		peer = peer && r.Peer
		requests[i] = sentinel.Request{ID: sentinel.ReqID(r.ID), Client: clientOf(&r), Command: r.Command, Args: r.Args, MayVote: r.MayVote}
		requests[i].NotExecutable = notExecutable(requests[i].ScriptPaths())
	}
	if peer && len(batch) > 0 {
		return b.node.clients.SubmitAsPeer(batch[0].Conn, requests)
	}
	return b.node.clients.Submit(requests)
}

// CanLook tells whether Look may answer a command.
func (b backend) CanLook(cmd *command.Command) bool { return sentinel.CanLook(cmd) }

// Look answers a command that changes nothing.
func (b backend) Look(dst []byte, cmd *command.Command, args [][]byte, proto int) ([]byte, bool) {
	return b.node.Look(dst, cmd, args, proto)
}

// notExecutable returns the scripts that this process may not run. It checks the file system on the
// connection's goroutine, so that it delays no other client.
//
// Rule: K-2.10.
func notExecutable(scripts []string) (paths []string) {
	for _, path := range scripts {
		if !(osHost{}).Executable(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// randomSeed seeds the core's chance.
func randomSeed() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:])
	return binary.LittleEndian.Uint64(b[:])
}

// randomHex is n random bytes in hex.
func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return hex.EncodeToString(b)
}
