package proxy

import (
	"flag"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

const (
	// patience is for what has to happen in the end, on the busiest machine too.
	patience = 2 * time.Minute
	// longest is the longest hold that there is: nothing is refused, however long a failover takes.
	longest = "60000"
)

// door is a proxy, with the address that stands for the master.
type door struct {
	*testbed.Process
	addr string
}

// open starts a proxy that listens on an address of 127.0.0.1.
func open(t *testing.T, bed *testbed.Bed, sentinels []*testbed.Sentinel, options ...string) *door {
	t.Helper()
	return openAt(t, bed, net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port())), "mm", sentinels, options...)
}

func openAt(t *testing.T, bed *testbed.Bed, addr, master string, sentinels []*testbed.Sentinel, options ...string) *door {
	t.Helper()
	return &door{fixture.Proxy(t, bed, "proxy", addr, master, sentinels, options...), addr}
}

// dial connects a client whose requests may wait for as long as a failover takes.
func (d *door) dial() (*testbed.Client, error) {
	c, err := testbed.DialTimeout(d.addr, "", 10*time.Second)
	if err == nil {
		c.Timeout = patience
	}
	return c, err
}

// client is one that is closed with the test.
func (d *door) client(t *testing.T) *testbed.Client {
	t.Helper()
	c, err := d.dial()
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// text is the reply to one command, which must be no error.
func text(t *testing.T, c *testbed.Client, args ...string) string {
	t.Helper()
	v, err := c.Do(args...)
	require.NoError(t, err, "%q", args)
	return v.Str
}
