package defaults

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// A file from 0.9.0 is known by its stamp. Otherwise apply would supply defaults that the operator has deleted.
//
// Rule: M-68.
func TestEditionStampsOfReleasesOpen(t *testing.T) {
	for _, dir := range []string{"group", "cluster"} {
		for _, name := range []string{"sentinel.conf", "server.conf", "supervisor.conf"} {
			text, err := os.ReadFile("../../../testdata/releases/ab6a0480/" + dir + "/" + name)
			require.NoError(t, err)
			require.Equal(t, Edition(9), Directory{Files: map[string]string{name: string(text)}}.Edition(name), "%s/%s", dir, name)
		}
	}
}
