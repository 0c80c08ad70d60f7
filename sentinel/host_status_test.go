package sentinel

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/hoststatus"

	"gosentinel/internal/rules/service"
	"gosentinel/sentinel/status"
)

// Rule: O-147.
func TestPeersReportTheirOwnProblems(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	m := r.c.clusters[0].shards[0]
	p := m.peers[0]
	report := func(p *peer, s string) string {
		return r.line("SENTINEL", "ACK", m.name, hostWord, p.runID, s)
	}
	problems := func() (all []string) {
		for _, f := range r.c.overview(m).Problems {
			if slices.Contains([]string{"not-saved", "tls-expiry", "proxy-error"}, f.Code) {
				all = append(all, f.Code+" "+f.Server)
			}
		}
		return all
	}
	const failing = `"proxies":[{"id":"app","name":"drx","port":6380,"cause":"it is full"}]`

	require.Equal(t, "+OK", report(p, `{"not_saved":"read-only file system",`+failing+`}`))
	name := r.c.replicaName(p.addr)
	require.Equal(t, []string{"proxy-error " + p.addr.IP + ":6380", "not-saved " + name}, problems())
	require.Equal(t, 1, r.c.impairedHosts(m))
	require.Equal(t, []status.ProxyDetail{{ID: "app", Address: p.addr.IP + ":6380", Sentinel: name, Error: "it is full"}}, r.c.proxyDetails(m))
	require.False(t, r.c.allProxiesFail(m), "one host of three")

	r.step(ProxyService{ID: "app", Name: "drx", Port: 6380, Cause: "it is full"})
	require.True(t, r.c.allProxiesFail(m))
	report(m.peers[1], `{"proxies":[{"id":"app","name":"drx","port":6380}]}`)
	require.False(t, r.c.allProxiesFail(m), "one proxy serves")
	report(m.peers[1], `{"proxies":[{"id":"app","name":"drx","port":6380,"cause":"it is full","is_partial":true}]}`)
	require.False(t, r.c.allProxiesFail(m), "one proxy serves the clients that it has")
	report(m.peers[1], `{}`)

	r.step(ProxyService{ID: "app", Name: "drx", Port: 6380})
	report(p, `{"certificate":{"NotBefore":1,"NotAfter":2}}`)
	require.Equal(t, 1, r.c.impairedHosts(m))
	report(p, `{"certificate":{"NotBefore":1,"NotAfter":2},`+failing+`}`)
	require.Equal(t, []string{"tls-expiry " + name}, problems(), "the certificate explains the proxy")
	report(p, `{}`)
	require.Empty(t, problems())

	report(p, `{`+failing+`}`)
	for _, invalid := range []string{`{`, `{"not_saved":"` + strings.Repeat("x", hoststatus.MaxBytes) + `"}`} {
		require.Equal(t, "-ERR Invalid status of a host", report(p, invalid))
	}
	require.Len(t, problems(), 1)
	r.c.now.Mono += hostStatusLasts
	require.Empty(t, problems(), "a report expires")
}

// Rule: O-146.
func TestProxyFailureBelongsToItsShard(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	shards := r.c.clusters[0].shards
	reporters := func(p ProxyService) (names []string) {
		p.Cause = "it fails"
		for _, m := range shards {
			if r.c.isProxyFailureOf(m, hoststatus.Proxy(p)) {
				names = append(names, m.name)
			}
		}
		return names
	}
	require.Equal(t, []string{shards[0].name}, reporters(ProxyService{}))
	require.Equal(t, []string{shards[2].name}, reporters(ProxyService{Server: r.c.replicaName(shards[2].addr)}))

	r.fell(&shards[1].instance)
	require.Empty(t, reporters(ProxyService{}), "the master that is down explains it")
	require.Equal(t, []string{shards[0].name}, reporters(ProxyService{IsLocal: true}))

	shards[1].sdown = false
	require.NotEmpty(t, reporters(ProxyService{}), "a master that has recovered explains nothing")
	shards[1].switched.at = r.c.now.Mono
	require.Empty(t, reporters(ProxyService{}), "the proxy's evidence is from that outage")
	r.c.now.Mono += service.ErrorsExpireAfter
	require.Equal(t, []string{shards[0].name}, reporters(ProxyService{}))
}

// Rule: O-147.
func TestPeersThatCannotSaveDoNotCountAsReady(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	m := r.c.clusters[0].shards[0]
	r.c.globalConf.StrictDurability, m.link.pings.LastValidReply = true, r.c.now.Mono+1
	for k, p := range m.peers {
		r.line("SENTINEL", "ACK", m.name, hostWord, p.runID, `{"not_saved":"read-only file system"}`)
		require.Equal(t, k == 1, r.c.notReadyReason(m) == "2 other Sentinels cannot save a vote", r.c.notReadyReason(m))
	}
	r.c.globalConf.StrictDurability = false
	require.NotContains(t, r.c.notReadyReason(m), "save", "they vote without saving")
}
