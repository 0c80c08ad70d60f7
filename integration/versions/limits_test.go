package versions

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: C-129.
func TestOversizedFilesAreRefused(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Programs)
	huge := filepath.Join(bed.Dir, "huge")
	require.NoError(t, os.WriteFile(huge, nil, 0o600))
	s, err := bed.Sentinel("running", testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{"aclfile " + huge}})
	require.NoError(t, err)
	require.NoError(t, os.Truncate(huge, 100<<20)) // sparse
	const tooLarge = "larger than the limit of 64 MiB"
	_, refusal := try(t, s, "ACL", "LOAD")
	require.Contains(t, refusal, tooLarge)

	for name, tc := range map[string]struct{ line, want string }{
		"include":    {"include " + huge, tooLarge},
		"glob":       {"include " + huge + "*", tooLarge},
		"acl":        {"aclfile " + huge, tooLarge},
		"state":      {"sentinel state-config-file " + huge, tooLarge},
		"device":     {"include /dev/zero", "is a device"},
		"acl-device": {"aclfile /dev/zero", "is a device"},
	} {
		s, err := bed.PrepareSentinel(name, testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{tc.line}})
		require.NoError(t, err)
		require.NoError(t, s.Launch())
		require.True(t, s.Wait(time.Minute), name)
		require.Equal(t, 1, s.ExitCode(), name)
		require.Contains(t, s.Tail(4096), tc.want, name)
		require.Contains(t, fmt.Sprint(checkConfig(t, []string{tc.line})), tc.want, name)
	}
}
