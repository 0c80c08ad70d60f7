package serverd

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

const (
	// patience bounds the waits that end immediately unless the test fails.
	patience = 20 * time.Second

	withAOF       = "appendonly yes\nsave ''\n"
	withSnapshots = "save 60 1\n"
	withNothing   = "save ''\n"

	manifestFile  = "appendonlydir/appendonly.aof.manifest"
	baseFile      = "appendonlydir/appendonly.aof.1.base.rdb"
	incrementFile = "appendonlydir/appendonly.aof.1.incr.aof"

	emptySnapshot = "REDIS0009\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	setCommand    = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"
	lostBlock     = "\x00\x00\x00\x00"

	// idleInfo is a master with the files of writeAppendOnly.
	idleInfo = "redis_version:7.0.0 run_id:this role:master loading:0 aof_enabled:1 aof_last_bgrewrite_status:ok " +
		"aof_last_rewrite_time_sec:-1 aof_rewrites:0 aof_base_size:18 aof_current_size:45 "
)

// fakeNode is a server or a Sentinel that records its commands. It replies OK by default.
type fakeNode struct {
	mu       sync.Mutex
	replies  map[string]func() resp.Value // by the command's first word or two
	received [][]string
}

func (n *fakeNode) on(command string, reply func() resp.Value) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.replies[command] = reply
}

func (n *fakeNode) set(command string, reply resp.Value) {
	n.on(command, func() resp.Value { return reply })
}

func (n *fakeNode) serve(args []string) []resp.Value {
	n.mu.Lock()
	n.received = append(n.received, args)
	reply := n.replies[strings.Join(args[:min(2, len(args))], " ")]
	if reply == nil {
		reply = n.replies[args[0]]
	}
	n.mu.Unlock()
	if reply == nil {
		return []resp.Value{resp.OK}
	}
	return []resp.Value{reply()}
}

// commands returns the received commands with a prefix.
func (n *fakeNode) commands(prefix string) (lines []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, args := range n.received {
		line := strings.Join(args, " ")
		if strings.HasPrefix(line, prefix) {
			lines = append(lines, line)
		}
	}
	return lines
}

// distinct leaves out the repetitions that the supervisor sends if a busy machine delays a reply.
func (n *fakeNode) distinct(prefix string) []string { return slices.Compact(n.commands(prefix)) }

// condition returns the text of a condition in the latest command.
func (n *fakeNode) condition(code string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	args := n.received[len(n.received)-1]
	k := slices.Index(args, code)
	if k < 0 {
		return ""
	}
	return args[k+1]
}

// infoReply takes name:value pairs that override those of idleInfo.
func infoReply(fields string) resp.Value {
	return resp.Str(strings.Join(strings.Fields(idleInfo+fields), "\r\n") + "\r\n")
}

func listReply(words string) resp.Value {
	var elements []resp.Value
	for _, word := range strings.Fields(words) {
		elements = append(elements, resp.Str(word))
	}
	return resp.List(elements...)
}

type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// host is a supervisor with a real data directory, a fake server and three fake Sentinels.
type host struct {
	*supervisor
	t           *testing.T
	options     Options
	dir, socket string
	server      *fakeNode
	sentinels   []*fakeNode
	log         logBuffer
	clock       time.Time // the modification time of the latest file
}

func newHost(t *testing.T) *host {
	nodes, err := testbed.NewScripted()
	require.NoError(t, err)
	t.Cleanup(func() { nodes.Close() })
	addNode := func(address string) *fakeNode {
		node := &fakeNode{replies: map[string]func() resp.Value{}}
		require.NoError(t, nodes.Serve(address, node.serve))
		return node
	}
	h := &host{t: t, dir: t.TempDir(), server: addNode("server"), clock: time.Now().Add(-time.Hour)}
	h.server.set("INFO", infoReply(""))
	conn, err := nodes.Dial(t.Context(), "", "server")
	require.NoError(t, err)
	defer conn.Close()
	h.socket = conn.RemoteAddr().String()
	h.options = Options{
		Argv: []string{"redis-server", filepath.Join(t.TempDir(), "server.conf")}, Master: "group",
		Sentinels: []string{"a:1", "b:1", "c:1"}, Log: slog.New(slog.NewTextHandler(&h.log, nil)),
		Login: func() (survey.Options, error) { return survey.Options{Dial: nodes.Dial}, nil },
	}
	for _, address := range h.options.Sentinels {
		h.sentinels = append(h.sentinels, addNode(address))
	}
	h.report("role master", h.sentinels...)
	return h
}

// report sets what some of the Sentinels reply to a registration.
func (h *host) report(fields string, sentinels ...*fakeNode) {
	for _, node := range sentinels {
		id := h.options.Sentinels[slices.Index(h.sentinels, node)]
		node.set("SENTINEL REGISTER", listReply("voters 3 id "+id+" "+fields))
	}
}

func (h *host) configure(config string) {
	common := "port 0\nreplica-announce-ip 127.0.0.1\nreplica-announce-port 7000\ndir " + h.dir + "\nunixsocket " + h.socket + "\n"
	require.NoError(h.t, os.WriteFile(h.options.Argv[1], []byte(common+config), 0o600))
}

// tryStart replaces the supervisor, and takes the steps that precede the start of the server.
func (h *host) tryStart(config string) (err error) {
	h.configure(config)
	h.supervisor, err = newSupervisor(h.options)
	require.NoError(h.t, err)
	return h.chooseData()
}

func (h *host) start(config string) { require.NoError(h.t, h.tryStart(config)) }

// poll lets the supervisor see one INFO.
func (h *host) poll(fields string) {
	h.server.set("INFO", infoReply(fields))
	_, err := h.pollData(h.t.Context())
	require.NoError(h.t, err)
}

func (h *host) loadsSnapshot() bool {
	return strings.Contains(strings.Join(h.config.arguments(""), " "), "--appendonly no")
}

func (h *host) path(name string) string { return filepath.Join(h.dir, name) }

// write gives each file a later time than the previous one, which the kernel's coarse clock would not.
func (h *host) write(name, text string) {
	require.NoError(h.t, os.MkdirAll(filepath.Dir(h.path(name)), 0o700))
	require.NoError(h.t, os.WriteFile(h.path(name), []byte(text), 0o600))
	h.clock = h.clock.Add(time.Second)
	require.NoError(h.t, os.Chtimes(h.path(name), h.clock, h.clock))
}

func (h *host) read(name string) string {
	text, err := os.ReadFile(h.path(name))
	require.NoError(h.t, err)
	return string(text)
}

func (h *host) writeAppendOnly() {
	h.write(manifestFile, "file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n")
	h.write(baseFile, emptySnapshot)
	h.write(incrementFile, setCommand)
}

// saveSnapshot has the server write a snapshot while it runs.
func (h *host) saveSnapshot(fields string) {
	h.write("dump.rdb", emptySnapshot)
	h.poll(fields + " rdb_bgsave_in_progress:1")
}

// stopCleanly has the server write a final snapshot and exit.
func (h *host) stopCleanly() {
	require.NoError(h.t, h.tryFinalSnapshot(h.t.Context()))
	h.write("dump.rdb", emptySnapshot)
	h.recordExit(0)
}

var timeSuffix = regexp.MustCompile(`-\d{8}T[^/]*`)

// layout lists the snapshots and manifests in the data directory, without the times in their names.
func (h *host) layout() string {
	var names []string
	err := fs.WalkDir(os.DirFS(h.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		isSnapshot := strings.Contains(name, "dump.rdb") && !strings.HasSuffix(name, ".gosentinel")
		if isSnapshot || strings.HasSuffix(name, manifestFile) {
			names = append(names, strings.Replace(timeSuffix.ReplaceAllString(name, ""), manifestFile, "aof", 1))
		}
		return err
	})
	require.NoError(h.t, err)
	return strings.Join(names, " ")
}

// useScript replaces the server's program.
func (h *host) useScript(text string) {
	h.options.Argv[0] = filepath.Join(h.t.TempDir(), "server")
	require.NoError(h.t, os.WriteFile(h.options.Argv[0], []byte("#!/bin/sh\n"+text+"\n"), 0o700))
}

func needServer(t *testing.T) {
	_, err := exec.LookPath("redis-server")
	if err != nil {
		t.Skip("redis-server is not installed")
	}
}
