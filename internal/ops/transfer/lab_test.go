package transfer

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/redcon"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const patience = time.Minute

// TestMain runs more tests together than there are cores, because they mostly wait for the servers' timers.
func TestMain(m *testing.M) {
	err := flag.Set("test.parallel", "8") // the command line overrides it
	if err != nil {
		panic(err)
	}
	m.Run()
}

// lab is a group or a cluster of real servers, with a scripted Sentinel.
type lab struct {
	t       *testing.T
	bed     *testbed.Bed
	servers []node // of a group, the master first
	options Options
	// onText, if set, sees every notice, prompt and line of progress.
	onText func(string)

	mu      sync.Mutex
	replies map[string]reply.Fields // by subcommand of SENTINEL; one without an entry is unknown
	calls   []string                // the subcommands that have changed something
	texts   []string
	// maintenanceSeconds is the period of the latest MAINTENANCE ON.
	maintenanceSeconds int
}

type node struct {
	*testbed.Redis
	t *testing.T
}

func newLab(t *testing.T) *lab { return newLabOf(t, testbed.Find("")) }

func newLabOf(t *testing.T, programs testbed.Programs) *lab {
	if programs.Redis == "" || programs.Release.Before(7, 0) {
		t.Skip("skipped for want of redis-server 7.0 or later")
	}
	t.Parallel()
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	l := &lab{t: t, bed: bed, replies: map[string]reply.Fields{"MAINTENANCE": {"maintenance": "no"}, "SYNC": {"state": "off"}}}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", bed.Port()))
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go redcon.Serve(listener, l.serve, nil, nil)
	l.options = Options{Name: "m", Sentinels: []string{listener.Addr().String()}, Progress: l.show, Notice: l.show}
	l.options.Confirm = func(plan string) error {
		l.show(plan)
		return nil
	}
	return l
}

// newGroup starts a master with that many replicas.
func newGroup(t *testing.T, replicas int, lines ...string) *lab {
	l := newLab(t)
	l.startGroup(replicas, lines...)
	return l
}

func (l *lab) startGroup(replicas int, lines ...string) {
	master := l.start("master", lines...)
	l.servers = []node{master}
	l.replies["MASTER"] = master.entry()
	for k := range replicas {
		l.servers = append(l.servers, l.start(fmt.Sprint("replica", k), append(lines, fmt.Sprint("replicaof 127.0.0.1 ", master.Port))...))
	}
	l.awaitReplicas()
}

func (l *lab) awaitReplicas() {
	l.until(func() bool {
		return strings.Count(l.master().do("INFO", "replication").Str, "state=online") == len(l.servers)-1
	})
	l.master().do("PUBLISH", "ack", "now")
}

// startCluster starts two masters with half of the slots each. The key a is on the second, and b on the first.
func (l *lab) startCluster(lines ...string) {
	for k, slots := range [][2]string{{"0", "8191"}, {"8192", "16383"}} {
		bus := strconv.Itoa(l.bed.Port())
		n := l.start(fmt.Sprint("node", k), append(lines, "cluster-enabled yes", "cluster-port "+bus)...)
		n.do("CLUSTER", "ADDSLOTSRANGE", slots[0], slots[1])
		l.servers = append(l.servers, n)
		l.master().do("CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(n.Port), bus)
		l.options.ClusterSeeds = append(l.options.ClusterSeeds, n.Addr())
	}
	for _, n := range l.servers {
		l.until(func() bool { return strings.Contains(n.do("CLUSTER", "INFO").Str, "cluster_state:ok") })
	}
}

func (l *lab) start(name string, lines ...string) node {
	r, err := l.bed.Redis(name, testbed.RedisOptions{Lines: append([]string{"enable-debug-command yes", "hz 100"}, lines...)})
	require.NoError(l.t, err)
	return node{r, l.t}
}

func (l *lab) master() node { return l.servers[0] }

func (l *lab) until(condition func() bool) {
	l.t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(poll) {
		require.True(l.t, time.Now().Before(deadline), "the condition is not met")
	}
}

func (l *lab) serve(c redcon.Conn, command redcon.Command) {
	words := strings.Fields(fmt.Sprintf("%s", command.Args)[1:])
	words[len(words)-1] = strings.TrimSuffix(words[len(words)-1], "]")
	if words[0] != "SENTINEL" {
		c.WriteError("ERR unknown command")
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	fields, isKnown := l.replies[words[1]]
	switch {
	case words[1] == "REPLICAS":
		c.WriteArray(len(l.servers))
		for _, n := range l.servers[1:] {
			c.WriteAny(map[string]string(n.entry()))
		}
		c.WriteAny(map[string]string{"ip": "127.0.0.1", "port": "0"})
	case !isKnown:
		c.WriteError("ERR unknown subcommand")
	case len(words) > 3:
		l.calls = append(l.calls, words[1]+" "+words[3])
		if fields["refuses"] == "" {
			state := map[string]string{"ON": "yes", "OFF": "no"}[words[3]]
			fields["maintenance"], fields["effective"] = state, state
		}
		if words[3] == "ON" {
			l.maintenanceSeconds, _ = strconv.Atoi(words[4])
		}
		c.WriteString("OK")
	default:
		c.WriteAny(map[string]string(fields))
	}
}

// script changes fields of a reply of the Sentinel. Without any, it makes that subcommand unknown.
func (l *lab) script(subcommand string, fields reply.Fields) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.Copy(l.replies[subcommand], fields)
	if fields == nil {
		delete(l.replies, subcommand)
	}
}

// takeCalls returns the changes that the Sentinel has received since the last call.
func (l *lab) takeCalls() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := strings.Join(l.calls, ", ")
	l.calls = nil
	return calls
}

func (l *lab) show(text string) {
	l.texts = append(l.texts, text)
	if l.onText != nil {
		l.onText(text)
	}
}

// at runs action when a text first contains a trigger.
func (l *lab) at(trigger string, action func()) {
	l.onText = func(text string) {
		if strings.Contains(text, trigger) {
			l.onText = nil
			action()
		}
	}
}

func (l *lab) output() string { return strings.Join(l.texts, "\n") }

// open begins a command.
func (l *lab) open() *Group {
	l.texts = nil
	g, err := Open(l.t.Context(), l.options)
	require.NoError(l.t, err)
	l.t.Cleanup(g.Close)
	return g
}

func (l *lab) restoreWith(ctx context.Context, selection Selection, inputs ...Input) (Restore, error) {
	var all []*Input
	for _, in := range inputs {
		all = append(all, &in)
	}
	return l.open().Restore(ctx, all, selection)
}

func matching(pattern string) Selection { return Selection{Pattern: pattern, Database: AllDatabases} }

func (l *lab) restores(path string, selection Selection) Restore {
	l.t.Helper()
	r, err := l.restoreWith(l.t.Context(), selection, Input{Path: path})
	require.NoError(l.t, err)
	return r
}

// refuses requires a restore to fail for a reason, and to change nothing.
func (l *lab) refuses(reason string, selection Selection, inputs ...Input) {
	l.t.Helper()
	before := l.master().do("DEBUG", "DIGEST").Str
	_, err := l.restoreWith(l.t.Context(), selection, inputs...)
	require.Error(l.t, err, reason)
	require.Regexp(l.t, "(?s)"+reason+".*The data is unchanged$", err.Error())
	require.Equal(l.t, before, l.master().do("DEBUG", "DIGEST").Str)
}

func (l *lab) file(name string, content []byte) string {
	path := filepath.Join(l.bed.Dir, name)
	require.NoError(l.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(l.t, os.WriteFile(path, content, 0o600))
	return path
}

func commands(lines ...string) (file []byte) {
	for _, line := range lines {
		file = resp.AppendCommand(file, strings.Fields(line)...)
	}
	return file
}

// aof returns an input with these commands.
func (l *lab) aof(lines ...string) Input { return Input{Path: l.file("input.aof", commands(lines...))} }

func (n node) do(command ...string) resp.Value {
	n.t.Helper()
	v, err := n.Do(command...)
	require.NoError(n.t, err, command)
	return v
}

func (n node) info() reply.Fields { return reply.InfoFields(n.do("INFO").Str) }

func (n node) keys() []string { return testbed.Texts(n.do("KEYS", "*")) }

func (n node) path(name string) string { return filepath.Join(filepath.Dir(n.Conf), name) }

func (n node) snapshot() []byte {
	n.do("SAVE")
	content, err := os.ReadFile(n.path("dump.rdb"))
	require.NoError(n.t, err)
	return content
}

func (n node) entry() reply.Fields {
	return reply.Fields{"ip": "127.0.0.1", "port": strconv.Itoa(n.Port), "flags": "master", "role-reported": "master", "down-after-milliseconds": "30000"}
}

var journalLines = []string{"appendonly yes", "aof-timestamp-enabled yes", "auto-aof-rewrite-percentage 0"}

// record plays the supervisor of a server with journalLines. It runs each step in a second of its own, and returns those seconds.
func (n node) record(steps ...func()) (seconds []timeline.Second) {
	store := journal.Recover(n.path("appendonlydir/appendonly.aof.manifest"), timeline.Limits{Age: time.Hour}, slog.New(slog.DiscardHandler))
	recorder := store.NewRecorder()
	sample := func() { require.NoError(n.t, recorder.Sample(n.info)) }
	sample()
	for _, step := range steps {
		step()
		sample()
		now := time.Now()
		seconds = append(seconds, timeline.Second(now.Unix()))
		time.Sleep(time.Until(now.Truncate(time.Second).Add(time.Second + poll)))
		sample()
		require.NoError(n.t, recorder.Confirm())
	}
	return seconds
}
