package suspend

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Duration exceeds the uptime of any test machine, so only a clock that counts suspend can reach it.
const Duration = 20 * 365 * 24 * time.Hour

const childVariable = "GOSENTINEL_TEST_SUSPENDED"

// After runs the top-level test t again in a child process, and calls check there. The child's time
// namespace advances only the boot clock, as a suspend of slightly more than Duration would.
func After(t *testing.T, check func()) {
	t.Helper()
	if os.Getenv(childVariable) != "" {
		check()
		return
	}
	// The extra hour covers any delay between the readings of two clocks.
	seconds := strconv.Itoa(int((Duration + time.Hour).Seconds()))
	options := []string{"--map-root-user", "--time", "--boottime", seconds, "--fork", "--kill-child"}
	out, err := exec.Command("unshare", append(options, "true")...).CombinedOutput()
	if err != nil {
		t.Skipf("skipped for want of time namespaces: %v: %s", err, out)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	child := exec.CommandContext(t.Context(), "unshare", append(options, self, "-test.v", "-test.run=^"+t.Name()+"$")...)
	child.Env = append(os.Environ(), childVariable+"=1")
	out, err = child.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+t.Name())
}
