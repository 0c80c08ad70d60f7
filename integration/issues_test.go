package integration

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/fakeredis"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// Failures of the field that need real processes. The others are the
// transcripts sentinel/testdata/issue-*.txt, TestIssue14728... of package
// sentinel, and the tests of host names and name servers in this package
// (redis #9103, #12753, #13034, #13866; valkey #2158, #4530).
//
// Where the original of the test machine still fails, that is asserted too: if
// one day it does not, the test tells.

var bothKinds = []testbed.Kind{testbed.Ours, testbed.Original}

// watcher starts a master and one Sentinel of a kind that watches it.
func watcher(t *testing.T, kind testbed.Kind, wrapper []string, lines ...string) (*testbed.Redis, *testbed.Sentinel) {
	t.Helper()
	if kind == testbed.Original {
		fixture.NeedsOriginal(t)
	}
	bed := fixture.Bed(t)
	r, err := bed.Redis("redis1", testbed.RedisOptions{})
	require.NoError(t, err)
	s, err := bed.Sentinel("sentinel1", testbed.SentinelOptions{Kind: kind, Wrapper: wrapper, Lines: append([]string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", r.Host, r.Port),
		"sentinel down-after-milliseconds mm 3000",
	}, lines...)})
	require.NoError(t, err)
	fixture.Until(t, 30*time.Second, func() error { return s.Sees("mm", 0, 0) })
	return r, s
}

// redis #5226: sentinel.conf is a single-file bind mount, as on container platforms. It cannot be
// replaced by a rename, so every rewrite fails. gosentinel writes it in place.
//
// Rule.
func TestIssue5226BindMountedFileIsWritten(t *testing.T) {
	t.Parallel()
	flags := "-m"
	if os.Geteuid() != 0 {
		flags = "-rm"
	}
	// The last word of the command is the path of the file.
	wrapper := []string{"unshare", flags, "sh", "-c", `for f; do :; done; mount --bind "$f" "$f" && exec "$@"`, "mounted"}
	if out, err := exec.Command("unshare", flags, "true").CombinedOutput(); err != nil {
		t.Skipf("skipped for want of mount namespaces (unshare %s: %v %s)", flags, err, out)
	}
	for _, kind := range bothKinds {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			_, s := watcher(t, kind, wrapper)
			before, err := os.Stat(s.Conf)
			require.NoError(t, err)
			_, err = s.Do("SENTINEL", "FLUSHCONFIG")
			set, setErr := s.Do("SENTINEL", "SET", "mm", "quorum", "7")
			text, readErr := s.File()
			require.NoError(t, readErr)
			if kind == testbed.Original {
				require.Error(t, err, "the original can do it now")
				require.NotContains(t, text, " 7\n")
				return
			}
			require.NoError(t, err)
			require.NoError(t, setErr)
			require.Equal(t, "OK", set.Str)
			require.Contains(t, text, "sentinel myid ")
			line, err := s.Line("sentinel monitor mm")
			require.NoError(t, err)
			require.True(t, strings.HasSuffix(line, " 7"), line)
			after, err := os.Stat(s.Conf)
			require.NoError(t, err)
			require.True(t, os.SameFile(before, after), "the file itself is written")

			id, err := s.Do("SENTINEL", "MYID")
			require.NoError(t, err)
			s.Kill()
			require.NoError(t, s.Up(), "what was written loads")
			again, err := s.Do("SENTINEL", "MYID")
			require.NoError(t, err)
			require.Equal(t, id.Str, again.Str)
		})
	}
}

// redis #14970: a line feed in a value of SENTINEL SET or SENTINEL CONFIG SET
// becomes a line of its own in the file, and so a directive after the next
// start.
//
// Rule.
func TestIssue14970LineFeedInjectsNoDirective(t *testing.T) {
	t.Parallel()
	const evil = "x\nsentinel monitor evil 127.0.0.1 1 1"
	for _, kind := range bothKinds {
		for _, tc := range []struct {
			name string
			args []string
		}{
			{"auth-pass", []string{"SENTINEL", "SET", "mm", "auth-pass", evil}},
			{"auth-user", []string{"SENTINEL", "SET", "mm", "auth-user", evil}},
			{"rename-command", []string{"SENTINEL", "SET", "mm", "rename-command", "ping", evil}},
			{"announce-ip", []string{"SENTINEL", "CONFIG", "SET", "announce-ip", evil}}, // the original writes it in quotes
			{"sentinel-user", []string{"SENTINEL", "CONFIG", "SET", "sentinel-user", evil}},
			{"sentinel-pass", []string{"SENTINEL", "CONFIG", "SET", "sentinel-pass", evil}},
		} {
			t.Run(kind.String()+" "+tc.name, func(t *testing.T) {
				t.Parallel()
				_, s := watcher(t, kind, nil)
				v, err := s.Do(tc.args...)
				_, flushErr := s.Do("SENTINEL", "FLUSHCONFIG")
				text, readErr := s.File()
				require.NoError(t, readErr)
				if kind == testbed.Original {
					require.NoError(t, err)
					require.Equal(t, "OK", v.Str)
					injected := strings.Contains(text, "\nsentinel monitor evil 127.0.0.1 1 1")
					require.Equal(t, tc.name != "announce-ip", injected, "the original has changed")
					return
				}
				require.EqualError(t, err, "ERR Invalid character in value.")
				require.NoError(t, flushErr)
				require.NotContains(t, text, "evil")
				require.True(t, s.Stop(5*time.Second))
				require.NoError(t, s.Up())
				_, err = s.Do("SENTINEL", "MASTER", "evil")
				require.Error(t, err)
			})
		}
	}
}

// redis #2099: a malformed hello crashes Sentinel. After all kinds of malformed hellos, on the
// master's channel and by PUBLISH on its own port, gosentinel keeps running, adds no peer and adopts
// nothing. (Redis Sentinel now survives these, but takes some for a peer.)
//
// Rule, B-422.
func TestIssue2099MalformedHelloIsHarmless(t *testing.T) {
	t.Parallel()
	r, s := watcher(t, testbed.Ours, nil)
	id := strings.Repeat("a", 40)
	good := []string{"127.0.0.1", "26379", id, "0", "mm", r.Host, strconv.Itoa(r.Port), "0"}
	var bad []string
	for i := range good {
		for _, nonsense := range []string{"", "-1", "99999999999999999999999", "\x00", "\n", strings.Repeat("x", 100000), "%s%s%n", ",", "\xff\xfe"} {
			if i == 4 {
				continue // another master's name is no nonsense
			}
			h := append([]string{}, good...)
			h[i] = nonsense
			bad = append(bad, strings.Join(h, ","))
		}
		bad = append(bad, strings.Join(good[:i], ","), strings.Join(good[i+1:], ","), strings.Join(good, ",")+strings.Repeat(",0", i+1))
	}
	for _, h := range bad {
		_, err := r.Do("PUBLISH", "__sentinel__:hello", h)
		require.NoError(t, err)
		_, err = s.Do("PUBLISH", "__sentinel__:hello", h)
		if _, refused := err.(testbed.ReplyError); !refused {
			require.NoError(t, err, "%.60q", h)
		}
	}
	// What is published last is heard last: then all before has been heard.
	good[2] = strings.Repeat("b", 40)
	_, err := r.Do("PUBLISH", "__sentinel__:hello", strings.Join(good, ","))
	require.NoError(t, err)
	fixture.Until(t, 30*time.Second, func() error {
		v, err := s.Do("SENTINEL", "SENTINELS", "mm")
		if err == nil && (len(v.Elems) != 1 || reply.FieldsOf(v.Elems[0])["runid"] != good[2]) {
			err = fmt.Errorf("the good hello was not heard")
		}
		return err
	})
	require.NoError(t, s.Names("mm", r.Addr()))
	m := stateOf(t, s, "mm")
	require.Equal(t, "0", m["config-epoch"])
	line, err := s.Line("sentinel current-epoch")
	require.NoError(t, err)
	require.Equal(t, "0", line)
}

// redis #2782: a subscriber that does not read has gigabytes of output buffered
// for it. Here one is stuck while another is told everything; the daemon's
// memory stays where it was, and the stuck one is dropped at its limit.
// (TestStuckSubscriber of the listener counts bytes. Today's originals drop it,
// too, at the same configured limit.)
//
// Rule: R-14, K-5, K-8.3.
func TestIssue2782StuckSubscriberBuffersNothing(t *testing.T) {
	t.Parallel()
	collected := []string{"env", "GOGC=100"} // soon, not after the spare heap is full
	_, s := watcher(t, testbed.Ours, collected, "client-output-buffer-limit pubsub 2mb 0 0")
	stuck, err := net.Dial("tcp", s.Addr())
	require.NoError(t, err)
	defer stuck.Close()
	require.NoError(t, stuck.(*net.TCPConn).SetReadBuffer(4096))
	_, err = stuck.Write([]byte("CLIENT SETNAME stuck\r\nPSUBSCRIBE *\r\n"))
	require.NoError(t, err)
	good, err := s.Dial()
	require.NoError(t, err)
	defer good.Close()
	_, err = good.Do("SUBSCRIBE", "-role-change", "+set")
	require.NoError(t, err)
	_, err = good.Receive()
	require.NoError(t, err)
	c, err := s.Dial()
	require.NoError(t, err)
	defer c.Close()
	fixture.Until(t, 30*time.Second, func() error { return named(c, "stuck", true) })

	before := residentKB(t, s.PID())
	value := strings.Repeat("x", 900) // an event holds 1023 bytes
	const limit = 32 << 20            // well above 2 MB and what sockets hold
	dropped := false
	for sent := 0; sent < limit && !dropped; sent += 1000 * len(value) {
		for range 1000 {
			require.NoError(t, c.Send("SENTINEL", "SET", "mm", "auth-user", value))
		}
		for range 1000 {
			_, err := c.Receive()
			require.NoError(t, err)
			_, err = good.Receive()
			require.NoError(t, err)
		}
		dropped = named(c, "stuck", false) == nil
	}
	require.NoError(t, named(c, "stuck", false), "never dropped")
	after := residentKB(t, s.PID())
	t.Logf("resident before %d KB, after %d KB", before, after)
	require.Less(t, after-before, 16<<10, "KB grown")
}

// named reports by nil that a client of that name is, or is not, connected.
func named(c *testbed.Client, name string, want bool) error {
	v, err := c.Do("CLIENT", "LIST")
	if err == nil && strings.Contains(v.Str, " name="+name+" ") != want {
		err = fmt.Errorf("client %s connected: want %v", name, want)
	}
	return err
}

// residentKB is the memory of a process.
func residentKB(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			kb, err := strconv.Atoi(strings.Fields(rest)[0])
			require.NoError(t, err)
			return kb
		}
	}
	require.Fail(t, "no VmRSS")
	return 0
}

// manyMasters is where the original stalls: near 2,000.
const manyMasters = 2000

// redis #2257, #14343: near 2,000 masters, connections stall and a core stays busy. One gosentinel
// with 2,000 masters has links to all of them, and their INFO, within seconds. (Redis Sentinel never
// gets there and was measured at 96% of a core, so it is not run here.)
//
// Rule: R-14, W-34.
func TestIssue14343TwoThousandMastersConnect(t *testing.T) {
	bed := fixture.Bed(t)
	if !bed.HasNetwork() {
		t.Skip("skipped for want of loopback addresses beyond 127.0.0.1")
	}
	fleet := &fakeredis.Fleet{}
	defer func() { require.NoError(t, fleet.Close()) }()
	lines := []string{"maxclients 100"}
	port := bed.Port()
	for i := range manyMasters {
		// The Bed's own network has 254 addresses; each has several ports.
		if i > 0 && i%200 == 0 {
			port = bed.Port()
		}
		host := bed.IP(1 + i%200)
		_, err := fleet.Start(fakeredis.Options{Addr: net.JoinHostPort(host, strconv.Itoa(port))})
		require.NoError(t, err)
		lines = append(lines, fmt.Sprintf("sentinel monitor m%d %s %d 1", i, host, port))
	}
	s, err := bed.Sentinel("sentinel1", testbed.SentinelOptions{Lines: lines})
	require.NoError(t, err)
	begin := time.Now()
	c, err := s.Dial()
	require.NoError(t, err)
	defer c.Close()
	fixture.Until(t, time.Minute, func() error { return allUp(c, manyMasters) })
	t.Logf("%d masters up after %v", manyMasters, time.Since(begin).Round(time.Millisecond))
}

// allUp reports by nil that the masters m0, m1... are connected and have told
// what they are.
func allUp(c *testbed.Client, masters int) error {
	for i := range masters {
		if err := c.Send("SENTINEL", "MASTER", fmt.Sprintf("m%d", i)); err != nil {
			return err
		}
	}
	up := 0
	for range masters {
		v, err := c.Receive()
		if err != nil {
			return err
		}
		f := reply.FieldsOf(v)
		if f["flags"] == "master" && f["role-reported"] == "master" && f["runid"] != "" {
			up++
		}
	}
	if up < masters {
		return fmt.Errorf("%d of %d are up", up, masters)
	}
	return nil
}
