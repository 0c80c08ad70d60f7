package conf

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func hashRule(password string) string { return fmt.Sprintf("#%x", sha256.Sum256([]byte(password))) }

// Rule: C-82.
func TestRequirePassAndTheDefaultUserLine(t *testing.T) {
	const open = "user default on nopass sanitize-payload ~* &* +@all"
	for _, c := range []struct {
		name, main, included, password string
		written                        bool
	}{
		{name: "no line", password: "a"},
		{name: "nopass", main: open, password: "a"},
		{name: "same password", main: "user default on " + hashRule("a") + " ~* &* +@all", password: "a"},
		{name: "included nopass", included: open, password: "a"},
		{name: "other password", main: "user default on >b ~* &* +@all", password: "b", written: true},
		{name: "restricted", main: open + " -shutdown", password: "a", written: true},
		{name: "overrides an include", included: "user default on >b", main: open, password: "a", written: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{"/main": lines("include /included", "requirepass a", c.main), "/included": c.included}
			for range 2 {
				cfg, err := loadFiles(files, "", "/main")
				require.NoError(t, err)
				require.Contains(t, cfg.userLines()[0], hashRule(c.password))
				files["/main"] = string(Rewrite([]byte(files["/main"]), cfg.Values, cfg.userLines(), cfg.State))
				require.Equal(t, c.written, strings.Contains(files["/main"], "user default"))
			}
		})
	}
}

// Rule: C-82.
func TestRequirePassWithAStateFile(t *testing.T) {
	const open = "user default on nopass ~* &* +@all"
	d := deploy(t, open)
	for _, password := range []string{"first", "second"} {
		d.edit(open, "requirepass "+password).restart()
		require.Contains(t, d.users[0], hashRule(password))
		require.NotContains(t, d.save(), "user default")
	}
}

// Rule: C-82.
func TestMergedFileLeavesRedisSentinelClosed(t *testing.T) {
	merged := string(check("requirepass a\nuser default on nopass ~* &* +@all").Merged(0))
	require.Contains(t, merged, `requirepass "a"`)
	require.NotContains(t, merged, "user default")
}
