package process

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-125: the mark is private: no script inherits it.
func TestMarkIsTaken(t *testing.T) {
	t.Setenv(RoleEnv, daemonPlain)
	require.Equal(t, Inherited{Daemon: true}, TakeInherited())
	require.NotContains(t, os.Environ(), RoleEnv+"="+daemonPlain)
	require.Equal(t, Inherited{}, TakeInherited())
}
