package rollout

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
)

// Rule: M-52, M-60.
func TestAgentRefusesInvalidRequests(t *testing.T) {
	m := newMachine(t)
	m.installs("source.json: {}")
	require.ErrorContains(t, m.newAgent().serve([]byte(`{"Version":1,"Group":"m"}`), &response{}), "(operator since ")
	requests := []string{
		`{"Version":2}`, "", `{"Version":1,"Group":"../m"}`, `{"Version":1,"Group":"m","Files":{"../x":""}}`, `{"Version":1,"Group":"m","Action":"stop"}`,
	}
	var out bytes.Buffer
	require.NoError(t, serveLines(strings.NewReader(strings.Join(requests, "\n")), &out, m.serve))
	responses := strings.Split(strings.TrimSpace(out.String()), "\n\n")
	reasons := []string{"incompatible version", "invalid group name", "invalid file name", "upgrade gosentinel on your machine"}
	require.Len(t, responses, len(reasons))
	for k, reason := range reasons {
		require.Contains(t, responses[k], reason)
	}
}

// Rule: M-52, M-66.
func TestStateOfAHost(t *testing.T) {
	m := newMachine(t)
	state := func() hostplan.State {
		s := m.does(request{Action: actionState}).State
		require.Equal(t, []hostplan.ServerState{{Server: m.current.Servers()[0], Runs: s.ServerRuns, Ready: s.ServerReady}}, s.Servers)
		s.Servers = nil
		return s
	}
	require.Equal(t, hostplan.State{Host: loopback, Problem: serverUnit + " is stopped"}, state())
	m.installs("server.conf: dir $ROOT")
	m.replies["status"] = `{"Masters":[{"Name":"other","Address":"b:1"},{"Name":"m","Address":"127.0.0.1:1"}]}`
	require.Equal(t, hostplan.State{Host: loopback, ServerRuns: true, SentinelRuns: true, ServerReady: true, Ready: true, IsMaster: true}, state())
	m.replies["ready"] = "!echo loading >&2; exit 1"
	require.Equal(t, hostplan.State{Host: loopback, ServerRuns: true, SentinelRuns: true, Problem: "loading"}, state())

	witness := newMachine(t)
	witness.does(installOf(witness.witnessFiles()))
	answer := witness.does(request{Action: actionState})
	require.Equal(t, hostplan.State{Host: loopback, SentinelRuns: true, Ready: true, IsWitness: true}, answer.State)
}

// Rule: M-51, M-52.
func TestInstallKeepsEditsAndUnchangedFiles(t *testing.T) {
	m := installedMachine(t)
	before, err := os.Stat(m.path(bootstrap.ConfigRoot, "m/app.pass"))
	require.NoError(t, err)
	edited := m.read("server.conf") + "hz 30\n"
	m.write(bootstrap.ConfigRoot+"/m/server.conf", edited)
	q := installOf(m.with("server.conf: hz 20", "admin.pass: second"))
	m.fails(q, "edited on the host since the check: server.conf")
	require.Equal(t, edited, m.read("server.conf"))

	q.Overwrite, q.Restarts = true, hostplan.Restarts{Server: true, Sentinel: true}
	m.does(q)
	require.Equal(t, []string{"stop " + serverUnit, "stop " + sentinelUnit, "start " + sentinelUnit, "start " + serverUnit}, m.jobs)
	require.Contains(t, m.read("server.conf"), "hz 20")
	require.Equal(t, "b\nsecond\n", m.read("admin.pass"))
	after, err := os.Stat(m.path(bootstrap.ConfigRoot, "m/app.pass"))
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after))
	require.Zero(t, m.unfinished())

	m.replies["stop"] = "!exit 1"
	require.False(t, m.fails(q, "rollback to the previous files has failed too").Rejected)
	require.Equal(t, q.Restarts, m.unfinished())
}

// Rule: M-52, M-65.
func TestHostRollsBackFilesThatDoNotWork(t *testing.T) {
	m := installedMachine(t)
	m.startSupervisor(func(config string) serverd.ConfigStatus {
		switch {
		case strings.Contains(config, "ignored"):
			return serverd.ConfigStatus{}
		case strings.Contains(config, "rejected"):
			return serverd.ConfigStatus{CheckedAt: time.Now(), Rejected: "bad value"}
		case strings.Contains(config, "restart"):
			return serverd.ConfigStatus{CheckedAt: time.Now(), Restart: []string{"databases"}}
		}
		return serverd.ConfigStatus{CheckedAt: time.Now()}
	})
	for word, reason := range map[string]string{
		"crash": "has exited: Fatal: bad module", "ignored": "has not accepted the files", "rejected": "server.conf: bad value",
		"unready": "no link", "restart": "add --restart: databases",
	} {
		require.True(t, m.fails(installOf(m.with("server.conf: # "+word)), reason).Rejected)
		require.Equal(t, string(m.files["server.conf"]), m.read("server.conf"))
	}
	// A host that does not serve may need the other hosts first.
	m.active[serverUnit] = false
	m.installs("server.conf: # ignored")
}

// Rule: M-65.
func TestRollbackKeepsAProgramThatHasWrittenItsFormat(t *testing.T) {
	m := newMachine(t)
	program := func(version string) string {
		return "server.env: SERVER=" + m.write("bin/"+version, "#!/bin/sh\necho Redis server v="+version)
	}
	m.installs(program("7.0.0"))
	m.startSupervisor(func(config string) serverd.ConfigStatus {
		_, rejected, _ := strings.Cut(config, "# ")
		return serverd.ConfigStatus{CheckedAt: time.Now(), Rejected: rejected}
	})
	q := installOf(m.with(program("8.0.0"), "server.conf: # crash"))
	q.Restarts.Server = true
	m.fails(q, "has exited")
	require.Contains(t, m.read("server.env"), "7.0.0")
	q.Files = m.with(program("8.0.0"), "server.conf: # bad")
	m.fails(q, "the new server.env stays")
	require.Contains(t, m.read("server.env"), "8.0.0")
	require.NotContains(t, m.read("server.conf"), "# bad")
}

// Rule: M-63.
func TestDropInFollowsTheDataDirectory(t *testing.T) {
	m := installedMachine(t)
	dropIn := m.path(unitDir, serverUnit+".d", dataDropIn)
	require.NoFileExists(t, dropIn)
	m.installs("server.conf: dir $ROOT/disk")
	text, err := os.ReadFile(dropIn)
	require.NoError(t, err)
	require.Contains(t, string(text), `RequiresMountsFor="`+m.path("disk"))
	written := time.Unix(1, 0)
	require.NoError(t, os.Chtimes(dropIn, written, written))
	m.installs("server.conf: dir $ROOT/disk")
	info, err := os.Stat(dropIn)
	require.NoError(t, err)
	require.True(t, info.ModTime().Equal(written), "a rewrite could leave it empty")
	m.installs()
	require.NoFileExists(t, dropIn)
}

// Rule: M-65.
func TestUninstallDeletesOnlyWhatThisRunCreated(t *testing.T) {
	m := installedMachine(t)
	m.fails(request{Action: actionUninstall}, "installed before this run")
	require.NotEmpty(t, m.read("server.conf"))
	require.Empty(t, m.jobs)

	for _, tc := range []struct{ hadState, keepState bool }{{true, false}, {false, true}, {false, false}} {
		m = newMachine(t)
		const state = bootstrap.StateRoot + "/m/state.conf"
		if tc.hadState {
			m.write(state, "")
		}
		m.installs()
		m.write(state, "")
		data := m.write(bootstrap.DataRoot+"/m/dump.rdb", "")
		m.does(request{Action: actionUninstall, KeepState: tc.keepState})
		require.Subset(t, m.jobs, []string{"disable " + serverUnit, "disable " + sentinelUnit})
		require.NoDirExists(t, m.dir)
		require.FileExists(t, data)
		_, err := os.Stat(m.path(state))
		require.Equal(t, tc.hadState || tc.keepState, err == nil, tc)
	}
}

// Rule: M-52.
func TestOnlyAnotherRemovalExcusesAnUnreachedSentinel(t *testing.T) {
	m := installedMachine(t)
	m.replies["forget"] = "!exit 5"
	m.fails(request{Action: actionForget, Removal: Removal{Sentinel: "c:26379"}}, "cannot remove c:26379")
	m.does(request{Action: actionForget, Removal: Removal{MoreRemovals: true}})
}

// Rule: M-64.
func TestProbesUseTheLoginsOfTheFiles(t *testing.T) {
	m := installedMachine(t)
	server := m.startServer()
	verify := request{Action: actionVerify}
	require.Empty(t, m.does(verify).Warnings)
	for edit, reason := range map[string]string{
		"server.conf: masterauth wrong":               "a replica's login",
		"server.conf: masterauth unready":             "WRONGPASS",
		"supervisor.conf: masterauth-file admin.pass": "a replica's login",
		"sentinel.conf: sentinel auth-pass m wrong":   "a Sentinel's login",
	} {
		q := installOf(m.with(edit))
		q.Restarts.Sentinel = true // no Sentinel runs that could reload
		require.True(t, m.fails(q, reason).Rejected, edit)
	}
	deny := func(user, command string) {
		_, err := server.Do("ACL", "SETUSER", user, "-"+command)
		require.NoError(t, err)
	}
	m.files["app.pass"] = []byte("next\n") // the master gets it last
	m.installs()
	require.Empty(t, m.does(verify).Warnings)
	deny("app", "del")
	require.Contains(t, m.does(verify).Warnings[0], "only as admin")
	deny("admin", "del")
	m.fails(verify, "a write through the proxy fails: "+server.Addr()+": NOPERM")
	m.installs("sentinel.conf: #gosentinel proxy other master another\n#gosentinel proxy other listen 127.0.0.1:1")
	m.fails(verify, "a write through the proxy fails: "+server.Addr()+": NOPERM")
	m.files["sentinel.conf"], _, _ = bytes.Cut(m.files["sentinel.conf"], []byte("#gosentinel"))
	m.installs()
	require.Contains(t, m.does(verify).Warnings[0], "has no proxy")
	deny("sentinel", "slaveof")
	m.fails(verify, "a Sentinel's login")
	m.files["sentinel.conf"] = []byte("port 0\n")
	m.installs()
	require.Zero(t, m.installed().sentinelLogin())
	m.does(installOf(m.witnessFiles()))
	require.Len(t, m.does(verify).Warnings, 1, "a witness has no server to probe")
}
