package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// reloadable is a Sentinel process with a state file, the master mm and the cluster cc.
type reloadable struct {
	t         *testing.T
	dir, path string
	port      int
	process   *child
}

func newReloadable(t *testing.T, lines ...string) *reloadable {
	t.Parallel()
	s := &reloadable{t: t}
	s.dir, s.path, s.port = writeConf(t, append([]string{"sentinel state-config-file state.conf", "#gosentinel cluster cc 127.0.0.1 2 2"}, lines...)...)
	s.write("old.pass", "old")
	s.write("new.pass", "new")
	s.start()
	return s
}

func (s *reloadable) write(name, text string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

func (s *reloadable) start() {
	s.process = start(s.t, ourselves(s.dir, s.path))
	awaitListener(s.t, s.port)
}

func (s *reloadable) restart() {
	s.process.signal(syscall.SIGKILL)
	s.process.wait()
	s.start()
}

// edit replaces pairs of texts in the config file.
func (s *reloadable) edit(pairs ...string) {
	text, err := os.ReadFile(s.path)
	require.NoError(s.t, err)
	s.write("s.conf", strings.NewReplacer(pairs...).Replace(string(text)))
}

func (s *reloadable) ask(command string) string {
	return strings.TrimSpace(ask(s.t, s.port, command))
}

// connect returns one connection, which is not reopened.
func (s *reloadable) connect(user, password string) *redis.Conn {
	client := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", s.port), Username: user, Password: password, MaxRetries: -1, DisableIdentity: true})
	s.t.Cleanup(func() { _ = client.Close() })
	return client.Conn()
}

// settings returns each value and its source, by master and name.
func (s *reloadable) settings() map[string]string {
	rows, err := s.connect("", "").Do(s.t.Context(), "SENTINEL", "SETTINGS").Slice()
	require.NoError(s.t, err)
	all := map[string]string{}
	for _, each := range rows {
		row := each.(map[any]any)
		all[fmt.Sprint(row["master"], " ", row["name"])] = fmt.Sprint(row["value"], " ", row["source"])
	}
	return all
}

// Rule: K-2.30.
func TestReloadSettings(t *testing.T) {
	s := newReloadable(t, "sentinel down-after-milliseconds mm 5000", "sentinel auth-user mm u", "#gosentinel candidate mm 127.0.0.1:3 never",
		"sentinel parallel-syncs mm 3", "#gosentinel cluster-set cc failover-timeout 5000", "#gosentinel cluster-roles cc restore", "loglevel notice")
	require.Equal(t, "+OK", s.ask("SENTINEL SET mm down-after-milliseconds 6000 failover-timeout 6000 parallel-syncs 6"))
	before := s.settings()
	s.edit("mm 5000", "mm 7000", "sentinel auth-user mm u", "#auth", "127.0.0.1:3", "127.0.0.1:4", "sentinel parallel-syncs mm 3", "", "127.0.0.1 1 2", "127.0.0.1 1 3",
		"timeout 5000", "timeout 8000", "#gosentinel cluster-roles cc restore", "", "127.0.0.1 2 2", "127.0.0.1 2 4", "loglevel notice", "loglevel verbose")
	require.Equal(t, "+OK", s.ask("SENTINEL RELOAD CHECK"))
	require.Equal(t, before, s.settings())

	require.Equal(t, "+OK", s.ask("SENTINEL RELOAD"))
	after := s.settings()
	require.Subset(t, after, map[string]string{
		"mm down-after-milliseconds": "7000 config-file", "mm failover-timeout": "6000 runtime", "mm parallel-syncs": "1 default",
		"mm auth-user": " default", "mm gosentinel-candidate": "127.0.0.1:4 never config-file", "mm quorum": "3 config-file",
		"cc failover-timeout": "8000 config-file", "cc gosentinel-cluster-roles": "keep default", "cc quorum": "4 config-file", " loglevel": "verbose config-file",
	})
	state, err := os.ReadFile(filepath.Join(s.dir, "state.conf"))
	require.NoError(t, err)
	require.NotRegexp(t, "auth-user|down-after", string(state))

	// A value that is set after the reload overrides the reloaded file.
	require.Equal(t, "+OK", s.ask("SENTINEL SET mm down-after-milliseconds 9000"))
	require.Equal(t, "+OK", s.ask("SENTINEL RELOAD"))
	s.restart()
	after["mm down-after-milliseconds"] = "9000 runtime"
	require.Equal(t, after, s.settings())
}

// Rule: K-2.30.
func TestReloadUsers(t *testing.T) {
	s := newReloadable(t, "user gone on >p +@all", "user narrowed on >p +@all", "user moved on +@all", "#gosentinel user-pass-file moved old.pass")
	ctx := t.Context()
	gone, narrowed, moved := s.connect("gone", "p"), s.connect("narrowed", "p"), s.connect("moved", "old")
	for _, session := range []*redis.Conn{gone, narrowed, moved} {
		require.NoError(t, session.Info(ctx).Err())
	}
	require.Equal(t, "+OK", s.ask("ACL SETUSER manual on >p"))
	s.edit("user gone on >p +@all", "user added on +ping\n#gosentinel user-pass-file added new.pass", "narrowed on >p +@all", "narrowed on >p +ping",
		"#gosentinel user-pass-file moved old.pass", "#gosentinel user-pass-file moved new.pass")
	require.Equal(t, "+OK", s.ask("SENTINEL RELOAD"))
	require.Error(t, gone.Ping(ctx).Err())
	require.ErrorContains(t, narrowed.Info(ctx).Err(), "NOPERM")
	require.NoError(t, moved.Info(ctx).Err())

	s.write("new.pass", "newer")
	s.process.awaitLine("Reloaded user-pass-file added")
	s.process.awaitLine("Reloaded user-pass-file moved")
	for range 2 {
		for login, works := range map[string]bool{"gone p": false, "narrowed p": true, "manual p": true, "added newer": true, "added new": false, "moved newer": true, "moved old": false} {
			require.Equal(t, works, s.ask("AUTH "+login) == "+OK", login)
		}
		s.restart()
	}
}

// Rule: K-2.30.
func TestRejectedReloadChangesNothing(t *testing.T) {
	s := newReloadable(t, "#edit")
	require.Equal(t, "+OK", s.ask("SENTINEL SET mm down-after-milliseconds 6000"))
	before := s.settings()
	for line, reason := range map[string]string{
		"requirepass hidden":             "the edit of 'requirepass' needs a restart",
		"user u on >hidden +nonsense":    "nonsense",
		"#gosentinel sync-replicas mm 1": "Cannot enable synchronous mode",
	} {
		edit := "sentinel down-after-milliseconds mm 7000\nuser new on >p\n" + line
		s.edit("#edit", edit)
		reply := s.ask("SENTINEL RELOAD")
		require.Contains(t, reply, reason)
		require.NotContains(t, reply, "hidden")
		require.Equal(t, before, s.settings())
		require.Contains(t, s.ask("AUTH new p"), "WRONGPASS")
		s.edit(edit, "#edit")
	}
	s.edit("#gosentinel cluster cc 127.0.0.1 2 2", "")
	require.Contains(t, s.ask("SENTINEL RELOAD CHECK"), "the edit of '#gosentinel cluster' needs a restart")

	s.edit("sentinel state-config-file state.conf", "")
	s.restart()
	require.Contains(t, s.ask("SENTINEL RELOAD"), "needs 'sentinel state-config-file'")
}
