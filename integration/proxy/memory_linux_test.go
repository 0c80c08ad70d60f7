package proxy

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

const megabyte = 1 << 20

// The proxy closes a client before its buffers exceed the limits, and keeps serving the others.
//
// Rule: P-92.
func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	inBothModes(t, [3]int{}, runCases(
		faultCase{"client-buffer-limit", clientOverItsLimit},
		faultCase{"total-buffer-limit", clientsOverTheTotalLimit},
		faultCase{"large MGET", largeMGET},
		faultCase{"idle clients", idleClients},
		faultCase{"unauthenticated clients", unauthenticatedClients}, // last, because it sets a password
	))
}

// memoryOf returns a field of the proxy's /proc status, in bytes.
func memoryOf(t *testing.T, d *deployment, field string) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", d.PID()))
	require.NoError(t, err, "the proxy has exited")
	match := regexp.MustCompile(field + `:\s*(\d+) kB`).FindSubmatch(status)
	require.NotNil(t, match, "the proxy has exited")
	kB, err := strconv.Atoi(string(match[1]))
	require.NoError(t, err)
	return kB << 10
}

// cappedProxy starts a proxy that crashes if it maps much more than peak bytes of memory, and
// checks at the end of the test that its resident memory has stayed below peak.
func cappedProxy(t *testing.T, d *deployment, peak int, options ...string) *deployment {
	d = d.withProxy(t, append(options, "--threads", "2")...)
	// The Go runtime maps its heap in steps of 64 MB, and each thread has a stack.
	limit := memoryOf(t, d, "VmData") + peak + 128*megabyte
	prlimit, err := exec.LookPath("prlimit")
	fixture.Needs(t, err == nil, "prlimit")
	out, err := exec.Command(prlimit, "--pid", strconv.Itoa(d.PID()), "--data="+strconv.Itoa(limit)).CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Cleanup(func() {
		used := memoryOf(t, d, "VmHWM")
		t.Logf("peak resident memory: %d MB", used/megabyte)
		require.Less(t, used, peak)
	})
	return d
}

// flood repeats a command without reading, and returns the error that ends that.
func flood(c *wireClient, command string, args ...string) error {
	one := encodeCommand(command, args...)
	batch := bytes.Repeat(one, 1+megabyte/len(one))
	for range 512 {
		if err := c.write(batch); err != nil {
			return err
		}
	}
	return nil
}

func requireDisconnected(t *testing.T, err error) {
	t.Helper()
	require.Error(t, err, "the proxy accepts requests without limit")
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the client is deadlocked")
}

func clientOverItsLimit(t *testing.T, d *deployment) {
	d = cappedProxy(t, d, 100*megabyte, "--client-buffer-limit", strconv.Itoa(8*megabyte))
	progresses := startBystander(t, d)
	value := strings.Repeat("v", 2000)
	onServer(t, d.master(), "SET {b}value", value)
	for name, first := range map[string]string{"pipeline": "PING", "transaction": "MULTI"} {
		c := d.connect(t).shrinkBuffers()
		c.stepwise("CLIENT SETNAME "+name, first)
		requireDisconnected(t, flood(c, "GETSET {b}value", value))
		fixture.Logged(t, d.Process, name)
		progresses()
	}
	require.Equal(t, 2, strings.Count(d.Tail(megabyte), "exceeds client-buffer-limit"))
}

func clientsOverTheTotalLimit(t *testing.T, d *deployment) {
	d = cappedProxy(t, d, 150*megabyte, "--client-buffer-limit", strconv.Itoa(24*megabyte), "--total-buffer-limit", strconv.Itoa(24*megabyte))
	progresses := startBystander(t, d)
	onServer(t, d.master(), "SETRANGE {b}block 20000 v")
	// Each client asks for 10 MB, which is within its own limit.
	for range 16 {
		require.NoError(t, d.connect(t).shrinkBuffers().write(bytes.Repeat(encodeCommand("GET {b}block"), 500)))
	}
	fixture.Logged(t, d.Process, "exceeds total-buffer-limit")
	progresses()
}

func largeMGET(t *testing.T, d *deployment) {
	const values = 240
	d = cappedProxy(t, d, 200*megabyte, "--client-buffer-limit", strconv.Itoa(32*megabyte))
	progresses := startBystander(t, d)
	c := d.connect(t)
	for _, key := range shardTags {
		c.expect(strconv.Itoa(megabyte), "SETRANGE", key, strconv.Itoa(megabyte-1), "v")
	}
	c.send("MGET", slices.Repeat(shardTags, values/len(shardTags))...)
	if d.cluster {
		require.Regexp(t, `^(-ERR gosentinel: |\(closed\))`, c.readOrClosed())
	} else {
		// The reply is streamed. The client is closed if it falls too far behind.
		c.conn.SetReadDeadline(time.Now().Add(patience))
		_, err := io.CopyN(io.Discard, c.conn, values*megabyte)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	}
	progresses()
}

// idleClientsLock lets one mode at a time open its 9,000 sockets. Both together, alongside the other
// tests of this process, can exceed a limit of 20,000 open files.
var idleClientsLock sync.Mutex

func idleClients(t *testing.T, d *deployment) {
	const warmUp, measured, batch = 1000, 8000, 50
	idleClientsLock.Lock()
	t.Cleanup(idleClientsLock.Unlock) // runs after the cleanups that close the clients
	// Resident memory includes garbage, which polling a cluster produces continuously. By default it
	// can equal the live heap, so the result would depend on how long the test takes.
	frequentGC := *d
	frequentGC.env = []string{"GOGC=10"}
	d = frequentGC.withProxy(t, "--threads", "1")
	add := func(n int) int {
		for range n / batch {
			var clients [batch]*wireClient
			for i := range clients {
				clients[i] = d.connect(t)
				require.NoError(t, clients[i].conn.SetLinger(0)) // frees the port at the end of the test
				clients[i].send("SET {b}idle v")
			}
			for _, c := range clients {
				c.expectNext("OK")
			}
		}
		return memoryOf(t, d, "RssAnon")
	}
	before := add(warmUp)
	each := (add(measured) - before) / measured
	t.Logf("%d bytes per idle client", each)
	require.Less(t, each, 1024)
}

func unauthenticatedClients(t *testing.T, d *deployment) {
	if d.cluster {
		d.backend = append(d.backend, "--cluster-pass", "pw")
	} else {
		must(t)(d.sentinel.Do("SENTINEL", "SET", "mm", "auth-pass", "pw"))
	}
	d.onServers(t, "CONFIG SET requirepass pw")
	d = cappedProxy(t, d, 60*megabyte)
	padding := make([]byte, 59_000_000)
	var wg sync.WaitGroup
	for _, head := range []string{
		"*3\r\n$3\r\nSET\r\n$4\r\n{b}k\r\n$60000000\r\n",
		"*2\r\n$4\r\nAUTH\r\n$60000000\r\n",
		"MULTI\r\n*3\r\n$3\r\nSET\r\n$4\r\n{b}k\r\n$60000000\r\n",
		"*1000000\r\n" + strings.Repeat("$1\r\nk\r\n", 100_000),
		"SET {b}k ",
	} {
		c := d.connect(t)
		wg.Go(func() {
			if c.write([]byte(head)) == nil && c.write(padding) == nil {
				t.Errorf("the proxy has accepted 59 MB after %.40q", head)
			}
		})
	}
	wg.Wait()
	d.login(t, "default").expect("OK", "SET {b}k", strings.Repeat("v", megabyte))
}
