package rollout

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
)

// startSentinel gives the machine a Sentinel whose reply to RELOAD, with or without CHECK, comes from a function.
func (m *testMachine) startSentinel(reload func(isCheck bool) string) {
	listener, err := net.Listen("tcp", loopback+":"+m.files.Option("sentinel.conf", "port "))
	require.NoError(m.t, err)
	m.t.Cleanup(func() { listener.Close() })
	serve := func(conn net.Conn) {
		defer conn.Close()
		in := bufio.NewScanner(conn)
		for in.Scan() {
			var count int
			_, _ = fmt.Sscanf(in.Text(), "*%d", &count)
			var words []string
			for len(words) < count && in.Scan() && in.Scan() {
				words = append(words, strings.ToUpper(in.Text()))
			}
			reply := "+OK"
			switch words[0] {
			case "HELLO":
				reply = "-ERR unknown command 'HELLO'"
			case "SENTINEL":
				reply = reload(len(words) == 3)
			}
			fmt.Fprint(conn, reply, "\r\n")
		}
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serve(conn)
		}
	}()
}

func reloadableMachine(t *testing.T) *testMachine {
	m := newMachine(t)
	m.files = m.with("sentinel.conf: user admin on +@all\n#gosentinel user-pass-file admin " + m.write("admin.pass", "b"))
	m.files = hostplan.Files{"sentinel.conf": m.files["sentinel.conf"], "admin.pass": m.files["admin.pass"]} // a witness
	m.installs()
	m.connect()
	return m
}

const timeoutEdit = "sentinel.conf: sentinel down-after-milliseconds m 7000"

// Rule: M-52.
func TestPlanSaysWhyTheSentinelRestarts(t *testing.T) {
	m := reloadableMachine(t)
	var isDenied atomic.Bool
	m.startSentinel(func(bool) string {
		if isDenied.Load() {
			return "-NOPERM User admin has no permissions to run the 'sentinel|reload' command"
		}
		return "+OK"
	})
	require.Zero(t, m.does(checkOf(m.with("sentinel.conf: # comment"))).Plan.Restarts)
	require.Equal(t, hostplan.Restarts{Reload: true}, m.does(checkOf(m.with(timeoutEdit))).Plan.Restarts)
	restarts := func(reason string, edits ...string) {
		plan := m.does(checkOf(m.with(edits...))).Plan
		require.Equal(t, hostplan.Restarts{Sentinel: true}, plan.Restarts)
		require.Len(t, plan.SentinelReasons, 1)
		require.Contains(t, plan.SentinelReasons[0], reason)
	}
	restarts("+ maxclients 500", timeoutEdit, "sentinel.conf: maxclients 500")
	isDenied.Store(true)
	restarts("NOPERM", timeoutEdit)
	isDenied.Store(false)
	m.files["sentinel.conf"] = []byte(strings.Replace(string(m.files["sentinel.conf"]), "+@all", "+ping", 1))
	restarts("no user admin")
}

// Rule: M-52.
func TestReloadIsRolledBackAndResumed(t *testing.T) {
	m := reloadableMachine(t)
	var refusals, reloads atomic.Int32
	m.startSentinel(func(isCheck bool) string {
		if !isCheck && reloads.Add(1) <= refusals.Load() {
			return "-ERR refused"
		}
		return "+OK"
	})
	refusals.Store(1)
	require.True(t, m.fails(installOf(m.with(timeoutEdit)), "refused").Rejected)
	require.NotContains(t, m.read("sentinel.conf"), "7000")
	require.EqualValues(t, 2, reloads.Load())
	require.Zero(t, m.does(checkOf(m.with())).Plan.Restarts)

	// If the rollback's reload fails too, the files no longer show that a reload is due.
	refusals.Store(4)
	m.fails(installOf(m.with(timeoutEdit)), "has failed too")
	require.Equal(t, hostplan.Restarts{Reload: true}, m.does(checkOf(m.with())).Plan.Restarts)
	m.installs()
	require.EqualValues(t, 5, reloads.Load())
	require.NotContains(t, m.jobs, "stop "+sentinelUnit)
	require.Zero(t, m.unfinished())
}
