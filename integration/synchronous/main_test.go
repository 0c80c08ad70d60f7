package synchronous

import (
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

const (
	patience = time.Minute
	// neverDown keeps a paused server from being failed over.
	neverDown = 10 * time.Minute
	modeOn    = "#gosentinel sync-replicas mm 1"
	setting   = "gosentinel-sync-replicas"
)

var oneSentinel = []testbed.Kind{testbed.Ours}

// group is a master named mm with its replicas and Sentinels.
type group struct {
	*testbed.Cluster
	bed     *testbed.Bed
	proxies int
}

func newGroup(t *testing.T, bed *testbed.Bed, o testbed.ClusterOptions) *group {
	t.Helper()
	g := &group{Cluster: fixture.Cluster(t, bed, o), bed: bed}
	if slices.Contains(o.Lines, modeOn) {
		g.awaitMode(t, "active", len(g.Redis))
	}
	return g
}

// pair is the smallest synchronous group, for tests of the proxy.
func pair(t *testing.T, bed *testbed.Bed) *group {
	t.Helper()
	return newGroup(t, bed, testbed.ClusterOptions{Replicas: 1, Kinds: oneSentinel, DownAfter: neverDown, Lines: []string{modeOn}})
}

func field(v resp.Value, name string) resp.Value {
	for rest := v.Elems; len(rest) >= 2; rest = rest[2:] {
		if rest[0].Str == name {
			return rest[1]
		}
	}
	return resp.Value{}
}

// awaitMode waits until each Sentinel reports a state and a number of valid members.
func (g *group) awaitMode(t *testing.T, state string, valid int) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		for _, s := range g.Sentinels {
			v, err := s.Do("SENTINEL", "SYNC", g.Name)
			if err != nil {
				return err
			}
			members := slices.DeleteFunc(field(v, "members").Elems, func(m resp.Value) bool { return field(m, "state").Str != "valid" })
			if got := field(v, "state").Str; got != state || len(members) != valid {
				return fmt.Errorf("%s is %s with %d valid members: %s", s.Name, got, len(members), field(v, "reason").Str)
			}
		}
		return nil
	})
}

func (g *group) setReplicas(t *testing.T, k int) {
	t.Helper()
	for _, s := range g.Sentinels {
		do(t, s, "SENTINEL", "SET", g.Name, setting, strconv.Itoa(k))
	}
}

type proxy struct {
	*testbed.Process
	addr string
}

func (g *group) address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(g.bed.Port())) }

func (g *group) proxyName() string {
	g.proxies++
	return "proxy" + strconv.Itoa(g.proxies)
}

// proxy starts one that holds requests for as long as a busy machine needs, unless options say otherwise.
func (g *group) proxy(t *testing.T, options ...string) *proxy {
	t.Helper()
	if !slices.Contains(options, "--hold") {
		options = append(options, "--hold", "60000")
	}
	addr := g.address()
	p := fixture.Proxy(t, g.bed, g.proxyName(), addr, g.Name, g.Sentinels, append(options, "--lease", "1000")...)
	return &proxy{p, addr}
}

func (p *proxy) client(t *testing.T) *testbed.Client {
	t.Helper()
	c, err := testbed.DialTimeout(p.addr, "", patience)
	require.NoError(t, err)
	c.Timeout = patience
	t.Cleanup(func() { c.Close() })
	return c
}

// Do sends one command on a connection of its own.
func (p *proxy) Do(args ...string) (resp.Value, error) {
	c, err := testbed.DialTimeout(p.addr, "", patience)
	if err != nil {
		return resp.Value{}, err
	}
	defer c.Close()
	c.Timeout = patience
	return c.Do(args...)
}

func (p *proxy) awaitWritable(t *testing.T) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		_, err := p.Do("SET", "writable", "1")
		return err
	})
}

type doer interface {
	Do(args ...string) (resp.Value, error)
}

func do(t *testing.T, d doer, args ...string) resp.Value {
	t.Helper()
	v, err := d.Do(args...)
	require.NoError(t, err, "%.60q", args)
	return v
}

// awaitError repeats a command until its error contains a text, and returns that error.
func awaitError(t *testing.T, d doer, text string, args ...string) (err error) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		if _, err = d.Do(args...); err == nil || !strings.Contains(err.Error(), text) {
			return fmt.Errorf("%q gives the error %v, want %q", args, err, text)
		}
		return nil
	})
	return err
}

func awaitKeys(t *testing.T, server *testbed.Redis, keys ...string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		v, err := server.Do(append([]string{"EXISTS"}, keys...)...)
		if err == nil && int(v.Int) != len(keys) {
			err = fmt.Errorf("%s has %d of the keys %q", server.Name, v.Int, keys)
		}
		return err
	})
}

// infoNumber returns the number that follows a prefix in INFO ALL, or 0.
func infoNumber(t *testing.T, server *testbed.Redis, prefix string) (n int) {
	t.Helper()
	_, rest, _ := strings.Cut(do(t, server, "INFO", "all").Str, "\n"+prefix)
	fmt.Sscanf(rest, "%d", &n)
	return n
}

// awaitBarriers waits until a whole barrier has begun and ended since the call.
func awaitBarriers(t *testing.T, master *testbed.Redis) {
	t.Helper()
	want := infoNumber(t, master, "cmdstat_wait:calls=") + 3
	fixture.Until(t, patience, func() error {
		if n := infoNumber(t, master, "cmdstat_wait:calls="); n < want {
			return fmt.Errorf("%d calls of WAIT, want %d", n, want)
		}
		return nil
	})
}

// pause stops replicas, whose links stay open, until resume is called or the test ends.
func pause(t *testing.T, replicas ...*testbed.Redis) (resume func()) {
	resume = func() {
		for _, r := range replicas {
			r.Signal(syscall.SIGCONT)
		}
	}
	t.Cleanup(resume)
	for _, r := range replicas {
		r.Signal(syscall.SIGSTOP)
	}
	return resume
}
