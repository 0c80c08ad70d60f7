package transfer

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

func loadFilter(t *testing.T) (line string) {
	t.Helper()
	_, err := exec.LookPath("gcc")
	if err != nil {
		t.Skip("needs gcc")
	}
	path, err := testbed.BuildFilterModule(t.TempDir())
	require.NoError(t, err)
	return "loadmodule " + path
}

// Rule: M-43.
func TestImportComparesFailedModuleCommandsWithTheSource(t *testing.T) {
	module := loadFilter(t)
	l := newGroup(t, 0, module+" small")
	old := l.start("old", module)
	source := Source{Address: old.Addr(), LeaveWritable: true}
	awaitErrors := func(n int64) {
		l.until(func() bool { return l.master().info().Number("unexpected_error_replies") == n })
	}
	l.imports(source, start)

	_, err := old.Do("FILTER.ADD", "seen", "a", "b", "c")
	require.ErrorContains(t, err, "is full")
	awaitErrors(1)
	l.imports(source, start)

	_, err = old.Do("FILTER.PUT", "seen", "a", "b", "c")
	require.ErrorContains(t, err, "is full")
	awaitErrors(2)
	l.imports(source, start)

	old.do("FILTER.ADD", "seen", "a", "b")
	awaitErrors(3)
	l.refusesImport("has rejected 1 command of the source", source, finish)
}

// Rule: M-43.
func TestFailedModuleCommandDoesNotHideASkippedCommandFromImport(t *testing.T) {
	module := loadFilter(t)
	l := newGroup(t, 0, module)
	old := l.start("old", module, "rename-command FLUSHDB wipe")
	source := Source{Address: old.Addr(), LeaveWritable: true}
	old.do("SET", "k", "1")
	l.imports(source, start)

	_, err := old.Do("NO-SUCH-COMMAND")
	require.Error(t, err)
	_, err = old.Do("FILTER.ADD", "seen", "a", "b", "c")
	require.ErrorContains(t, err, "is full")
	old.do("wipe")
	l.until(func() bool { return l.master().info().Number("unexpected_error_replies") == 2 })
	l.refusesImport("has rejected 1 command of the source", source, finish)
}

// Rule: M-41.
func TestRestoreReportsFailedModuleCommands(t *testing.T) {
	l := newGroup(t, 0, loadFilter(t))
	l.refuses("rejects 1 command", Selection{}, l.aof("FILTER.ADD seen a b c", "OTHER.ADD seen a"))
	l.restores(l.aof("FILTER.ADD seen a b c", "SET k 1").Path, Selection{})
	require.Equal(t, []string{"k"}, l.master().keys())
	require.Contains(t, l.output(), "1 module command of the append-only file failed (filter.add)")
}

// Rule: M-41.
func TestRestoreAcceptsSeveralErrorsInOneReply(t *testing.T) {
	l := newGroup(t, 0, loadFilter(t))
	l.restores(l.aof("FILTER.MADD seen a b c d", "SET k 1").Path, Selection{})
	require.Equal(t, []string{"k"}, l.master().keys())
}
