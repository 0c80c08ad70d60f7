package conformance

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// A login with a revoked password fails on the connection that the user's existing clients share.
// Redis 8 may not reply to it, which must not give one client's reply to another.
//
// Rule: P-43, P-79.
func TestRevokedPasswordOnBusyConnection(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	d := sentinelMaster(t, bed)
	proxy := d.proxy(t, bed, 1, time.Minute)
	connect := func() *link {
		l, err := proxy.dial()
		require.NoError(t, err)
		t.Cleanup(func() { l.conn.Close() })
		return l
	}
	login := cmd("AUTH", "reader", "secret")
	existing, late := connect(), connect()
	replies, err := existing.exchange(login, cmd("ECHO", "first"))
	require.NoError(t, err)
	require.Equal(t, "first", replies[1].text)
	_, err = d.servers[0].Do("ACL", "SETUSER", "reader", "resetpass", ">changed")
	require.NoError(t, err)

	var echoes []op
	for i := range 200 {
		echoes = append(echoes, cmd("ECHO", strconv.Itoa(i)))
	}
	var busy sync.WaitGroup
	stop := make(chan struct{})
	defer busy.Wait()
	defer close(stop)
	busy.Go(func() {
		for !isDone(stop) {
			replies, err := existing.exchange(echoes...)
			for i, v := range replies {
				if !assert.Equal(t, strconv.Itoa(i), v.text) {
					return
				}
			}
			if !assert.NoError(t, err) {
				return
			}
		}
	})
	for range 200 {
		replies, err := late.exchange(login)
		require.NoError(t, err)
		require.Contains(t, replies[0].String(), "-WRONGPASS ")
	}
}
