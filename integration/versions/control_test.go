package versions

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: K-2.10.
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
	}
}
