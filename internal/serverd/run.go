package serverd

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/internal/sys/secretfile"
	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// localUser is the supervisor's ACL user. Its password is random and exists only in this process.
const localUser = membership.SupervisorUser

// Options configure Run.
type Options struct {
	Argv        []string // the server's command line
	Master      string   // the group's name
	Sentinels   []string // at least one; the others are discovered
	Passwords   []PasswordFile
	ModuleDir   string // or ""
	HTTP        string // the address of the probes, or ""
	FormingFile string // lets an empty cluster node start while it exists; or ""
	StopTimeout time.Duration
	Journal     timeline.Limits // an Age of 0 turns it off
	Log         *slog.Logger
	// RewriteWait is for how long after SIGTERM a master that awaits a replica's rewrite restarts StopTimeout.
	RewriteWait time.Duration
	// Login returns the current credentials and certificates for the Sentinels.
	Login func() (survey.Options, error)
	// LastBackup returns the Unix time of this host's newest good backup, membership.NoBackupYet, or 0 without a
	// schedule. It may be nil, and must not block.
	LastBackup func() int64
	// OverdueBackup returns the cause and the step of the condition backup-overdue, or "". It may be nil, and must not block.
	OverdueBackup func() (cause, step string)
	// Move makes a coordinated switchover away from the server at an address.
	Move func(ctx context.Context, from string, sentinels []string, timeout time.Duration) error
}

type supervisor struct {
	Options
	config       *serverConfig
	address      syntax.Address
	control      controlConnection
	watchers     []*secretfile.Watcher
	notReady     atomic.Pointer[string]
	filesProblem atomic.Pointer[string] // outdatedFiles at the latest poll
	configStatus atomic.Pointer[ConfigStatus]
	journal      journaling
	rewriter     rewriter
	// fullDirectory is the data directory while its disk is full, or nil.
	fullDirectory atomic.Pointer[string]
	// hasLoaded is set once the server has loaded its data.
	hasLoaded atomic.Bool
	// isShortened is set while a group's server has only the data of a shortened append-only file.
	isShortened atomic.Bool
	// isSaveOptional is set during the final save of a cluster node whose append-only file is complete.
	isSaveOptional atomic.Bool
	// mayReload is set once nothing would undo a reload of the user "default".
	mayReload atomic.Bool
	// defaultRules are the rules that the user "default" gets once the data is loaded, or nil.
	defaultRules []string

	// Only the goroutine that runs trackReadiness and then leave uses these. After leave,
	// followFinalSave takes over those that register uses.
	data        dataState
	reloader    reloader
	hostLimit   hostLimit
	runID       string
	synchronous bool // the group's mode in the latest report
	pacing      syncPacing
	fence       fencing
	stopping    bool     // the server's priority must stay 0
	known       []string // the Sentinels' addresses
	clients     map[string]*survey.Asker
	// startFailure is the zero value while the server has not failed to start.
	startFailure membership.Condition
	// mayServeAtStart says that a cluster node is starting while its shard has no other master.
	mayServeAtStart bool
	// finalOffset is the text of that condition, or "".
	finalOffset string
	// newerRevision is the text of the condition newest-revision, or "".
	newerRevision string
}

// Run supervises the server until it exits, and returns its exit status. An error means that it was
// not started. Run reaps all children of this process.
func Run(o Options) (status int, err error) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(signals)
	// The server survives a closed standard output, and so must the process that forwards its log.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	s, err := newSupervisor(o)
	defer func() {
		if err != nil && s != nil {
			s.reportStartFailure(context.Background(), failedStart("was not started: "+err.Error(), ""))
		}
	}()
	if err != nil {
		return 0, err
	}
	if s.control.socket == "" {
		dir, err := os.MkdirTemp("", "gosentinel-")
		if err != nil {
			return 0, fmt.Errorf("cannot create the server's socket; set TMPDIR or unixsocket to a writable place: %w", err)
		}
		defer os.RemoveAll(dir)
		s.control.socket = filepath.Join(dir, "server.sock")
	}
	if o.HTTP != "" {
		listener, err := net.Listen("tcp", o.HTTP)
		if err != nil {
			return 0, fmt.Errorf("cannot serve the probes; choose another address with --http: %w", err)
		}
		defer httpserve.ServeMinimal(listener, s.routes(), o.Log).Close(0)
	}
	mayStart, err := s.awaitSafeStart(signals)
	if err != nil || !mayStart {
		return 0, err
	}
	return s.runServer(signals)
}

// runServer is Run once the server may start.
func (s *supervisor) runServer(signals <-chan os.Signal) (status int, err error) {
	err = s.chooseData()
	if err != nil {
		return 0, err
	}
	err = s.loadFence()
	if err != nil {
		return 0, err
	}
	s.openJournal()
	s.permitVectorReplay(context.Background())
	s.permitPlainBus(context.Background())
	s.logBusSettings(s.config)
	lines := append(slices.Concat(s.config.bufferDefaults(), s.config.lines), "unixsocket "+syntax.RedisWord(s.control.socket),
		"user "+localUser+" on "+acl.HashRule(s.control.password)+" +info +client|setname +config|get +config|set +acl|setuser +acl|deluser +shutdown +replicaof +bgrewriteaof +client|pause +client|unpause\n")
	staleSocket := modifiedAt(s.control.socket)
	log := s.config.newLog()
	server, err := startChild(s.config.program, s.config.arguments(s.address.Host), strings.Join(lines, "\n"), &log.output)
	if err != nil {
		return 0, err
	}
	started := "started the server as a replica"
	if s.config.isNode() {
		started = "started the node"
	}
	s.Log.Info(started, "pid", server.Pid, "group", s.Master, "address", s.address.String())
	running, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		s.restoreDefaultUser(running)
		s.mayReload.Store(true)
	}()
	status = s.supervise(running, server, signals)
	if status != 0 && !s.data.loaded && !s.stopping {
		listened := modifiedAt(s.control.socket).After(staleSocket)
		crash := log.crashCause()
		if crash == "" {
			s.logRefusal(log, status)
		}
		s.handleFailedStart(running, status, listened, crash)
		return status, nil
	}
	// A replica exits when it cannot write its append-only file. The Sentinels see only a refused connection.
	if status != 0 && !s.stopping && s.checkDisk() {
		s.reportStartFailure(running, failedStart(fmt.Sprintf("exited with status %d", status), "Read its log, and start it again"))
	}
	return status, nil
}

// newSupervisor returns a supervisor even with an error if it knows the address under which to report that.
func newSupervisor(o Options) (*supervisor, error) {
	config, err := o.readConfig()
	if err != nil {
		return nil, err
	}
	address, err := config.address()
	if err != nil {
		return nil, err
	}
	s := &supervisor{
		Options: o, config: config, address: address,
		control: controlConnection{socket: config.value("unixsocket"), password: rand.Text(), busy: make(chan struct{}, 1)},
		known:   o.Sentinels, clients: map[string]*survey.Asker{}, pacing: syncPacing{started: time.Now()},
	}
	s.hostLimit = hostLimit{system: os.DirFS("/"), bytes: config.recordedLimit()}
	config.addHostLimit(s.hostLimit.bytes)
	s.reloader = reloader{certificates: filewatch.New(config.tlsFiles()...), pending: map[string]*reload{}, seen: config.text(), processed: config.text()}
	s.reloader.fileSizes = config.fileSizes
	s.configStatus.Store(&ConfigStatus{})
	starting := "the server is starting"
	s.notReady.Store(&starting)
	s.filesProblem.Store(new(string))
	err = cmp.Or(s.checkNode(), s.loadPasswords())
	if err != nil {
		return s, err
	}
	return s, s.permitReplay()
}

func (s *supervisor) supervise(running context.Context, server *child, signals <-chan os.Signal) int {
	running, exited := context.WithCancel(running)
	defer exited()
	leaving, skipLeave := context.WithCancel(running)
	defer skipLeave()
	serving, beginStop := context.WithCancel(running)
	defer beginStop()
	go s.keepJournal(running)
	go s.repairAppendOnly(serving)
	var workers sync.WaitGroup
	hasAbandonedSave := false
	if s.config.isNode() {
		go s.copyTable(running, s.config.tablePath())
	}
	if s.config.syncsFiles() {
		files := s.data.files
		workers.Go(func() { s.trackSynced(running, files) })
	}
	workers.Go(func() {
		s.trackReadiness(serving)
		if running.Err() == nil {
			s.leave(leaving)
			pid := s.data.lastInfo["process_id"]
			workers.Go(func() {
				if s.followFinalSave(running, pid) {
					s.Log.Info("abandoning the final snapshot, because the shard is down; the next start loads the append-only file")
					hasAbandonedSave = server.Kill() == nil
				}
			})
			s.stopWithSnapshot(running)
		}
		// A server refuses to stop while it cannot save its data. Killing it is left to the service manager.
		for running.Err() == nil {
			_ = server.Signal(syscall.SIGTERM)
			pause(running, slowPoll)
		}
	})
	for {
		select {
		case status := <-server.exited:
			s.Log.Info("the server has exited", "status", status)
			exited()
			workers.Wait()
			s.recordExit(status)
			if status == 0 {
				s.claimCleanStop()
			}
			if hasAbandonedSave {
				return 0
			}
			return status
		case received := <-signals:
			switch {
			case received == syscall.SIGINT && serving.Err() != nil:
				skipLeave()
			case received == syscall.SIGINT || received == syscall.SIGTERM:
				beginStop()
			default:
				_ = server.Signal(received) // it fails only if the server has exited
			}
		}
	}
}

// serverReplyTimeout covers a server that is blocked by several slow fsyncs, as in a role change.
// A server that has exited closes the connection, so that causes no wait.
const serverReplyTimeout = 10 * time.Second

// command runs one command on the server.
func (s *supervisor) command(ctx context.Context, words ...string) (resp.Value, error) {
	ctx, cancel := context.WithTimeout(ctx, serverReplyTimeout)
	defer cancel()
	return s.control.do(ctx, words...)
}

func (s *supervisor) info(ctx context.Context) (replication.Info, error) {
	answer, err := s.command(ctx, "INFO")
	var info replication.Info
	info.Read(answer.Str)
	return info, err
}

func (s *supervisor) infoFields(ctx context.Context) (reply.Fields, error) {
	answer, err := s.command(ctx, "INFO")
	return reply.InfoFields(answer.Str), err
}
