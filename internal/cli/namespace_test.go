package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon"
)

// Rule: M-150.
func TestCopyInAnotherNamespaceRefusesToRun(t *testing.T) {
	for namespaces, want := range map[string]int{"": 0, "prod prod": 0, "prod $(POD_NAMESPACE)": 0, "prod staging": 1} {
		t.Setenv(namespacesEnv, namespaces)
		var out strings.Builder
		require.Equal(t, want, Main([]string{"gosentinel", "version"}, daemon.Streams{Out: &out, Err: &out}), namespaces)
		require.Equal(t, want == 1, strings.Contains(out.String(), `install the chart with the same release name in "staging"`))
	}
}
