package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStaleClientsObserve(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		sentOn              int
		uptime, killedAt    time.Duration
		mustSend, isPending bool // after an INFO that was requested at 20 s on connection 2
	}{
		"nothing was sent":              {uptime: time.Hour, mustSend: true, isPending: true},
		"no uptime is reported":         {mustSend: true, isPending: true},
		"it has restarted":              {uptime: 5 * s},
		"a client may be connecting":    {uptime: 10*s - clientConnectTime + 1, mustSend: true, isPending: true},
		"the command precedes the INFO": {sentOn: 2, killedAt: 19 * s},
		"the command follows the INFO":  {sentOn: 2, killedAt: 20 * s, isPending: true},
		"its connection has closed":     {sentOn: 1, killedAt: 19 * s, mustSend: true, isPending: true},
	} {
		var stale StaleClients[int]
		stale.Expect(10 * s)
		stale.Sent(c.sentOn)
		require.Equal(t, c.mustSend, stale.Observe(2, 20*s, c.uptime, c.killedAt), name)
		require.Equal(t, c.isPending, stale.IsPending(), name)
	}
}

func TestStaleClientsHasSettled(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct{ connectedAt, pingPeriod, at time.Duration }{
		"a ping period":       {0, 1000 * ms, 2000 * ms},
		"the time to connect": {0, 100 * ms, 1500 * ms},
		"a new connection":    {3000 * ms, 1000 * ms, 4000 * ms},
	} {
		var stale StaleClients[int]
		stale.Expect(time.Second)
		require.False(t, stale.HasSettled(c.at-1, c.connectedAt, c.pingPeriod), name)
		require.True(t, stale.HasSettled(c.at, c.connectedAt, c.pingPeriod), name)
	}
}
