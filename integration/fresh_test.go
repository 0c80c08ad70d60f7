package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Three Sentinels that started with empty files and have discovered each other fail over immediately,
// because each learns from the others that no peer is missing. Their discovery wait is set to half an
// hour, so that it cannot have expired. Redis Sentinels report their peers too.
//
// Rule: E-18, W-35.
func TestFreshSentinelsThatHaveMetDoNotWait(t *testing.T) {
	t.Parallel()
	const o, x = testbed.Ours, testbed.Original
	for _, tc := range []struct {
		name  string
		kinds []testbed.Kind
	}{
		{"ours", []testbed.Kind{o, o, o}},
		{"beside originals", []testbed.Kind{o, x, x}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			fixture.NeedsOriginal(t)
			c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: tc.kinds})
			for k, s := range c.Sentinels {
				if tc.kinds[k] == o {
					v, err := s.Do("SENTINEL", "DEBUG", "PUBLISH-PERIOD", "600000")
					require.NoError(t, err)
					require.Equal(t, "OK", v.Str)
				} else {
					set(t, s, c.Name, "down-after-milliseconds", "30000")
					set(t, c.Sentinels[0], c.Name, "quorum", "1")
				}
			}
			begin := time.Now()
			old := must(c.Master())
			old.Kill()
			now, err := c.Agree(old, 20*time.Second)
			require.NoError(t, err)
			require.Equal(t, c.Best(old).Name, now.Name)
			// A rival that has lost can win the next epoch before it learns of the switch, and then promotes nothing (E-42).
			require.Len(t, c.Events.Named(begin, "", "+promoted-slave"), 1)
		})
	}
}
