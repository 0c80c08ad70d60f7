package doctor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-14.
func TestAOFReplayACL(t *testing.T) {
	for _, tc := range []struct{ version, aof, rules, otherUser, severity string }{
		{"7.0.15", "1", "off -@all", "app", "error"},
		{"7.0.15", "1", "on nopass -@all +ping", "app", "error"},
		{"8.0.1", "1", "on #1a ~* +@all -@dangerous", "app", "warning"},
		{"7.0.15", "1", "off -@all", "gosentinel-supervisor", "error"},
		{"7.0.15", "1", "on nopass -@all +ping", "gosentinel-supervisor", ""},
		{"7.0.15", "1", "on #1a ~* +@all -@dangerous", "", ""},
		{"7.0.15", "1", "off ~* resetchannels +@all", "app", ""},
		{"7.0.15", "0", "off -@all", "app", ""},
		{"6.2.14", "1", "off -@all", "app", ""},
		{"8.8.0", "1", "off -@all", "app", ""},
	} {
		f := sound()
		for _, i := range f.Instances {
			i.Info["redis_version"] = tc.version
		}
		list := []string{"user default " + tc.rules}
		if tc.otherUser != "" {
			list = append(list, "user "+tc.otherUser+" on #2b ~* +@all")
		}
		f.Instances[1].Info["aof_enabled"] = tc.aof
		f.Instances[1].Users = ReadServerUsers(list)
		found := strings.Join(told(Run(f, Checks)), ", ")
		require.Equal(t, tc.severity, strings.TrimSuffix(found, " aof-replay-acl 10.0.0.2:6379"), "%+v", tc)
	}
}

// Rule: M-14.
func TestValkeyReplaysAsDefaultUserBefore92(t *testing.T) {
	for version, want := range map[string]bool{"8.1.0": true, "9.1.0": true, "9.2.2": false, "10.0.0": false} {
		i := Instance{Info: map[string]string{"aof_enabled": "1", "redis_version": "7.2.4", "valkey_version": version}}
		require.Equal(t, want, i.ReplaysAsDefaultUser(), version)
	}
}
