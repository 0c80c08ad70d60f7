package proxyd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-161.
func TestRejectedOptionsHidePasswords(t *testing.T) {
	for _, line := range []string{
		"sentinel-pass hunter2 hunter2", "sentinel-pass=hunter2", "sentinel-pass:hunter2", "master-passhunter2", "master-pas hunter2",
		"sentinel redis://:hunter2@h:99999",
	} {
		_, inFile := Read("proxy.conf", line, nil)
		require.Equal(t, 1, inFile[0].Line, line)
		_, inArguments := Read("", "", strings.Fields("--"+line))
		for _, problem := range append(inFile, inArguments...) {
			require.NotContains(t, problem.Message, "hunter2", line)
		}
	}
}
