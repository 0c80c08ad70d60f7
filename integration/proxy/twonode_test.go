package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The set-up that this project began from: two servers with passwords, one Sentinel, and
// one address that stands for the master, on the port of Redis. Each server is stopped in
// turn, and what was written is read back through the address, by who comes then and by
// who was there all the time.
//
// Rule: P-5, P-43, P-44, P-51, B-113.
func TestTwoNodesAndOneSentinel(t *testing.T) {
	t.Parallel()
	const pass, name = "TestPass", "master01"
	bed := fixture.Bed(t)
	fixture.Needs(t, bed.HasNetwork(), "loopback addresses beyond 127.0.0.1")
	var servers [2]*testbed.Redis
	for k := range servers {
		ip := bed.IP(k + 1)
		// All of 127.0.0.0/8 is one host. Separate hosts do not need this line.
		o := testbed.RedisOptions{Host: ip, Port: 6379, Pass: pass, Lines: []string{"bind-source-addr " + ip}}
		if k > 0 {
			o.Master = servers[0]
		}
		r, err := bed.Redis(fmt.Sprintf("redis%d", k+1), o)
		require.NoError(t, err)
		servers[k] = r
	}
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Host: bed.IP(3), Port: 26379, Lines: []string{
		"sentinel monitor " + name + " " + servers[0].Host + " 6379 1",
		"sentinel auth-pass " + name + " " + pass,
		"sentinel down-after-milliseconds " + name + " 3000",
		"sentinel failover-timeout " + name + " 6000",
	}})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return s.Sees(name, 1, 0) })
	d := openAt(t, bed, bed.IP(4)+":6379", name, []*testbed.Sentinel{s}, "--hold", longest)

	always := d.client(t)
	_, err = always.Do("GET", "key")
	require.ErrorContains(t, err, "NOAUTH")
	require.Equal(t, "OK", text(t, always, "AUTH", pass))
	require.Equal(t, "OK", text(t, always, "SET", "key", "value 1"))
	for k, value := range []string{"value 1", "value 2"} {
		here, there := servers[k], servers[1-k]
		fixture.Until(t, patience, func() error { return has(there, value) })
		fixture.Until(t, patience, func() error { return s.Sees(name, 1, 0) })
		require.True(t, here.Stop(30*time.Second))

		later := d.client(t)
		require.Equal(t, "OK", text(t, later, "AUTH", pass))
		require.Equal(t, value, text(t, later, "GET", "key"))
		require.Equal(t, value, text(t, always, "GET", "key"))
		require.NoError(t, there.IsMaster())
		require.Equal(t, "OK", text(t, always, "SET", "key", "value 2"))

		require.NoError(t, here.Up())
		fixture.Until(t, patience, func() error { return here.Follows(there.Addr()) })
	}
}

// has reports by nil that a server holds the value.
func has(r *testbed.Redis, value string) error {
	v, err := r.Do("GET", "key")
	if err == nil && v.Str != value {
		err = fmt.Errorf("%s has %q", r.Name, v.Str)
	}
	return err
}
