package proxy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Before originals, alone and in one quorum with ours: who has asked for nothing notices
// nothing, and no write that was begun after the switch is lost.
//
// Rule: P-31, P-34.
func TestBeforeOriginals(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	const o, x = testbed.Ours, testbed.Original
	for _, tc := range []struct {
		name  string
		kinds []testbed.Kind
	}{{"originals", []testbed.Kind{x, x, x}}, {"mixed", []testbed.Kind{o, x, x}}} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			c := fixture.Cluster(t, bed, testbed.ClusterOptions{Kinds: tc.kinds, DownAfter: 3 * time.Second, FailoverTimeout: 30 * time.Second})
			d := open(t, bed, c.Sentinels, "--hold", longest)
			idle := d.client(t)
			require.Equal(t, "OK", text(t, idle, "SET", "idle", "kept"))
			ws := startWriters(t, d, 4)
			ws.goOn(t, 50)

			old, err := c.Master()
			require.NoError(t, err)
			replicated := time.Now()
			reachReplicas(t, c, old)
			_, err = c.Sentinels[0].Do("SENTINEL", "FAILOVER", c.Name)
			require.NoError(t, err)
			_, err = c.Agree(old, patience)
			require.NoError(t, err)
			fenced := time.Now()
			ws.goOn(t, 20)
			require.NoError(t, c.Settle(patience))
			require.Equal(t, "kept", text(t, idle, "GET", "idle"))
			ws.Stop()
			ws.check(t, c, old, replicated, fenced)
		})
	}
}
