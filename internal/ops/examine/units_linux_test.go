package examine

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/doctor"
)

// Only the process's cgroup is made up, because a test cannot start a unit.
//
// Rule: M-134.
func TestReplacedProgramOfARunningProcess(t *testing.T) {
	dir := t.TempDir()
	program := dir + "/sleep"
	install := func() {
		require.NoError(t, exec.Command("sh", "-c", `cp "$(which sleep)" "$0.new" && mv "$0.new" "$0"`, program).Run())
	}
	install()
	process := exec.CommandContext(t.Context(), program, "60")
	require.NoError(t, process.Start())
	t.Cleanup(func() { _ = process.Wait() })
	require.NoError(t, os.Mkdir(dir+"/1", 0o700))
	require.NoError(t, os.WriteFile(dir+"/1/cgroup", []byte("0::/system.slice/gosentinel-server@mm.service\n"), 0o600))
	require.NoError(t, os.Symlink(fmt.Sprintf("/proc/%d/maps", process.Process.Pid), dir+"/1/maps"))

	k := slices.IndexFunc(doctor.Checks, func(c doctor.Check) bool { return c.ID == "replaced-files" })
	findings := func() []doctor.Finding {
		return doctor.Run(&doctor.Facts{UnitProcesses: unitProcesses(dir)}, doctor.Checks[k:k+1])[0].Findings
	}
	require.Empty(t, findings())
	install()
	require.Len(t, findings(), 1)
	require.Contains(t, findings()[0].Sentence, "still runs the replaced "+program)
}
