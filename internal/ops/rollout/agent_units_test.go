package rollout

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStateQueriesAllUnitsTogether(t *testing.T) {
	m := installedMachine(t)
	m.does(request{Action: actionState})
	m.active[sentinelUnit] = false
	state := m.does(request{Action: actionState}).State
	require.False(t, state.SentinelRuns)
	require.True(t, state.ServerRuns)
	queries := slices.DeleteFunc(m.commands, func(command string) bool { return !strings.HasPrefix(command, "show ") })
	require.Len(t, queries, 2, "one for each property")
}

func TestMissingPropertyDoesNotShiftToAnotherUnit(t *testing.T) {
	m := installedMachine(t)
	m.does(request{Action: actionState})
	answer := m.machine.output
	m.machine.output = func(cmd *exec.Cmd) ([]byte, error) {
		cmd.Args = slices.DeleteFunc(cmd.Args, func(arg string) bool { return arg == sentinelUnit })
		return answer(cmd)
	}
	states, err := m.property("ActiveState")
	require.NoError(t, err)
	require.Equal(t, map[string]string{sentinelUnit: "", serverUnit: "active"}, states)
}
