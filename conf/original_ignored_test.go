package conf

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-76.
func TestIgnoredSettingsAreNamedBeforeARollback(t *testing.T) {
	const silent, warns, fails = "", "warning", "error"
	for line, want := range map[string]string{
		"#gosentinel requirepass-file /pass":             fails,
		"#gosentinel auth-pass-file m /pass":             fails,
		"#gosentinel hello-secret-file /pass":            warns,
		"#gosentinel hello-secret hunter2hunter2hunter2": warns,
		"#gosentinel hello-auth require":                 fails,
		"#gosentinel hello-auth watch":                   warns,
		"#gosentinel sync-replicas m 1":                  fails,
		"#gosentinel sync-replicas m 0":                  warns,
		"#gosentinel proxy app tls-listen :6380":         fails,
		"#gosentinel proxy app master m":                 warns,
		"#gosentinel max-lag m 1":                        warns,
		"#gosentinel data-history m 1":                   silent,
		"# a comment":                                    silent,
		"user default on sanitize-payload ~* +@all":      fails,
		"user default on >hunter2 ~* +@all":              silent,
		"user default on nopass ~* +@all":                silent,
		"user default off":                               silent,
	} {
		files := map[string]string{mainFile: "sentinel monitor m 127.0.0.1 6379 2\n" + line + "\n", "/pass": "hunter2hunter2hunter2\n"}
		r := Check(newMemHost(files), Checks{Command: hasCommand}, Input{File: mainFile})
		r.IgnoredBy(Redis70)
		got := silent
		if k := slices.IndexFunc(r.Problems, func(p Problem) bool { return p.Code == codeIgnored }); k >= 0 {
			got = fmt.Sprint(r.Problems[k].Severity)
			require.Equal(t, 2, r.Problems[k].Line, line)
		}
		require.Equal(t, want, got, line)
		require.NotContains(t, fmt.Sprint(r.Problems), "hunter2", line)
	}
}
