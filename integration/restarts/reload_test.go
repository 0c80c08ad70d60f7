package restarts

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// edited is a supervised server without Sentinels or password files, and with an unusable TMPDIR.
type edited struct {
	*supervised
	include string
}

var requirePass = "requirepass " + resp.Quote(password) + "\n"

func superviseEdited(t *testing.T, server testbed.Programs, config, included string) *edited {
	bed := fixture.BedOf(t, server)
	s := &edited{&supervised{t: t, port: strconv.Itoa(bed.Port()), probe: fmt.Sprint("127.0.0.1:", bed.Port())}, filepath.Join(bed.Dir, "included.conf")}
	s.write(included)
	path, program := filepath.Join(bed.Dir, "server.conf"), s.program()
	require.NoError(t, os.WriteFile(path, []byte(config+"include "+s.include), 0o600))
	require.NoError(t, os.Symlink(server.Redis, program))
	var err error
	s.Process, err = bed.Program("server", "env", "TMPDIR="+filepath.Join(bed.Dir, "absent"),
		server.Ours, "server", "--master", name, "-p", strconv.Itoa(bed.Port()), "--http", s.probe, "--",
		program, path, "--bind", "127.0.0.1", "--port", s.port, "--dir", bed.Dir, "--unixsocket", path+".sock")
	require.NoError(t, err)
	s.do("PING")
	return s
}

func (s *edited) program() string { return filepath.Join(filepath.Dir(s.include), "redis-server") }

func (s *edited) write(text string) {
	require.NoError(s.t, os.WriteFile(s.include, []byte(text), 0o600))
}

// awaitStatus returns the first reply to GET /config that contains want.
func (s *edited) awaitStatus(want string) (text string) {
	s.t.Helper()
	fixture.Until(s.t, patience, func() error {
		response, err := http.Get("http://" + s.probe + "/config")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		text = string(body)
		if !strings.Contains(text, want) {
			return fmt.Errorf("/config lacks %q: %s", want, text)
		}
		return err
	})
	return text
}

// Rule: M-50.
func TestReloadIsRetriedWithoutAnotherEdit(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := superviseEdited(t, server, requirePass, "user leaver on >old")
		require.NoError(t, os.Remove(s.program()))
		s.write("user joiner on >new")
		s.awaitStatus("rejected")
		require.NoError(t, os.Symlink(server.Redis, s.program()))
		fixture.Logged(t, s.Process, "user joiner, user leaver")
		s.do("AUTH", "joiner", "new")
		_, err := testbed.Do("127.0.0.1:"+s.port, "", "AUTH", "leaver", "old")
		require.ErrorContains(t, err, "WRONGPASS")
	})
}

// Rule: M-70.
func TestOnlyARestartTurnsAuthenticationOff(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := superviseEdited(t, server, "", requirePass+"user billing on >secret")
		anonymous := func() error {
			_, err := testbed.Do("127.0.0.1:"+s.port, "", "DBSIZE")
			return err
		}
		s.write("")
		s.awaitStatus(`"needs_restart":["requirepass"],"rejected"`)
		require.ErrorContains(t, anonymous(), "NOAUTH")
		s.do("AUTH", "billing", "secret")
		require.True(t, s.Stop(patience))
		require.NoError(t, s.Start())
		fixture.Until(t, patience, anonymous)
	})
}

// Rule: M-70.
func TestRejectionQuotesNoPassword(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := superviseEdited(t, server, requirePass, "")
		for _, tc := range []struct{ line, want string }{
			{"hunter2 ~* +@all", "***: "},
			{"user app on >two -hunter2", "user: "},
			{"hunter2", "***: "},
			{"requirpass hunter2", "requirpass: "},
			{"user app on %hunter2", "user: "},
		} {
			s.write(tc.line)
			require.NotContains(t, s.awaitStatus(tc.want), "hunter2")
		}
	})
}

// Rule: M-72.
func TestSupervisorControlsAServerAtMaxclients(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, ServerLines: []string{"maxclients 40"}})
		master, _ := s.Roles()
		admin, err := master.Dial(master.ServerAddr, "admin", patience)
		require.NoError(t, err)
		defer admin.Close()
		// Below the number of connections, a closed one frees no slot.
		_, err = admin.Do("CONFIG", "SET", "maxclients", "1")
		require.NoError(t, err)
		master.Append("server.conf", "maxclients 50")
		require.Equal(t, "50", reply.FieldsOf(master.Admin("CONFIG", "GET", "maxclients"))["maxclients"])

		for range 50 {
			client, err := master.Dial(master.ServerAddr, "admin", patience)
			if err == nil {
				defer client.Close()
			}
		}
		require.True(t, master.Server.Stop(patience))
		fixture.Logged(t, master.Server, `"stopping the server" master=false`)
		fixture.Logged(t, master.Server, "saving a final snapshot")
	})
}

// Rule: M-72.
func TestSupervisorReconnectsWhileAChildHoldsItsConnection(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := superviseEdited(t, server, requirePass+"replica-read-only no\nrdb-key-save-delay "+stalledSave+"\n", "user a")
		s.write("user b")
		fixture.Logged(t, s.Process, "reloaded the configuration")
		s.do("SET", "k", "v")
		s.do("BGSAVE")
		defer (&stored{supervised: s.supervised}).crash(int(s.info().Number("process_id")))
		s.do("CLIENT", "KILL", "TYPE", "normal")
		s.write("user joiner on >new")
		s.do("AUTH", "joiner", "new")
	})
}
