package doctor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-37, M-38.
func TestServerBugs(t *testing.T) {
	const warning, info, replay = "warning replica-divergence mm", "info replica-divergence mm", "warning field-ttl-replay mm"
	for _, tc := range []struct {
		redis, valkey, aof, keyspace, commands string
		want                                   []string
	}{
		{"8.8.0", "", "1", "expires=4,subexpiry=0", "set get expire hset hincrby hsetex sort xadd xtrim", nil},
		{"8.8.0", "", "0", "", "VADD", []string{warning}},
		{"8.8.0", "", "1", "subexpiry=3", "hincrby", []string{replay}},
		{"8.8.0", "", "0", "subexpiry=3", "hincrby", nil},
		{"8.8.0", "", "1", "subexpiry=3", "hexpire", nil},
		{"7.4.0", "", "1", "subexpiry=0", "hexpire hpersist", []string{replay, warning}},
		{"8.8.0", "", "1", "subexpiry=0", "hsetex hpersist", []string{replay, replay, warning}},
		{"8.8.0", "", "0", "subexpiry=0", "hpersist", []string{warning}},
		{"8.8.0", "", "0", "subexpiry=0", "hgetex", []string{warning}},
		{"8.8.0", "", "1", "", "xdelex xack", []string{info}},
		{"8.8.0", "", "1", "", "xtrim xackdel", []string{info}},
		{"6.2.6", "", "1", "expires=0", "expire", []string{info}},
		{"6.2.6", "", "1", "expires=0", "setex", []string{info}},
		{"6.2.6", "", "1", "expires=0", "set pexpireat", nil},
		{"7.2.4", "9.1.0", "1", "subexpiry=3", "hincrby hpersist", nil},
		{"8.8.0", "", "1", "", "xtrim xgroup|create", []string{info}},
		{"8.0.1", "", "1", "", "xtrim xgroup|create", nil},
		{"6.2.6", "", "1", "expires=10", "expire", []string{info}},
		{"6.2.6", "", "1", "expires=0", "set", nil},
	} {
		f := sound()
		for k := range f.Instances {
			i := &f.Instances[k]
			i.Info["redis_version"], i.Info["valkey_version"], i.Info["aof_enabled"] = tc.redis, tc.valkey, tc.aof
			i.Info["db0"], i.Commands = "keys=5,"+tc.keyspace, Fields{"cmdstat_hgetex": "calls=0,rejected_calls=1"}
			i.Users = ReadServerUsers([]string{"user default on nopass ~* &* +@all"})
		}
		f.Instances[1].Commands["cmdstat_hsetex"] = "calls=1,usec=1" // from the master's HINCRBYFLOAT
		for name := range strings.FieldsSeq(tc.commands) {
			f.Instances[0].Commands["cmdstat_"+name] = "calls=1,usec=1"
		}
		require.Equal(t, tc.want, told(Run(f, Checks)), "%+v", tc)
	}
}

// Rule: M-38.
func TestServerBugStatesItsEvidence(t *testing.T) {
	f := sound()
	f.Instances[2].Info["redis_version"] = "8.8.0"
	f.Instances[0].Commands = Fields{"cmdstat_hpersist": "calls=7,usec=1", "cmdstat_hexpire": "calls=1,usec=1"}
	found := Run(f, []Check{{run: (*look).replicaDivergence}})[0].Findings[0]
	require.Contains(t, found.Sentence, "a replica that had lagged")
	require.Equal(t, []string{masterAt + ": INFO: HPERSIST calls=7; it has or had hash field TTLs"}, found.Evidence)
	require.Contains(t, found.Fix, "no options")
}

// Rule: M-39.
func TestBlockingACL(t *testing.T) {
	const limited = "on #1a ~* +@all -@dangerous"
	for _, tc := range []struct{ version, proxied, user, rules, granted string }{
		{"7.0.15", "mm", "billing", limited, "[+client|unblock]"},
		{"6.2.6", "mm", "billing", limited, "[+client|id][+client|unblock]"},
		{"7.0.15", "mm", "billing", limited + " +client|unblock", ""},
		{"7.0.15", "other", "billing", limited, ""},
		{"7.0.15", "mm", "replica", "on #1a ~* +psync +@write", ""},
	} {
		f := sound()
		f.Sentinels[0].Standalone = []Fields{{"id": "a", "name": tc.proxied, "listen": ":6380"}}
		for k := range f.Instances {
			i := &f.Instances[k]
			i.Info["redis_version"], i.Config["masteruser"] = tc.version, "replica"
			i.Users = ReadServerUsers([]string{"user " + tc.user + " " + tc.rules})
		}
		if tc.granted == "" {
			require.Empty(t, told(Run(f, Checks)), "%+v", tc)
			continue
		}
		require.Equal(t, []string{"warning blocking-acl mm user billing"}, told(Run(f, Checks)))
		require.Equal(t, len(f.Instances), strings.Count(fixes(t, f), "[ACL][SETUSER][billing]"+tc.granted+"\n"))
	}
}
