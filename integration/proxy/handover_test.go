package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// succeed starts another process with the same command line, and waits until the former one has
// handed over and ended.
func (d *door) succeed(t *testing.T, bed *testbed.Bed, name string) {
	t.Helper()
	next, err := bed.Program(name, d.Argv...)
	require.NoError(t, err)
	require.True(t, d.Wait(patience), "the former process does not end")
	require.Zero(t, d.ExitCode())
	require.True(t, next.Running())
	d.Process = next
}

// says expects the same text again and again.
func says(want func(resp.Value) error, args ...string) func(*member) error {
	return func(m *member) error {
		v, err := m.Do(args...)
		if err != nil {
			return err
		}
		return want(v)
	}
}

func isText(want string) func(resp.Value) error {
	return func(v resp.Value) error {
		if v.Str != want {
			return fmt.Errorf("%q, want %q", v.Str, want)
		}
		return nil
	}
}

// keepsItsNumber is a client who goes by one CLIENT ID.
func keepsItsNumber(m *member) error {
	v, err := m.Do("CLIENT", "ID")
	if err == nil && m.last != 0 && v.Int != m.last {
		err = fmt.Errorf("number %d was %d", v.Int, m.last)
	}
	m.last = v.Int
	return err
}

// 200 clients run all kinds of commands while the process is replaced ten times. None sees an error or
// a closed connection, nothing is lost or executed twice, and each keeps its identity on the master.
//
// Rule: P-112.
func TestReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	r := l.up(t)
	_, err := r.Do("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all")
	require.NoError(t, err)
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--drain", longest, "--control", "unix:"+filepath.Join(l.bed.Dir, "control"))
	g := gather(t, d)
	g.exact.Store(true)
	counters := map[string]*member{}
	for k := range 15 {
		n := strconv.Itoa(k)
		g.add("SUBSCRIBE", true, listens, "SUBSCRIBE", "news")
		g.add("BLPOP", true, pops("jobs:"+n))
		g.add("RPUSH", false, pushes("jobs:"+n))
		g.add("SELECT", false, counts("chosen"), "SELECT", strconv.Itoa(k+1))
		g.add("HELLO 3", false, says(func(v resp.Value) error {
			if v.Kind != resp.Set {
				return fmt.Errorf("%v is not of RESP3", v)
			}
			return nil
		}, "SMEMBERS", "nothing"), "HELLO", "3")
		g.add("AUTH", false, says(isText("app"), "ACL", "WHOAMI"), "AUTH", "app", "secret")
		g.add("CLIENT SETNAME", false, says(isText("client-"+n), "CLIENT", "GETNAME"), "CLIENT", "SETNAME", "client-"+n)
		g.add("CLIENT ID", false, keepsItsNumber)
		counters["watched:"+n] = g.add("WATCH", false, watches("watched:"+n))
	}
	for k := range 60 {
		key := "count:" + strconv.Itoa(k)
		counters[key] = g.add("INCR", false, counts(key))
	}
	counters["{twin}:a"] = g.add("MULTI", false, transacts)
	counters["hurried"] = g.add("pipeline", false, hurries)
	g.add("MGET", false, compares)
	g.add("large values", false, carries)
	g.add("PUBLISH", false, publishes)
	require.Len(t, g.members, 200)

	g.goesOn(2)
	for k := range 10 {
		begin := time.Now()
		d.succeed(t, l.bed, "proxy"+strconv.Itoa(k))
		t.Logf("replaced in %v", time.Since(begin))
		g.goesOn(2)
	}
	g.end()
	for key, m := range counters {
		require.Zero(t, m.aborted, key)
		v, err := r.Do("GET", key)
		require.NoError(t, err)
		require.Equal(t, strconv.FormatInt(m.last, 10), v.Str, key)
	}
}

// A new process that cannot take over exits with the reason. No client is affected.
//
// Rule: P-56, P-112.
func TestSuccessorThatCannot(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	l.up(t)
	control := "unix:" + filepath.Join(l.bed.Dir, "control")
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--control", control)
	c := d.client(t)
	text(t, c, "MULTI")
	same := []string{"--listen", d.addr, "--master", "mm", "--sentinel", l.sentinel.Addr(), "--control", control}
	for _, tc := range []struct {
		name, order string
		args        []string
		told        string
	}{
		{"of another master", "PING", []string{"--master", "other"}, "the running proxy serves a different master, 'mm'"},
		{"without its files", "PING", []string{"--tls-listen", address(l.bed), "--tls-cert-file", "/nowhere", "--tls-key-file", "/nowhere"}, "/nowhere"},
		{"whose address is in use", "PING", []string{"--listen", l.sentinel.Addr()}, "address already in use"},
		{"while writes are held", "HOLD", nil, "writes are paused by HOLD"},
	} {
		if tc.order == "HOLD" {
			fixture.Until(t, patience, func() error { // "ask again", as long as it does not know that the last one has ended
				_, err := testbed.Do(control, "", "HOLD", "60000")
				return err
			})
		}
		next, err := l.bed.Program("successor", append(append([]string{l.bed.Programs.Ours, "proxy"}, same...), tc.args...)...)
		require.NoError(t, err)
		require.True(t, next.Wait(patience), tc.name)
		require.Positive(t, next.ExitCode(), tc.name)
		require.Contains(t, next.Tail(2000), tc.told, tc.name)
		require.True(t, d.Running())
	}
	_, err := testbed.Do(control, "", "RESUME")
	require.NoError(t, err)
	require.Equal(t, "QUEUED", text(t, c, "SET", "key", "1"))
	text(t, c, "EXEC")
	require.Equal(t, "1", text(t, d.client(t), "GET", "key"))
}

// half is a hot restart in progress: one client has moved, and another cannot, because the proxy is
// waiting for a reply that it must discard (CLIENT REPLY SKIP before BLPOP).
type half struct {
	*door
	l           *lone
	redis       *testbed.Redis
	next        *testbed.Process
	goes, stays *testbed.Client
}

func handHalf(t *testing.T) *half {
	t.Helper()
	l := prepare(t)
	r := l.up(t)
	control := "unix:" + filepath.Join(l.bed.Dir, "control")
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--drain", "600000", "--control", control)
	h := &half{door: d, l: l, redis: r, goes: d.client(t), stays: d.client(t)}
	text(t, h.goes, "SET", "key", "1")
	require.NoError(t, h.stays.Send("CLIENT", "REPLY", "SKIP"))
	require.NoError(t, h.stays.Send("BLPOP", "jobs", "0"))
	require.NoError(t, h.stays.Send("PING"))
	fixture.Until(t, patience, func() error { return blocks(r) })
	var err error
	h.next, err = l.bed.Program("successor", d.Argv...)
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		v, err := testbed.Do(control, "", "STATUS")
		if n := reply.FieldsOf(v)["clients"]; err == nil && n != "1" {
			err = errors.New("clients: " + n)
		}
		return err
	})
	require.Equal(t, "1", text(t, h.goes, "GET", "key"))
	return h
}

// answered expects that the remaining client gets its pending reply.
func (h *half) answered(t *testing.T) {
	t.Helper()
	v, err := h.stays.Receive()
	require.NoError(t, err)
	require.Equal(t, "PONG", v.Str)
}

// A new process that is killed while it takes over has taken some clients with it. The others go
// on at the former one, which lets clients in again.
//
// Rule: P-112.
func TestSuccessorThatIsKilled(t *testing.T) {
	t.Parallel()
	h := handHalf(t)
	h.next.Kill()
	_, err := h.goes.Receive()
	require.ErrorIs(t, err, io.EOF)
	fixture.Until(t, patience, func() error { // the client may have connected to the killed process
		c, err := h.dial()
		if err == nil {
			defer c.Close()
			_, err = c.Do("RPUSH", "jobs", "done")
		}
		return err
	})
	h.answered(t)
	h.succeed(t, h.l.bed, "another")
	require.Equal(t, "1", text(t, h.stays, "GET", "key"))
}

// A new process that hangs keeps the clients that it has. A client that was being transferred is
// served by the old process again, and stays there when the new one resumes.
//
// Rule: P-112.
func TestSuccessorThatHangs(t *testing.T) {
	t.Parallel()
	h := handHalf(t)
	h.next.Signal(syscall.SIGSTOP)
	fixture.Until(t, patience, func() error { return stopped(h.next.PID()) }) // else it may take the other client, too
	_, err := h.redis.Do("RPUSH", "jobs", "done")
	require.NoError(t, err)
	h.answered(t)
	text(t, h.stays, "APPEND", "log", "1")
	fixture.Logged(t, h.Process, "the new proxy process stopped responding")
	h.next.Signal(syscall.SIGCONT)
	require.Equal(t, "1", text(t, h.goes, "GET", "key"))
	fixture.Until(t, patience, func() error {
		if !strings.Contains(h.next.Tail(2000), "hot restart interrupted; the remaining clients stay with the old proxy process") {
			return errors.New("it does not know yet")
		}
		return nil
	})
	text(t, h.stays, "APPEND", "log", "2")
	require.Equal(t, "12", text(t, h.goes, "GET", "log"))
	require.True(t, h.Running())
}

// stopped tells of a thread of a process that still runs after SIGSTOP.
func stopped(pid int) error {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err == nil && len(threads) == 0 {
		err = errors.New("no such process")
	}
	for _, file := range threads {
		text, failed := os.ReadFile(file)
		err = errors.Join(err, failed)
		// The name in brackets may have anything in it.
		if _, rest, _ := strings.Cut(string(text), ") "); !strings.HasPrefix(rest, "T") {
			err = errors.Join(err, fmt.Errorf("%s: state %.1s", file, rest))
		}
	}
	return err
}

// Clients of the read-only address stay at replicas, and spread over them.
//
// Rule: P-63, P-112.
func TestReadOnlyAddressIsHandedOver(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: fixture.LongDownAfter})
	addr := address(bed)
	d := open(t, bed, c.Sentinels, "--hold", longest, "--read-only-listen", addr, "--control", "unix:"+filepath.Join(bed.Dir, "control"))
	master, err := c.Master()
	require.NoError(t, err)
	var readers []*testbed.Client
	spread := func() error {
		ports := map[string]bool{}
		for _, r := range readers {
			ports[reply.InfoFields(text(t, r, "INFO", "server"))["tcp_port"]] = true
		}
		if ports[strconv.Itoa(master.Port)] || len(ports) != 2 {
			return fmt.Errorf("they are at %v", ports)
		}
		return nil
	}
	fixture.Until(t, patience, func() error { // the replicas may not be known yet
		readers = readers[:0]
		for range 20 {
			readers = append(readers, (&door{d.Process, addr}).client(t))
		}
		return spread()
	})
	listener := (&door{d.Process, addr}).client(t)
	text(t, listener, "SUBSCRIBE", "news")
	d.succeed(t, bed, "another")
	fixture.Until(t, patience, spread)
	text(t, d.client(t), "PUBLISH", "news", "1")
	v, err := listener.Receive()
	require.NoError(t, err)
	require.Equal(t, []string{"message", "news", "1"}, testbed.Texts(v))
}

// The service manager owns the socket. A process that is started manually, without that socket, takes
// over. The service is then restarted, because its process has exited, and takes everything back. That
// is how a service is upgraded.
//
// Rule: P-5, P-112.
func TestServiceIsUpgraded(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	l.up(t)
	ln, err := net.Listen("tcp", address(l.bed))
	require.NoError(t, err)
	defer ln.Close()
	socket, err := ln.(*net.TCPListener).File()
	require.NoError(t, err)
	defer socket.Close()
	service, err := l.bed.ProgramWith([]*os.File{socket}, "service", l.bed.Programs.Ours, "proxy", "--listen", "fd:3", "--master", "mm", "--hold", longest,
		"--sentinel", l.sentinel.Addr(), "--control", "unix:"+filepath.Join(l.bed.Dir, "control"))
	require.NoError(t, err)
	d := &door{service, ln.Addr().String()}
	c := d.client(t)
	text(t, c, "SET", "key", "1")
	text(t, c, "WATCH", "key")
	d.succeed(t, l.bed, "by-hand")
	require.Equal(t, "1", text(t, c, "GET", "key"))
	require.Equal(t, "1", text(t, d.client(t), "GET", "key"))
	require.NoError(t, service.Start())
	require.True(t, d.Wait(patience))
	require.Zero(t, d.ExitCode())
	require.True(t, service.Running())
	text(t, c, "MULTI")
	text(t, c, "SET", "key", "2")
	text(t, c, "EXEC")
	require.Equal(t, "2", text(t, d.client(t), "GET", "key"))
}
