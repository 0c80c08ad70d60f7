package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/acl"
)

// Rule: O-61.
func TestConfigPasswordAfterACLSetUser(t *testing.T) {
	for userLine, want := range map[string]string{
		"": "old",
		"user default on +@all " + acl.HashRule("old"):                             "old",
		"user default on +@all " + acl.HashRule("new"):                             "new",
		"user default on +@all " + acl.HashRule("old") + " " + acl.HashRule("new"): "new",
	} {
		r, c := reach{config: filepath.Join(t.TempDir(), "sentinel.conf")}, &cobra.Command{}
		require.NoError(t, os.WriteFile(r.config, []byte("requirepass old\nsentinel sentinel-pass new\n"+userLine), 0o600))
		require.NoError(t, r.readConfig(c))
		require.Equal(t, want, r.configPassword(c), userLine)
	}
}
