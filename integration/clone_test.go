package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Two Sentinels have one sentinel.conf, run id included. Each warns of the other,
// and says when it is gone. The original says nothing.
//
// Rule: B-932.
func TestAnotherProcessWithOurRunIDIsTold(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	master := must(bed.Redis("master", testbed.RedisOptions{}))
	lines := []string{"sentinel myid " + strings.Repeat("c1", 20), fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port)}
	var sentinels []*testbed.Sentinel
	for _, name := range []string{"sentinel", "clone"} {
		s := must(bed.Sentinel(name, testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines}))
		sentinels = append(sentinels, s)
	}
	says := func(s *testbed.Sentinel, text string) func() error {
		return func() error {
			if !strings.Contains(s.Tail(1<<20), text) {
				return errors.New("not told: " + text)
			}
			return nil
		}
	}
	for i, s := range sentinels {
		fixture.Until(t, 20*time.Second, says(s, fmt.Sprintf("Another process announces this Sentinel's run ID %s from %q port %q",
			strings.Repeat("c1", 20), "127.0.0.1", fmt.Sprint(sentinels[1-i].Port))))
	}
	sentinels[1].Kill()
	fixture.Until(t, 30*time.Second, says(sentinels[0], "No other process announces this Sentinel's run ID now"))
	require.Equal(t, 1, strings.Count(sentinels[0].Tail(1<<20), "Another process announces"))
}

// A copy of a running Sentinel's file must not start, but the same file must start at
// another address once that Sentinel has stopped.
//
// Rule: B-933.
func TestCopyOfARunningSentinelDoesNotStart(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	for _, kind := range []testbed.Kind{testbed.Ours, testbed.Original} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			master := must(bed.Redis("master", testbed.RedisOptions{}))
			options := testbed.SentinelOptions{Kind: kind, Pass: "secret", Lines: []string{fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port)}}
			first, peer := must(bed.Sentinel("first", options)), must(bed.Sentinel("peer", options))
			var known string
			fixture.Until(t, 30*time.Second, func() (err error) {
				known, err = first.Line("sentinel known-sentinel")
				return errors.Join(err, peer.Sees("mm", 0, 1))
			})
			id := must(first.Do("SENTINEL", "MYID")).Str
			options.Kind = testbed.Ours
			options.Lines = append(options.Lines, "sentinel myid "+id, "sentinel known-sentinel "+known)
			copied := must(bed.PrepareSentinel("copy", options))

			require.NoError(t, copied.Launch())
			require.True(t, copied.Wait(10*time.Second), "the startup must fail")
			require.Equal(t, 1, copied.ExitCode())
			require.Contains(t, copied.Tail(1<<20), "The Sentinel at "+first.Addr()+" is already running with the ID "+id)

			first.Kill()
			require.NoError(t, copied.Up())
			require.Equal(t, id, must(copied.Do("SENTINEL", "MYID")).Str)
		})
	}
}
