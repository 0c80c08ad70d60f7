package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-54.
func TestServerDrift(t *testing.T) {
	accounts := func(lines ...string) map[string]Account { return ReadAccounts(lines, strings.ToUpper) }
	for want, change := range map[string]func(*Instance){
		"": func(i *Instance) {
			i.Accounts = accounts("user app on sanitize-payload #1 +set +get", "user gosentinel-supervisor on #9", "role unused +del")
		},
		"lacks the user app":        func(i *Instance) { i.Accounts = accounts("user other on") },
		"app has other passwords":   func(i *Instance) { i.Accounts = accounts("user app on #2 +get +set") },
		"other permissions":         func(i *Instance) { i.Accounts = accounts("user app on #1 +get") },
		"app has other permissions": func(i *Instance) { i.Accounts = accounts("role app +del", "user app on #1 +get +set role=app") },
		"lacks the module json":     func(i *Instance) { i.Modules = nil },
		`maxmemory is "0"`:          func(i *Instance) { i.Config["maxmemory"] = "0" },
	} {
		f := sound()
		for k := range f.Instances {
			i := &f.Instances[k]
			i.Accounts, i.Modules, i.Config["maxmemory"] = accounts("user app on #1 +get +set"), []string{"json"}, "100"
		}
		change(&f.Instances[2])
		results := Run(f, Checks)
		if want == "" {
			require.Empty(t, told(results))
			continue
		}
		require.Equal(t, []string{"warning server-drift 10.0.0.3:6379"}, told(results))
		require.Contains(t, fmt.Sprint(results), want)
	}
}
