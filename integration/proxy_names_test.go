package integration

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// The proxy reaches the first master by a name whose IP address changes. An unrelated server at the
// wrong address gets no write, and after a failover not even a connection.
//
// Rule: P-10, P-14.
func TestProxyDoesNotUseStaleIPAddress(t *testing.T) {
	t.Parallel()
	const patience = time.Minute
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
	port, firstIP, oldIP, wrongIP := bed.Port(), bed.IP(1), bed.IP(3), bed.IP(4)
	server := func(name string, o testbed.RedisOptions) *testbed.Redis {
		o.Port, o.Lines = port, []string{"replica-announce-ip " + o.Host}
		r, err := bed.Redis(name, o)
		require.NoError(t, err)
		return r
	}
	first := server("first", testbed.RedisOptions{Host: firstIP, Bind: firstIP + " " + oldIP})
	second := server("second", testbed.RedisOptions{Host: bed.IP(2), Master: first})
	wrong := server("wrong", testbed.RedisOptions{Host: wrongIP})
	fixture.Until(t, patience, func() error { return second.Follows(first.Addr()) })
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{"sentinel monitor mm " + firstIP + " " + strconv.Itoa(port) + " 1"}})
	require.NoError(t, err)
	waitUntilReplicasSeenLinked(t, s, 1)
	dns := newStubDNS(t, bed.IP(53))
	dns.Set("first", wrongIP)
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	proxy, err := bed.Program("proxy", append(ask(t, bed, dns.IP), bed.Programs.Ours, "proxy",
		"--listen", addr, "--master", "mm", "--sentinel", s.Addr(), "--map", firstIP, "first", "--hold", "60000")...)
	require.NoError(t, err)
	fixture.Logged(t, proxy, "routing to master")
	c, err := testbed.DialTimeout(addr, "", patience)
	require.NoError(t, err)
	defer c.Close()
	c.Timeout = patience
	// write sends a write that has to wait until the proxy has logged a problem and the name is repaired.
	write := func(problem, ip string) {
		t.Helper()
		require.NoError(t, c.Send("INCR", "count"))
		fixture.Logged(t, proxy, problem)
		// Three lookups, of two queries each, outlast the delay before the proxy uses a last known address.
		awaitQueries(t, dns, "first", dns.Asked("first")+3*2)
		dns.Set("first", ip)
		_, err := c.Receive()
		require.NoError(t, err)
	}
	write("is not the one that the Sentinels report", oldIP)
	require.NotContains(t, commandStats(t, wrong), "cmdstat_incr")

	failOverTo(t, s, second)
	fixture.Logged(t, proxy, "routing to master "+second.Addr())
	first.Kill()
	dns.Set("first")
	first = server("first-again", testbed.RedisOptions{Host: firstIP, Master: second})
	unrelated := server("unrelated", testbed.RedisOptions{Host: oldIP})
	fixture.Until(t, patience, func() error { return first.Follows(second.Addr()) })
	failOverTo(t, s, first)
	write("cannot resolve server name first; requests for it wait", firstIP)
	require.NotContains(t, commandStats(t, unrelated), "cmdstat_role")
	v, err := first.Do("GET", "count")
	require.NoError(t, err)
	require.Equal(t, "2", v.Str)
}

// The name server stops responding, and then a replica that the proxy has never used is promoted.
//
// Rule: P-10.
func TestProxyFollowsFailoverWithoutDNS(t *testing.T) {
	t.Parallel()
	const patience = 20 * time.Second
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
	port := bed.Port()
	first, err := bed.Redis("first", testbed.RedisOptions{Host: bed.IP(1), Port: port})
	require.NoError(t, err)
	second, err := bed.Redis("second", testbed.RedisOptions{Host: bed.IP(2), Port: port, Master: first, Lines: []string{"replica-announce-ip " + bed.IP(2)}})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return second.Follows(first.Addr()) })
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{"sentinel monitor mm " + first.Host + " " + strconv.Itoa(port) + " 1"}})
	require.NoError(t, err)
	waitUntilReplicasSeenLinked(t, s, 1)
	dns := newStubDNS(t, bed.IP(53))
	dns.Set("second", second.Host)
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	proxy, err := bed.Program("proxy", append(ask(t, bed, dns.IP), bed.Programs.Ours, "proxy",
		"--listen", addr, "--master", "mm", "--sentinel", s.Addr(), "--map", second.Host, "second", "--hold", "60000")...)
	require.NoError(t, err)
	awaitQueries(t, dns, "second", 2) // A and AAAA

	dns.Silent(true)
	failOverTo(t, s, second)
	fixture.Logged(t, proxy, "routing to master "+second.Addr())
	c, err := testbed.DialTimeout(addr, "", patience)
	require.NoError(t, err)
	defer c.Close()
	c.Timeout = patience
	_, err = c.Do("INCR", "count")
	require.NoError(t, err)
	v, err := second.Do("GET", "count")
	require.NoError(t, err)
	require.Equal(t, "1", v.Str)
}

// awaitQueries waits until the name server has received a total number of queries for a name.
func awaitQueries(t *testing.T, dns *stubDNS, name string, total int) {
	t.Helper()
	fixture.Until(t, 20*time.Second, func() error {
		if dns.Asked(name) < total {
			return errors.New("too few DNS queries for " + name)
		}
		return nil
	})
}

func commandStats(t *testing.T, r *testbed.Redis) string {
	t.Helper()
	v, err := r.Do("INFO", "commandstats")
	require.NoError(t, err)
	return v.Str
}

// failOverTo requests failovers until the only replica is the master.
func failOverTo(t *testing.T, s *testbed.Sentinel, replica *testbed.Redis) {
	t.Helper()
	fixture.Until(t, time.Minute, func() error {
		v, err := s.Do("SENTINEL", "MASTER", "mm")
		switch master := reply.FieldsOf(v); {
		case err != nil || master["ip"] == replica.Host:
			return err
		case strings.Contains(master["flags"], "failover_in_progress"):
			return errors.New("the failover is in progress")
		}
		_, err = s.Do("SENTINEL", "FAILOVER", "mm")
		return errors.Join(err, errors.New("the failover has not finished"))
	})
}
