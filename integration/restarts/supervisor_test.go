package restarts

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

const password = `pass "word" #1`

// supervised is a server under `gosentinel server`.
type supervised struct {
	*testbed.Process
	t                   *testing.T
	port, probe, secret string
}

func supervise(t *testing.T, bed *testbed.Bed, sentinelPort int, options ...string) *supervised {
	s := &supervised{t: t, port: strconv.Itoa(bed.Port()), probe: fmt.Sprint("127.0.0.1:", bed.Port())}
	s.secret = filepath.Join(bed.Dir, s.port+".pass")
	require.NoError(t, os.WriteFile(s.secret, []byte(password+"\n"), 0o600))
	var err error
	s.Process, err = bed.Program("server"+s.port, append([]string{
		bed.Programs.Ours, "server", "--master", name, "-p", strconv.Itoa(sentinelPort), "--http", s.probe, "--stop-timeout", "10m",
		"--pass-file", s.secret, "--requirepass-file", s.secret, "--masterauth-file", s.secret, "--",
		bed.Programs.Redis, "--bind", "127.0.0.1", "--port", s.port, "--unixsocket", s.secret + ".sock", "--repl-diskless-sync-delay", "0",
	}, options...)...)
	require.NoError(t, err)
	return s
}

// do retries, because the server may be starting, and role changes close connections.
func (s *supervised) do(args ...string) (text string) {
	s.t.Helper()
	fixture.Until(s.t, patience, func() error {
		v, err := testbed.Do("127.0.0.1:"+s.port, password, args...)
		text = v.Str
		return err
	})
	return text
}

func (s *supervised) info() reply.Fields { return reply.InfoFields(s.do("INFO")) }

func (s *supervised) awaitProbe(want string) {
	s.t.Helper()
	fixture.Until(s.t, patience, func() error {
		out, err := exec.Command(s.Argv[0], "ready", "--probe", s.probe).CombinedOutput()
		if (err == nil) != (want == "ready") || !strings.Contains(string(out), want) {
			return errors.New(string(out))
		}
		return nil
	})
}

// startAsyncSentinels starts three Sentinels that know only one server, and whose timeouts outlast the test.
func startAsyncSentinels(t *testing.T, bed *testbed.Bed, firstPort int, server *supervised) {
	for _, port := range []int{firstPort, bed.Port(), bed.Port()} {
		startAsyncSentinel(t, bed, port, server)
	}
}

func startAsyncSentinel(t *testing.T, bed *testbed.Bed, port int, server *supervised) {
	_, err := bed.Sentinel(fmt.Sprint("sentinel", port), testbed.SentinelOptions{Kind: testbed.Ours, Port: port, Lines: []string{
		"sentinel monitor " + name + " 127.0.0.1 " + server.port + " 2",
		"sentinel down-after-milliseconds " + name + " " + downAfter,
		"sentinel failover-timeout " + name + " " + downAfter,
		"#gosentinel auth-pass-file " + name + " " + server.secret,
		"#gosentinel sentinel-pass-file " + server.secret,
		"user default on nopass &* +@all",
	}})
	require.NoError(t, err)
}

func masterOf(t *testing.T, servers []*supervised) *supervised {
	t.Helper()
	for _, s := range servers {
		s.awaitProbe("ready")
	}
	k := slices.IndexFunc(servers, func(s *supervised) bool { return s.info()["role"] == "master" })
	require.GreaterOrEqual(t, k, 0, "all servers are ready, but none is the master")
	return servers[k]
}

// Rule: M-1, M-2, M-10, M-12, K-2.28.
func TestSupervisedAsynchronousGroup(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		port, begin := bed.Port(), time.Now()
		servers := []*supervised{supervise(t, bed, port), supervise(t, bed, port), supervise(t, bed, port)}
		startAsyncSentinels(t, bed, port, servers[0])
		master := masterOf(t, servers)
		t.Log("the group formed in", time.Since(begin))
		master.do("SET", "k", "v")
		for _, s := range servers {
			s.do("EVAL", "assert(redis.call('GET', KEYS[1]))", "1", "k")
		}

		require.NoError(t, syscall.Kill(int(master.info().Number("process_id")), syscall.SIGKILL))
		require.True(t, master.Wait(patience))
		require.Equal(t, 128+9, master.ExitCode())
		begin = time.Now()
		require.NoError(t, master.Start())
		master.awaitProbe("ready")
		master = masterOf(t, servers)
		t.Log("the crashed master rejoined in", time.Since(begin))
		require.Equal(t, "v", master.do("GET", "k"))

		require.True(t, master.Stop(patience))
		require.Zero(t, master.ExitCode())
		servers = slices.DeleteFunc(servers, func(s *supervised) bool { return s == master })
		require.Equal(t, "v", masterOf(t, servers).do("GET", "k"))

		for _, s := range servers {
			s.Signal(syscall.SIGTERM)
		}
		for _, s := range servers {
			require.True(t, s.Wait(patience), "stopping the whole group hangs")
		}
	})
}

// The Sentinels that this one has not met could elect a leader which knows none of its replicas.
//
// Rule: M-11.
func TestSentinelBelowItsQuorumCannotMakeAServerReady(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	port := bed.Port()
	server := supervise(t, bed, port)
	server.do("REPLICAOF", "NO", "ONE")
	startAsyncSentinel(t, bed, port, server)
	server.awaitProbe("1 of 2 Sentinels count this server")

	startAsyncSentinel(t, bed, bed.Port(), server)
	server.awaitProbe("ready")
}

// Rule: M-3.
func TestRegistrationKeepsOtherGroupsOut(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	port := bed.Port()
	master := supervise(t, bed, port)
	startAsyncSentinels(t, bed, port, master)
	master.awaitProbe("ready")

	dir := t.TempDir()
	foreign := supervise(t, bed, bed.Port(), "--dir", dir)
	foreign.do("REPLICAOF", "NO", "ONE")
	foreign.do("SET", "k", "foreign")
	foreign.do("SAVE")
	supervise(t, bed, port, "--replica-announce-port", foreign.port).awaitProbe("another process replies")
	require.Equal(t, "master", foreign.info()["role"])

	withData := supervise(t, bed, port, "--dir", dir)
	withData.awaitProbe("may belong to another group")
	require.Equal(t, "foreign", withData.do("GET", "k"))
	replicas, err := testbed.Do(fmt.Sprint("127.0.0.1:", port), "", "SENTINEL", "REPLICAS", name)
	require.NoError(t, err)
	require.Empty(t, replicas.Elems)
}

// Rule: M-10, M-11, M-13.
func TestSupervisorWithoutSentinels(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		absentSentinel := bed.Port()
		s := supervise(t, bed, absentSentinel)
		// The port tells the supervisor's error from that of a probe which ran before it was listening.
		s.awaitProbe(fmt.Sprint(absentSentinel, ": connect: connection refused"))
		response, err := http.Get("http://" + s.probe + "/livez")
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, http.StatusOK, response.StatusCode)
		require.Subset(t, s.info(), reply.Fields{"role": "slave", "config_file": ""})

		require.NoError(t, os.WriteFile(s.secret, []byte("new\r\n"), 0o600))
		fixture.Logged(t, s.Process, "reloaded masterauth-file")
		fixture.Logged(t, s.Process, "reloaded user-pass-file")
		address := "127.0.0.1:" + s.port
		_, err = testbed.Do(address, password, "PING")
		require.ErrorContains(t, err, "WRONGPASS")
		setting, err := testbed.Do(address, "new", "CONFIG", "GET", "masterauth")
		require.NoError(t, err)
		require.Equal(t, []string{"masterauth", "new"}, testbed.Texts(setting))

		s.Kill()
		fixture.Until(t, patience, func() error {
			_, err := testbed.Do(address, "new", "PING")
			if !errors.Is(err, syscall.ECONNREFUSED) {
				return errors.New("the server has outlived its supervisor")
			}
			return nil
		})
	})
}
