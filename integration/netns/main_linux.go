package netns

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"gosentinel/integration/fixture"
)

// missing names the prerequisite that this machine lacks, or is empty.
var missing string

// Main is fixture.Main for a package whose tests call New. It returns the exit status.
func Main(m *testing.M) int {
	flag.Parse()
	if os.Getenv(insideVariable) != "" {
		if err := settleIn(); err != nil {
			missing = fmt.Sprintf("namespaces (%v)", err)
			return m.Run()
		}
		return fixture.Main(m)
	}
	if _, err := exec.LookPath("ip"); err != nil {
		missing = "the command ip"
		return m.Run()
	}
	code, err := again()
	if err != nil {
		missing = fmt.Sprintf("namespaces (%v)", err)
		return m.Run()
	}
	return code
}

// Needs skips the test if Main could not create the namespaces.
func Needs(t testing.TB) {
	t.Helper()
	fixture.Needs(t, missing == "", missing)
}
