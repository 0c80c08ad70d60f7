package rollout

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
	"gosentinel/internal/testkit/testbed"
)

const serverUnit, sentinelUnit = "gosentinel-server@m.service", "gosentinel@m.service"

// testMachine has a real agent in a directory of its own, with a fake systemd. Its tests cannot be
// parallel, because the agent replaces the process's environment.
type testMachine struct {
	*agent
	t                    *testing.T
	bed                  *testbed.Bed
	port, supervisorPort int
	files                hostplan.Files
	active               map[string]bool
	jobs                 []string // the starts and stops during the last request
	commands             []string // the arguments of all programs during the last request
	// replies override those of the commands that start with each key. A reply that starts with "!" is a failure.
	replies map[string]string
	exits   int
}

func newMachine(t *testing.T) *testMachine {
	bed, err := testbed.New(testbed.Programs{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	m := &testMachine{t: t, bed: bed, port: bed.Port(), supervisorPort: bed.Port(), active: map[string]bool{}}
	m.connect()
	t.Cleanup(m.disconnect)
	m.replies = map[string]string{"check-config": "[]", "show-environment": "PATH=" + os.Getenv("PATH")}
	m.files = hostplan.Files{
		"server.env":      []byte("SERVER=redis-server\n"),
		"server.conf":     fmt.Appendf(nil, "bind 127.0.0.1\nport %d\ndir %s\nmasteruser replica\nmasterauth r\n", m.port, m.path(bootstrap.DataRoot, "m")),
		"supervisor.conf": fmt.Appendf(nil, "http 127.0.0.1:%d\njournal 24h\n", m.supervisorPort),
		// The server stands in for the proxy.
		"sentinel.conf": fmt.Appendf(nil, "bind 127.0.0.1\nport %d\nsentinel monitor m 127.0.0.1 %d 1\nsentinel auth-user m sentinel\nsentinel auth-pass m s\n"+
			"#gosentinel proxy app master m\n#gosentinel proxy app listen 127.0.0.1:%[2]d\n#gosentinel proxy app http 127.0.0.1:%d\n", bed.Port(), m.port, bed.Port()),
		"app.pass": []byte("a\n"), "admin.pass": []byte("b\n"), "peer.pass": []byte("p\n"),
	}
	return m
}

// installedMachine has a group from an earlier connection.
func installedMachine(t *testing.T) *testMachine {
	m := newMachine(t)
	m.installs()
	m.connect()
	return m
}

func (m *testMachine) needsRedis() *testMachine {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		m.t.Skip("skipped for want of redis-server")
	}
	m.bed.Programs.Redis = program
	return m
}

func (m *testMachine) newAgent() *agent {
	owner := func() (syscall.Credential, error) {
		return syscall.Credential{Uid: uint32(os.Getuid()), Gid: uint32(os.Getgid()), NoSetGroups: true}, nil
	}
	commands := func(*conf.Config, string, string) [][]string { return [][]string{{"SLAVEOF", "NO", "ONE"}} }
	return &agent{machine: machine{prefix: m.bed.Dir, findOwner: owner, output: m.execute}, sentinelCommands: commands}
}

func (m *testMachine) connect() {
	m.disconnect()
	m.agent = m.newAgent()
}

func (m *testMachine) disconnect() {
	if m.agent != nil && m.lock != nil {
		require.NoError(m.t, errors.Join(syscall.Flock(int(m.lock.Fd()), syscall.LOCK_UN), m.lock.Close(), m.root.Close()))
	}
}

// execute runs no program. The words "crash" and "unready" in server.conf make the server behave that way.
func (m *testMachine) execute(cmd *exec.Cmd) ([]byte, error) {
	command, verb, unit := strings.Join(cmd.Args[1:], " "), cmd.Args[1], cmd.Args[len(cmd.Args)-1]
	m.commands = append(m.commands, command)
	for prefix, reply := range m.replies {
		switch {
		case !strings.HasPrefix(command, prefix):
		case strings.HasPrefix(reply, "!"):
			return output(exec.Command("/bin/sh", "-c", reply[1:]))
		default:
			return []byte(reply), nil
		}
	}
	switch {
	case verb == "start", verb == "stop", verb == "disable":
		m.active[unit] = verb == "start"
		m.jobs = append(m.jobs, verb+" "+unit)
	case strings.HasPrefix(command, "show --value -p "):
		return m.show(cmd.Args[4], cmd.Args[5:]), nil
	case verb == "ready" && strings.Contains(m.read("server.conf"), "unready"):
		return nil, errors.New("no link")
	case cmd.Args[0] == "journalctl":
		return []byte("Fatal: bad module\nthe server is not ready: error\n" + serverUnit + ": Main process exited\nlater error\n"), nil
	}
	return nil, nil
}

// show separates the units with an empty line, as systemctl does.
func (m *testMachine) show(property string, units []string) (out []byte) {
	for _, unit := range units {
		value := ""
		switch {
		case property == "ActiveState" && m.active[unit]:
			value = "active"
		case property == "ActiveState":
			value = "inactive"
		case property == "NRestarts" && unit == serverUnit && strings.Contains(m.read("server.conf"), "crash"):
			m.exits++
			value = fmt.Sprint(m.exits)
		case property == "NRestarts":
			value = "0"
		}
		out = append(out, value+"\n\n"...)
	}
	return out
}

// with returns the sealed files with more lines, each given as "FILE: LINE". $ROOT is the machine's directory.
func (m *testMachine) with(edits ...string) hostplan.Files {
	files := maps.Clone(m.files)
	for _, edit := range edits {
		name, line, _ := strings.Cut(strings.ReplaceAll(edit, "$ROOT", m.prefix), ": ")
		files[name] = []byte(string(files[name]) + line + "\n")
	}
	files.Seal(nil)
	return files
}

func (m *testMachine) witnessFiles() hostplan.Files {
	files := hostplan.Files{"sentinel.conf": m.files["sentinel.conf"]}
	files.Seal(nil)
	return files
}

// send has no timeout, so each wait polls once.
func (m *testMachine) send(q request) (answer response, err error) {
	q.Version, q.Group, q.Host, q.Author = protocolVersion, "m", "127.0.0.1", "operator"
	line, err := json.Marshal(q)
	require.NoError(m.t, err)
	m.jobs, m.commands = nil, nil
	err = m.serve(line, &answer)
	return answer, err
}

func (m *testMachine) does(q request) response {
	m.t.Helper()
	answer, err := m.send(q)
	require.NoError(m.t, err)
	return answer
}

func (m *testMachine) fails(q request, reason string) response {
	m.t.Helper()
	answer, err := m.send(q)
	require.ErrorContains(m.t, err, reason)
	return answer
}

func checkOf(files hostplan.Files) request {
	return request{Action: actionCheck, Update: Update{Files: files}}
}

func installOf(files hostplan.Files) request {
	return request{Action: actionInstall, Update: Update{Files: files}}
}

func (m *testMachine) installs(edits ...string) {
	m.t.Helper()
	m.does(installOf(m.with(edits...)))
}

// read returns an installed file, or "".
func (m *testMachine) read(name string) string {
	text, _ := os.ReadFile(m.path(bootstrap.ConfigRoot, "m", name))
	return string(text)
}

func (m *testMachine) write(name, text string) string {
	path := m.path(name)
	require.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(m.t, os.WriteFile(path, []byte(text), 0o700))
	return path
}

func (m *testMachine) startServer() *testbed.Redis {
	server, err := m.needsRedis().bed.Redis("server", testbed.RedisOptions{Host: loopback, Port: m.port, Lines: []string{
		"user replica on >r +psync +replconf +ping", "user sentinel on >s ~* &* +@all", "user app on >a ~* +@all", "user admin on >b ~* +@all",
	}})
	require.NoError(m.t, err)
	return server
}

// startSupervisor reports the status that the function returns for the installed server.conf.
func (m *testMachine) startSupervisor(status func(config string) serverd.ConfigStatus) {
	listener, err := net.Listen("tcp", fmt.Sprint(loopback, ":", m.supervisorPort))
	require.NoError(m.t, err)
	path := m.path(bootstrap.ConfigRoot, "m/server.conf")
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		config, _ := os.ReadFile(path)
		_ = json.NewEncoder(w).Encode(status(string(config)))
	})}
	go func() { _ = server.Serve(listener) }()
	m.t.Cleanup(func() { server.Close() })
}
