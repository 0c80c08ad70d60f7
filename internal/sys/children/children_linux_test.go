package children

import (
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOrphansAreReapedAndChildrenKeepTheirStatus(t *testing.T) {
	AdoptOrphans()
	var all sync.WaitGroup
	for status := range 20 {
		all.Go(func() {
			var out strings.Builder
			cmd := exec.Command("sh", "-c", "sleep 0.05 & echo $!; exit "+strconv.Itoa(status))
			cmd.Stdout = &out
			_ = Run(cmd) // the status is checked below
			assert.Equal(t, status, cmd.ProcessState.ExitCode())
			orphan, err := strconv.Atoi(strings.TrimSpace(out.String()))
			assert.NoError(t, err)
			assert.Eventually(t, func() bool { return syscall.Kill(orphan, 0) == syscall.ESRCH }, 10*time.Second, time.Millisecond)
		})
	}
	all.Wait()
}

func TestStatusIsKeptUntilWait(t *testing.T) {
	AdoptOrphans()
	cmd := exec.Command("sh", "-c", "exit 7")
	require.NoError(t, Start(cmd))
	require.Eventually(t, func() bool { return peekExited() == cmd.Process.Pid }, 10*time.Second, time.Millisecond)
	require.False(t, reapOne())
	require.EqualError(t, Wait(cmd), "exit status 7")
}
