package bootstrap

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
)

// Rule: M-106.
func TestWarningAboutClientsThatResumeSessions(t *testing.T) {
	root := createShop(t)
	text := readTree(t, root)["server.conf"]
	for lines, isWarned := range map[string]bool{
		"tls-auth-clients optional\n":                           false,
		"tls-auth-clients optional\ntls-auth-clients-user CN\n": true,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(root, "server.conf"), []byte(text+lines), 0o600))
		d, err := Open(root)
		require.NoError(t, err)
		require.Equal(t, isWarned, slices.Contains(d.Warnings(), cluster.ResumptionWarning), lines)
		d.Close()
	}
}
