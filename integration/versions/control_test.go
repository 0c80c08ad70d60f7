package versions

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: K-2.8, K-2.10, K-2.11.
func TestControlCharacterUnderEachName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"valkey-sentinel": "ERR Invalid argument", "redis-sentinel": "ERR Invalid character"} {
		programs := fixture.Programs
		programs.Ours = filepath.Join(t.TempDir(), name)
		require.NoError(t, os.Symlink(fixture.Programs.Ours, programs.Ours))
		bed := fixture.BedOf(t, programs)
		s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", bed.Port())}})
		require.NoError(t, err)
		_, err = s.Do("SENTINEL", "SET", "mm", "auth-pass", "a\nb")
		require.ErrorContains(t, err, want)
		_, err = s.Do("SENTINEL", "SET", "mm", "auth-pass", "a é")
		require.NoError(t, err)
		_, err = s.Do("SENTINEL", "CONFIG", "SET", "sentinel-pass", "a\nb")
		require.ErrorContains(t, err, want)
		_, err = s.Do("SENTINEL", "CONFIG", "GET", "a\nb")
		require.NoError(t, err)
		if name == "valkey-sentinel" {
			requireEachArgumentChecked(t, s, []string{"SENTINEL", "MONITOR"}, "é", "127.0.0.1", fmt.Sprint(bed.Port()), "1")
			requireEachArgumentChecked(t, s, []string{"SENTINEL", "config", "Set"}, "announce-port", "0", "sentinel-user", "é")
		}
	}
}

// requireEachArgumentChecked adds control characters to each argument of a valid command in turn.
func requireEachArgumentChecked(t *testing.T, s *testbed.Sentinel, command []string, args ...string) {
	for k := range args {
		for _, control := range []string{"\x00", "\t", "\n", "\x1f", "\x7f"} {
			words := slices.Concat(command, args)
			words[len(command)+k] += control
			_, err := s.Do(words...)
			require.ErrorContains(t, err, "ERR Invalid argument for SENTINEL", "%q", words)
		}
	}
	_, err := s.Do(slices.Concat(command, args)...)
	require.NoError(t, err)
}
