package doctor

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-106.
func TestClusterBus(t *testing.T) {
	const set = "\nredis-cli -h 10.0.0.2 -p 6379 CONFIG SET "
	check := slices.DeleteFunc(slices.Clone(Checks), func(c Check) bool { return c.ID != "cluster-bus" })
	for name, tc := range map[string]struct {
		change func(*Instance)
		fix    string // "" for no finding
	}{
		"open":       {func(*Instance) {}, set + "tls-session-caching no"},
		"optional":   {func(i *Instance) { i.Config["tls-auth-clients"] = "optional" }, set + "tls-auth-clients no" + set + "tls-session-caching no"},
		"supervised": {func(i *Instance) { i.Users = ReadServerUsers([]string{"user gosentinel-supervisor on"}) }, "`gosentinel apply mm --restart`"},
		"certificates log in": {func(i *Instance) { i.Config["tls-auth-clients"], i.Config["tls-auth-clients-user"] = "optional", "CN" },
			"then run:\n#   " + set[1:] + "tls-session-caching no"},
		"no cache":     {func(i *Instance) { i.Config["tls-session-caching"] = "no" }, ""},
		"certificates": {func(i *Instance) { i.Config["tls-auth-clients"] = "yes" }, ""},
		"Redis 8.12":   {func(i *Instance) { i.Info["redis_version"] = "8.12.0" }, ""},
		"no node":      {func(i *Instance) { i.Info["cluster_enabled"] = "0" }, ""},
		"no CONFIG":    {func(i *Instance) { i.Config = nil }, ""},
	} {
		f := sound()
		node := &f.Instances[1]
		node.Info["cluster_enabled"] = "1"
		node.Config = Fields{"tls-cluster": "yes", "tls-auth-clients": "no", "tls-session-caching": "yes"}
		tc.change(node)
		report := Run(f, check)
		if tc.fix == "" {
			require.Empty(t, told(report), name)
			continue
		}
		require.Equal(t, []string{"error cluster-bus mm"}, told(report), name)
		require.Contains(t, "\n"+report[0].Findings[0].Fix, tc.fix, name)
	}
}
