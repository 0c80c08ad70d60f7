package launcher

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/daemon/logging"
	"gosentinel/internal/daemon/process"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/sys/children"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/platform"
)

const (
	restartDelay    = 100 * time.Millisecond // between the end of a child and the next one; doubled each time
	maxRestartDelay = 5 * time.Second
	maxListenDelay  = 10 * time.Second // the same for an address that is in use
	proxyLives      = 10 * time.Second // who has lived for so long has not failed at its start

	// proxyDrain is the default `drain` of a child. It equals the time that the Sentinel gives its
	// own clients at shutdown, and is short because the proxy accepts no clients meanwhile.
	proxyDrain = 500 * time.Millisecond
	// proxyKill is how much later than that a child is killed.
	proxyKill = proxyd.FinishTimeout + time.Second

	parentFile = 3 // the child's descriptor that ends with the parent

	// borrowedEnv carries proxyd.Settings.BorrowedCertificate, which is not an option, to a child.
	borrowedEnv = "GOSENTINEL_PROXY_BORROWED_CERTIFICATE"
	// borrowedLoginEnv does the same for proxyd.Settings.BorrowedLogin.
	borrowedLoginEnv = "GOSENTINEL_PROXY_BORROWED_LOGIN"

	childRole       = "proxy" // the value of process.RoleEnv in a child
	firstListenerFD = 4       // the first of those that it listens on
)

// proxy supervises one proxy of sentinel.conf. It owns the listening sockets and passes them
// to a child process, which serves the clients.
//
// Rule: P-2.
type proxy struct {
	id     string
	first  conf.ProxyLine
	set    proxyd.Settings // what the lines say; the child reads them itself
	listen []string        // addresses
	doors  []string        // these, and those that the child opens itself
	lines  [][]string      // all others
	own    [][]string      // what the lines leave out, and is said before them, as the last one wins

	named                bool // a `cluster` line has a cluster's name instead of addresses
	serverKey, clientKey bool // it inherits tls-key-file, and the key for outgoing connections

	mu        sync.Mutex        // guards the next four fields
	current   [][]string        // inherited lines that can change: credentials and cluster nodes
	cluster   string            // name of the watched cluster that it serves, if any
	nodes     []string          // the last known nodes of that cluster
	passwords map[string]string // the last usable content of passwordFiles, by inline option

	passwordFiles proxyd.PasswordFiles // those that its own lines name

	change chan struct{} // has room for one: the child is to be told that text gives something else

	child atomic.Pointer[net.UnixConn] // where the child is asked; nil = there is none
	mute  atomic.Pointer[net.UnixConn] // the child that did not reply to the last poll, or nil
}

// run keeps the address until ctx ends, and returns when the child has ended.
func (k *proxy) run(ctx context.Context, log *slog.Logger) {
	doors := k.open(ctx, log)
	defer closeFiles(doors)
	tls := k.effective().TLS
	go k.watch(ctx, filewatch.New(tls.Files()...), log)
	k.awaitCluster(ctx, log)
	for gap := restartDelay; ctx.Err() == nil; gap = min(2*gap, maxRestartDelay) {
		began := time.Now()
		how := k.serve(ctx, doors, log)
		if time.Since(began) >= proxyLives {
			gap = restartDelay
		}
		// A service manager that ends us may have told the child first: then that is no news.
		if wait(ctx, gap) {
			log.Warn("Proxy " + k.id + ": process exited (" + how + "); restarting it")
		}
	}
}

// awaitCluster waits until the nodes of a cluster that is given by name are known. An unknown name
// does not fail the Sentinel's startup, because a cluster can be added and removed at run time.
func (k *proxy) awaitCluster(ctx context.Context, log *slog.Logger) {
	known := func() bool { return !k.named || len(k.effective().Cluster) > 0 }
	if !known() {
		log.Warn("Proxy " + k.id + ": this Sentinel does not monitor a cluster named '" + k.clusterName() + "'; the proxy starts once it does")
	}
	for !known() && wait(ctx, filewatch.Interval) {
	}
}

// clusterName returns the name of the watched cluster that the proxy serves, or "".
func (k *proxy) clusterName() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.cluster
}

// open listens at all addresses, or none: a client that comes to one waits for the child.
// While that fails it is tried again, until ctx ends.
func (k *proxy) open(ctx context.Context, log *slog.Logger) []*os.File {
	told := ""
	for gap := restartDelay; ; gap = min(2*gap, maxListenDelay) {
		var doors []*os.File
		var err error
		for _, addr := range k.listen {
			var f *os.File
			if f, err = proxyd.Listen(addr, k.set.SocketMode); err != nil {
				break
			}
			doors = append(doors, f)
		}
		if err == nil {
			return doors
		}
		closeFiles(doors)
		if err.Error() != told {
			told = err.Error()
			log.Warn("Proxy " + k.id + ": cannot open the listening socket; retrying: " + told)
		}
		if !wait(ctx, gap) {
			return nil
		}
	}
}

// serve runs one child and tells how it ended. When ctx ends the child sees the end of
// parentFile, as it does when we are killed.
func (k *proxy) serve(ctx context.Context, doors []*os.File, log *slog.Logger) string {
	for _, f := range doors {
		err := proxyd.ResumeListener(f) // the previous child may have exited while it was isolated
		if err != nil {
			return err.Error()
		}
	}
	ours, theirs, err := pair()
	if err != nil {
		return err.Error()
	}
	defer ours.Close()
	defer theirs.Close()
	defer k.child.Store(nil)
	out := &proxyLog{log: log, prefix: "Proxy " + k.id + ": "}
	cmd := exec.CommandContext(ctx, platform.Executable()) // of our version, whatever has been installed since
	cmd.Args = []string{os.Args[0] + " proxy " + k.id}
	cmd.Env = append(os.Environ(), process.RoleEnv+"="+childRole)
	cmd.Env = append(cmd.Env, borrowedEnv+"="+strconv.FormatBool(k.clientKey), borrowedLoginEnv+"="+strconv.FormatBool(k.borrowsLogin()))
	cmd.Stdin = bytes.NewReader(k.text())
	cmd.Stdout, cmd.Stderr = out, out
	cmd.ExtraFiles = append([]*os.File{theirs}, doors...)
	cmd.Cancel = ours.Close
	cmd.WaitDelay = max(k.set.Drain, proxyDrain) + proxyKill
	if err := children.Start(cmd); err != nil {
		return err.Error()
	}
	k.child.Store(ours)
	log.Info(out.prefix + "process " + strconv.Itoa(cmd.Process.Pid) + " serves " + strings.Join(slices.Concat(k.listen, k.set.TLS.Listen), " "))
	if err := children.Wait(cmd); cmd.ProcessState == nil {
		return err.Error()
	}
	return cmd.ProcessState.String()
}

// watch tells the child of another login, and of other files that the lines name, as certificates are, until ctx ends.
//
// Rule: P-8, R-6.
func (k *proxy) watch(ctx context.Context, files filewatch.Watcher, log *slog.Logger) {
	poll := time.Tick(filewatch.Interval)
	for due := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-k.change:
			due = true
		case <-poll:
			reloaded := k.pollPasswords(log)
			due = files.Changed() || reloaded || due
		}
		if due {
			_, err := k.ask(proxyd.TakeSettings, string(k.text()))
			due = err != nil // one that is being started may have read what was
		}
	}
}

// pollPasswords reads the files without holding mu, so that a stalled disk cannot delay the
// Sentinel's saves, which call UpdateState.
func (k *proxy) pollPasswords(log *slog.Logger) bool {
	if !k.passwordFiles.Poll(log, "Proxy "+k.id+": ") {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.passwords = k.passwordFiles.Passwords()
	return true
}

// wait reports false if ctx ends before the time is over.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

func closeFiles(files []*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}

// ChildMain runs a supervised proxy and returns its exit status. It reads the settings from
// standard input, so that passwords appear in neither the process list nor a file.
//
// Rule: P-2.
func ChildMain(stdout io.Writer) int {
	process.SetCommandName("sentinel-proxy")
	log := slog.New(slog.NewTextHandler(stdout, nil))
	set, err := proxyd.Parse([]string{platform.StdinPath})
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		if set.Parent, err = unixConn(os.NewFile(parentFile, "parent")); err != nil {
			log.Error(err.Error())
			return 1
		}
		set.ParentGone, set.BorrowedCertificate = stop, os.Getenv(borrowedEnv) == "true"
		set.BorrowedLogin = os.Getenv(borrowedLoginEnv) == "true"
		err = proxyd.Run(ctx, set, nil, log)
	}
	if err != nil {
		log.Error(err.Error())
		return 1
	}
	return 0
}

// proxyLog makes lines of our log of what a child prints.
type proxyLog struct {
	log    *slog.Logger
	prefix string
	part   []byte // a line whose end has not come yet
}

func (w *proxyLog) Write(b []byte) (int, error) {
	w.part = append(w.part, b...)
	for {
		line, rest, whole := bytes.Cut(w.part, []byte{'\n'})
		if !whole && len(line) < logging.MaxMessage {
			return len(b), nil
		}
		level, text := readLogged(string(line))
		w.log.Log(context.Background(), level, w.prefix+text)
		w.part = rest
	}
}

// readLogged takes a line of slog.TextHandler apart: its level, and its message with what is
// behind that. What has another form, as the last words of a crash, is a warning.
func readLogged(line string) (slog.Level, string) {
	_, rest, _ := strings.Cut(line, " level=")
	name, text, ok := strings.Cut(rest, " msg=")
	var level slog.Level
	if !ok || !strings.HasPrefix(line, "time=") || level.UnmarshalText([]byte(name)) != nil {
		return logging.LevelWarning, line
	}
	if quoted, err := strconv.QuotedPrefix(text); err == nil {
		message, _ := strconv.Unquote(quoted) // it is one
		text = message + text[len(quoted):]
	}
	return level, text
}
