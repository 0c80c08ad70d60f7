package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// The master and the first Sentinel are isolated during a failover, and the master is demoted
// before that Sentinel returns. A client that the Sentinel has sent to the former master must be
// disconnected, and the clients of the other servers must not.
//
// Rule: B-734.
func TestLateSentinelLeavesNoClientOnFormerMaster(t *testing.T) {
	t.Parallel()
	for _, mix := range mixes[:2] {
		t.Run(mix.name, func(t *testing.T) {
			t.Parallel()
			fixture.Admit(t)
			const patience = time.Minute
			w, err := newWorld(options{kinds: mix.kinds})
			t.Cleanup(func() { require.NoError(t, w.close()) })
			require.NoError(t, err)
			former, promoted := w.cluster.Redis[0], w.cluster.Redis[1]
			late := w.cluster.Sentinels[0]

			require.NoError(t, w.isolate(w.s))
			require.NoError(t, w.isolate(w.a))
			fixture.Until(t, patience, func() error { return w.cluster.Redis[2].Follows(promoted.Addr()) })
			require.NoError(t, w.net.Rejoin([]*netns.Host{w.a}, []*netns.Host{w.b, w.c}))
			fixture.Until(t, patience, func() error { return former.Follows(promoted.Addr()) })

			// Both peers have finished with the former master when their connections to it stay open.
			fixture.Until(t, patience, former.SentinelsStayConnected)
			require.NoError(t, late.Names(masterName, former.Addr()))
			var clients []*testbed.Client
			for _, server := range w.cluster.Redis {
				c, err := server.Dial()
				require.NoError(t, err)
				defer c.Close()
				clients = append(clients, c)
			}
			// A rejected write would make the peers disconnect this client before the late Sentinel returns (B-735).
			role, err := clients[0].Do("ROLE")
			require.NoError(t, err)
			require.Equal(t, "slave", role.Elems[0].Str)

			require.NoError(t, w.net.Heal())
			fixture.Until(t, patience, func() error {
				_, err := clients[0].Do("PING")
				if err == nil {
					return errors.New("the client is still connected to the former master")
				}
				return nil
			})
			require.NoError(t, late.Names(masterName, promoted.Addr()))
			for _, c := range clients[1:] {
				_, err := c.Do("PING")
				require.NoError(t, err)
			}
		})
	}
}
