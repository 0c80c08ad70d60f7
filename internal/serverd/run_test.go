package serverd

import (
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
)

// These tests cannot be parallel, because Run takes this process's signals and reaps all its children.

// run supervises a server until it is ready. stop returns its exit status.
func (h *host) run() (stop func() int) {
	const ready = "the server is ready"
	before := strings.Count(h.log.String(), ready)
	ignored := make(chan os.Signal, 1)
	signal.Notify(ignored, syscall.SIGTERM) // Run may have returned before stop is called
	exited := make(chan int, 1)
	go func() {
		status, _ := Run(h.options) // after an error, the server never becomes ready
		exited <- status
	}()
	stop = sync.OnceValue(func() int {
		defer signal.Stop(ignored)
		require.NoError(h.t, syscall.Kill(os.Getpid(), syscall.SIGTERM))
		<-ignored
		return <-exited
	})
	h.t.Cleanup(func() { stop() })
	require.Eventually(h.t, func() bool { return strings.Count(h.log.String(), ready) > before }, patience, time.Millisecond, "%s", &h.log)
	return stop
}

// Rule: M-14, M-15, M-16.
func TestRealServerRestartsFromItsFinalSnapshot(t *testing.T) {
	needServer(t)
	h := newHost(t)
	// The script makes it a master, which real Sentinels would do.
	h.useScript(`all="$*"; exec redis-server ${all%%--replicaof*}`)
	h.socket += ".real"
	h.configure(withAOF + "logfile server.log\nuser default on nopass ~* +@all -flushall\n")
	ask := func(words ...string) (answer any) {
		require.Eventually(t, func() bool {
			client := survey.New(survey.Options{})
			defer client.Close()
			var err error
			answer, err = client.Ask(t.Context(), h.socket, words...)
			return err == nil
		}, patience, 10*time.Millisecond)
		return answer
	}
	stop := h.run()
	ask("SET", "k", "v")
	require.Contains(t, ask("ACL", "LIST").([]any)[0], "-flushall")
	require.Zero(t, stop())
	require.FileExists(t, h.path("dump.rdb"))

	stop = h.run()
	require.Contains(t, h.log.String(), "starting from the snapshot")
	require.Equal(t, "v", ask("GET", "k"))
	require.Contains(t, ask("INFO", "persistence"), "aof_enabled:1")
	require.NoFileExists(t, h.path("dump.rdb"))
	require.Zero(t, stop())
}

// Rule: M-10, M-26.
func TestKilledServerIsReportedWithItsOwnStatus(t *testing.T) {
	h := newHost(t)
	// An orphan exits first, and the supervisor reaps it.
	h.useScript(`orphan=$(sleep 0.01 >/dev/null & echo $!); while kill -0 $orphan 2>/dev/null; do sleep 0.01; done; kill -KILL $$`)
	h.socket += ".real"
	h.configure("")
	status, err := Run(h.options)
	require.NoError(t, err)
	require.Equal(t, 137, status)
	require.Contains(t, h.sentinels[0].condition(membership.StartFailed), "exited with status 137")
}

// Rule: M-11, M-50.
func TestServerIsNotReadyWithoutAMajorityOrItsSocket(t *testing.T) {
	h := newHost(t)
	h.start("")
	h.report("role pending reason syncing", h.sentinels[1:]...)
	require.Equal(t, "1 of 3 Sentinels count this server: syncing", h.checkReadiness(t.Context()))
	require.Len(t, h.sentinels[0].commands("SENTINEL REGISTER group 127.0.0.1 7000 this"), 1)
	h.report("role replica", h.sentinels[1])
	require.Empty(t, h.checkReadiness(t.Context()))
	require.NoError(t, os.Remove(h.socket))
	require.Contains(t, h.checkReadiness(t.Context()), "has been deleted")
}

// Rule: M-14.
func TestDefaultUserIsDisabledOnlyForAReplay(t *testing.T) {
	const restricted = "user default on nopass ~* +get"
	for config, isDisabled := range map[string]bool{
		withAOF + restricted: true, restricted: false, withAOF: false, withAOF + "user default on nopass ~* &* +@all": false,
	} {
		h := newHost(t)
		h.start(config)
		require.Equal(t, isDisabled, strings.HasSuffix(h.config.text(), " off"), config)
		h.restoreDefaultUser(t.Context())
		var want []string
		if isDisabled {
			want = []string{"ACL SETUSER default reset on nopass ~* +get"}
		}
		require.Equal(t, want, h.server.distinct("ACL"), config)
	}
}

// Rule: M-18.
func TestRepeatedFullSyncsAreDelayed(t *testing.T) {
	for config, want := range map[string][]string{
		"repl-diskless-sync-delay 0": {"CONFIG SET repl-diskless-sync-delay 5"}, "repl-diskless-sync-delay 9": nil, "": nil,
	} {
		h := newHost(t)
		h.start(config)
		for _, info := range []string{"sync_full:1", "sync_full:4"} {
			h.server.set("INFO", infoReply("connected_slaves:1 "+info))
			h.checkReadiness(t.Context())
		}
		require.Equal(t, want, h.server.distinct("CONFIG"), config)
	}
}

// Rule: M-19.
func TestCrashIsReportedWithItsLogLine(t *testing.T) {
	const assertion = "aof.c:1692 '(fakeClient->flags & CLIENT_BLOCKED) == 0' is not true"
	for _, tc := range []struct{ logfile, line, finding string }{
		{"", "==> " + assertion, "crashed while loading its data, and logged: " + assertion + ". If a server"},
		{"server.log", "Redis 8.8.0 crashed by signal: 11, si_code: 1", "logged: Redis 8.8.0 crashed by signal: 11. If a server"},
		{"server.log", "argv[1]: 'secret'", "exited with status 134 during its start. Read its log"},
	} {
		h := newHost(t)
		h.socket += ".real"
		h.write("dump.rdb", emptySnapshot)
		h.write("server.log", "1:M # Guru Meditation: of an earlier process\n")
		h.write("line", "2:M # "+tc.line+"\n")
		redirect := map[bool]string{true: " >>" + tc.logfile}[tc.logfile != ""]
		h.useScript("cd " + h.dir + "; touch " + h.socket + "; cat line" + redirect + "; exit 134")
		h.configure("logfile '" + tc.logfile + "'")
		_, err := Run(h.options)
		require.NoError(t, err)
		require.Contains(t, h.sentinels[0].condition(membership.StartFailed), tc.finding)
	}
}

// Rule: M-19.
func TestRefusalToStartIsLogged(t *testing.T) {
	needServer(t)
	const refusal = "set cluster-bus-port-protected-mode no"
	for name, tc := range map[string]struct{ script, config, want string }{
		"standard output": {`echo "1:M 01 Jan 2027 00:00:00.000 # ` + refusal + `"; exit 1`, "", refusal},
		"standard error":  {`printf '\n*** FATAL CONFIG FILE ERROR ***\n` + refusal + `\n' >&2; exit 1`, "", refusal},
		"logfile":         {`exec redis-server "$@" --unixsocket missing/socket`, "logfile server.log\n", "socket"},
		"password":        {`exec redis-server "$@"`, "requirepass hunter2\nmaxmemory hunter2\n", "memory value"},
	} {
		h := newHost(t)
		h.useScript(`echo "1:C 01 Jan 2027 00:00:00.000 # Reading config from stdin"; ` + tc.script)
		h.socket += ".real"
		h.configure(tc.config)
		status, err := Run(h.options)
		require.NoError(t, err, name)
		require.Equal(t, 1, status, name)
		_, line, _ := strings.Cut(h.log.String(), "the server failed to start: ")
		line, _, _ = strings.Cut(line, "\n")
		require.Contains(t, line, tc.want, name)
		require.NotContains(t, line, "hunter2", name)
	}
}
