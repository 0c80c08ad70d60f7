package integration

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: C-82.
func TestRequirePassCanBeAddedAndChanged(t *testing.T) {
	t.Parallel()
	s, err := fixture.Bed(t).Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Original})
	require.NoError(t, err)
	restart := func(kind testbed.Kind, password string) {
		t.Helper()
		require.True(t, s.Stop(10*time.Second))
		text, err := s.File()
		require.NoError(t, err)
		text = regexp.MustCompile(`(?m)^requirepass .*`).ReplaceAllString(text, "") + "requirepass " + password + "\n"
		require.NoError(t, os.WriteFile(s.Conf, []byte(text), 0o600))
		s.Kind, s.Pass = kind, password
		require.NoError(t, s.Up())
		_, err = testbed.Do(s.Addr(), "", "PING")
		require.ErrorContains(t, err, "NOAUTH")
		_, err = testbed.Do(s.Addr(), password, "PING")
		require.NoError(t, err)
	}
	// The start removes the line that Redis Sentinel has written, with nopass or with the password's hash.
	takeOver := func(password string) {
		t.Helper()
		restart(testbed.Ours, password)
		require.Eventually(t, func() bool {
			text, err := s.File()
			return err == nil && !regexp.MustCompile(`(?m)^user default`).MatchString(text)
		}, 10*time.Second, 10*time.Millisecond)
	}
	takeOver("first")
	restart(testbed.Ours, "second")
	restart(testbed.Original, "second")
	takeOver("second")
	restart(testbed.Ours, "third")
}
