package launcher

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

func supervisorOf(t *testing.T, lines ...string) *Launcher {
	t.Helper()
	cfg, err := conf.Load(rootHost{}, conf.Checks{}, conf.Input{Args: conf.Args{Stdin: true}, Stdin: []byte(strings.Join(lines, "\n"))})
	require.NoError(t, err)
	r := newProxyReader(cfg)
	require.Empty(t, r.wrong)
	return &Launcher{proxies: r.proxies, tls: cfg.Settings.TLS, state: cfg.State}
}

// Rule: P-3.
func TestInheritedTLS(t *testing.T) {
	sentinel := []string{"port 1", "tls-port 2", "tls-replication yes", "tls-cert-file c", "tls-key-file k", "tls-key-file-pass phrase", "tls-ca-cert-file ca",
		"sentinel monitor mm 10.0.0.1 1 1", "#gosentinel proxy app listen 127.0.0.1:3", "#gosentinel proxy app master mm"}
	type result struct {
		sentinel, cert, passphrase     string
		toSentinel, toMaster, borrowed bool
	}
	for own, want := range map[string]result{
		"hold 1":                           {"127.0.0.1:2", "c", "phrase", true, true, true},
		"tls-sentinel no":                  {"127.0.0.1:1", "c", "phrase", false, true, true},
		"tls-master no":                    {"127.0.0.1:2", "c", "phrase", true, false, true},
		"tls-cert-file x;tls-key-file y":   {"127.0.0.1:2", "x", "", true, true, false},
		"map 10.0.0.1:1 10.0.0.1:2":        {sentinel: "127.0.0.1:1"},
		"sentinel 10.0.0.9:1":              {"10.0.0.9:1", "c", "phrase", false, true, true},
		"sentinel 10.0.0.9:1;master other": {sentinel: "10.0.0.9:1"},
	} {
		lines := slices.Clone(sentinel)
		for line := range strings.SplitSeq(own, ";") {
			lines = append(lines, "#gosentinel proxy app "+line)
		}
		k := supervisorOf(t, lines...).proxies[0]
		set := k.effective()
		require.Equal(t, want, result{set.Sentinels[0], set.TLS.Server.CertFile, set.TLS.Server.Password, set.TLS.Others, set.TLS.Master, k.clientKey}, own)
	}
}

// Rule: P-3.
func TestInheritedCredentialsFollowChanges(t *testing.T) {
	s := supervisorOf(t, "requirepass peer", "sentinel monitor mm 10.0.0.1 1 1", "sentinel auth-user mm u", "sentinel auth-pass mm old",
		"#gosentinel proxy a listen 127.0.0.1:1", "#gosentinel proxy a master mm",
		"#gosentinel proxy b listen 127.0.0.1:2", "#gosentinel proxy b cluster 10.0.0.7:1")
	logins := func(k *proxy) []string {
		set := k.effective()
		return []string{set.Password, set.ClusterUser, set.ClusterPassword}
	}
	require.Equal(t, []string{"peer", "u", "old"}, logins(s.proxies[0]))
	older := s.state
	s.UpdateSecrets(conf.SecretFiles{{Setting: conf.AuthPassFile, Name: "mm", Values: []conf.Secret{conf.NewSecret("new")}}})
	s.UpdateState(&older)
	require.Equal(t, []string{"peer", "u", "new"}, logins(s.proxies[0]))
	require.Len(t, s.proxies[0].change, 1)
	require.Equal(t, []string{"", "", ""}, logins(s.proxies[1]), "servers that this Sentinel does not monitor get no password")
	require.Empty(t, s.proxies[1].change)
}

// Rule: P-3.
func TestInheritedClusterNodes(t *testing.T) {
	for _, line := range []string{"cluster drx", "cluster 10.0.0.1:1"} {
		s := supervisorOf(t, "#gosentinel cluster drx 10.0.0.1 1 1", "#gosentinel cluster-set drx auth-pass p",
			"#gosentinel proxy a listen 127.0.0.1:1", "#gosentinel proxy a "+line, "#gosentinel proxy a map 10.0.0.3:1 10.1.0.3:1")
		s.UpdateState(&conf.State{Clusters: []*conf.Cluster{{Name: "drx", Options: s.state.Clusters[0].Options, Shards: []*conf.Master{
			{Addr: conf.Endpoint{Host: "10.0.0.2", Port: 1}, Replicas: []conf.Endpoint{{Host: "10.0.0.3", Port: 1}}},
		}}}})
		set := s.proxies[0].effective()
		require.Subset(t, set.Cluster, []string{"10.0.0.2:1", "10.1.0.3:1"}, line)
		require.Equal(t, "p", set.ClusterPassword, line)
	}
}
