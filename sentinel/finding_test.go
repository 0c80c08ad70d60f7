package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// Each finding holds as long as its cause.
//
// Rule: G-9.
func TestFindings(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	r.wait(time.Second)
	m := r.c.byName["mm"]
	m.infoAt, m.role = r.c.now.Mono, replication.Master
	m.info.MinReplicas, m.info.GoodReplicas = true, 1
	codes := func() (codes []string) {
		for _, f := range r.c.findings(m) {
			codes = append(codes, f.Code.String())
		}
		return codes
	}
	require.Equal(t, []string{"no-candidate"}, codes(), "no replica is connected yet")
	peer, replica := m.peers[0], m.replicas[0]
	for _, tc := range []struct {
		code   string
		change func()
	}{
		{"quorum-too-large", func() { m.options.Quorum = 4 }},
		{"quorum-one", func() { m.options.Quorum = 1 }},
		{"few-good-replicas", func() { m.info.GoodReplicas = 0 }},
		{"no-min-replicas", func() { m.info.MinReplicas = false }},
		{"two-sentinels", func() { m.peers = m.peers[:1] }},
		{"one-sentinel", func() { m.peers = nil }},
		{"no-majority", func() { m.peers[0].sdown, m.peers[1].sdown = true, true }},
		{"stale-peer", func() { peer.sdown, peer.helloReceivedAt = true, r.c.now.Mono-diagnose.StaleAfter }},
		{"stale-replica", func() { replica.sdown, replica.sdownSince = true, r.c.now.Mono-diagnose.StaleAfter }},
		{"originals", func() { m.options.MaxLag = 1 }},
		{"handover", func() {
			m.role, m.info.MasterHost, m.info.MasterPort = replication.Replica, replica.addr.IP, replica.addr.Port
			m.info.Role, replica.info.Role = replication.Replica, replication.Master
			replica.role, replica.infoAt, replica.link.cmd.state = replication.Master, r.c.now.Mono, connUp
		}},
		{"foreign-data", func() {
			m.info.ReplID, replica.info.ReplID, replica.role, replica.info.LinkUp = "a", "b", replication.Replica, true
			require.NotContains(t, codes(), "foreign-data", "the INFO of a stopped replica is outdated")
			replica.link.cmd.state = connUp
		}},
	} {
		options, info, peers := m.options, m.info, m.peers
		require.NotContains(t, codes(), tc.code)
		tc.change()
		require.Contains(t, codes(), tc.code)
		m.options, m.info, m.peers, m.role = options, info, peers, replication.Master
		for _, p := range m.peers {
			p.sdown = false
		}
		replica.sdown, replica.role, replica.link.cmd.state = false, replication.Unknown, connClosed
	}
}

// Rule: G-54.
func TestIneffectiveUnreachableAfter(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 1))
	findingsWith := func(value string) string {
		r.line("SENTINEL", "SET", "mm", "gosentinel-unreachable-after", value)
		return r.line("SENTINEL", "FINDINGS", "mm")
	}
	require.Contains(t, findingsWith("10m"), "not shorter than down-after")
	require.NotContains(t, findingsWith("200"), "ineffective-setting")
	r.step(Acks{Unavailable: true})
	require.Contains(t, findingsWith("200"), "does not report TCP acknowledgements")
	require.NotContains(t, findingsWith("0"), "ineffective-setting")
}

// Rule: G-8, K-2.20.
func TestFindingsCommand(t *testing.T) {
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 1))
	r.wait(time.Minute)
	require.Equal(t, "-ERR No such master with that name", r.line("SENTINEL", "FINDINGS", "none"))
	require.Contains(t, r.line("SENTINEL", "FINDINGS", "mm", "mm"), "-ERR wrong number of arguments")
	r.step(Persisted{Seq: r.c.seq, Reason: "no space"})
	require.Equal(t, "*2\r\n*16\r\n$4\r\ncode\r\n$9\r\nnot-saved\r\n$5\r\nlevel\r\n$7\r\nwarning\r\n$6\r\nmaster\r\n$0\r\n\r\n$8\r\ninstance\r\n$0\r\n\r\n"+
		"$8\r\nsince-ms\r\n$1\r\n0\r\n$4\r\ntext\r\n$44\r\nthe Sentinel cannot save its state: no space\r\n$6\r\nserver\r\n$0\r\n\r\n$4\r\nstep\r\n$0\r\n\r\n"+
		"*16\r\n$4\r\ncode\r\n$12\r\none-sentinel\r\n$5\r\nlevel\r\n$4\r\ninfo\r\n$6\r\nmaster\r\n$2\r\nmm\r\n$8\r\ninstance\r\n$0\r\n\r\n"+
		"$8\r\nsince-ms\r\n$5\r\n50000\r\n$4\r\ntext\r\n$78\r\nonly 1 Sentinel monitors this master: no failover is possible while it is down\r\n"+
		"$6\r\nserver\r\n$0\r\n\r\n$4\r\nstep\r\n$0\r\n", r.line("SENTINEL", "FINDINGS", "mm"))
}

// Rule: M-58.
func TestDeploymentNeedsEvidence(t *testing.T) {
	c := newRig(t, watched("mm", "10.0.0.1", 6379, 2)).c
	m := c.byName["mm"]
	c.globalConf.StateFile, c.globalConf.HelloAuth = "state.conf", conf.AuthRequire
	require.Equal(t, advice.SelfManaged, c.adviceGroup(m).Deployment, "no supervisor has registered")
	m.process.IsSupervised = true
	require.Equal(t, advice.Init, c.adviceGroup(m).Deployment)
	c.globalConf.HelloAuth = conf.AuthOff
	require.Equal(t, advice.SelfManaged, c.adviceGroup(m).Deployment, "as with the Compose file")
	m.addr.Host, c.announceHostnames = "cache-server-0.shop.svc.cluster.local", true
	require.Equal(t, advice.Chart, c.adviceGroup(m).Deployment)
}

// Rule: O-143.
func TestCertificateIsAProblemShortlyBeforeItExpires(t *testing.T) {
	const day = 24 * time.Hour
	r := newRig(t, watched("mm", "10.0.0.1", 6379, 2))
	require.Empty(t, r.c.processFindings())
	for _, tc := range []struct {
		age, left time.Duration
		want      string
	}{
		{700 * day, 15 * day, ""},
		{700 * day, 13 * day, "certificate expires on"},
		{16 * time.Hour, 8 * time.Hour, ""},
		{23 * time.Hour, time.Hour, "certificate expires on"},
		{700 * day, -time.Minute, "certificate expired on"},
	} {
		r.step(Certificate{NotBefore: r.c.now.Wall - ms(tc.age), NotAfter: r.c.now.Wall + ms(tc.left)})
		problems := r.c.publicProblems(r.c.processFindings())
		require.Equal(t, tc.want != "", problems.Has("tls-expiry"), tc)
		for _, f := range problems {
			require.Contains(t, f.Text, tc.want)
			require.NotContains(t, f.Text, "gosentinel init")
		}
	}
}

// Rule: K-2.29.
func TestPromotableReplicaNeedsAnExternalAddress(t *testing.T) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 2, 2))
	m := r.c.byName["mm"]
	r.c.globalConf.ExternalPort = 26380
	r.c.globalConf.ExternalAddresses = map[string]string{"10.0.0.1": "db.example.com"}
	for k, replica := range m.replicas {
		replica.infoAt, replica.info.Priority = r.c.now.Mono, 100*k
	}
	require.Regexp(t, "^replica "+m.replicas[1].name+" has no external address[^\n]*$", causesOf(r.c, m, diagnose.CodeUnmappedReplica))
}
