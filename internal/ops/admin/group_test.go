package admin_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// Rule: O-110, O-63.
func TestOpenGroup(t *testing.T) {
	const peers = "sentinel sentinels m"
	denied, query := resp.Err("NOPERM denied"), admin.Query{Names: []string{"m"}}
	for name, tc := range map[string]struct {
		replies fake.Replies
		want    []string // why each member is unusable
	}{
		"peer of a peer":  {fake.Replies{"0: " + peers: resp.List(fake.Peer(1, ""))}, []string{"", "", "unreachable: connection refused"}},
		"second address":  {fake.Replies{"0: " + peers: resp.List(fake.Peer(1, "")), "1: sentinel myid": resp.Str(fake.RunID(0))}, []string{""}},
		"replaced peer":   {fake.Replies{"0: " + peers: resp.List(fake.Peer(2, "port=0"))}, []string{""}},
		"peers unknown":   {fake.Replies{"1: " + peers: denied}, []string{"", "NOPERM denied", "unreachable: connection refused"}},
		"another master":  {fake.Replies{"1: sentinel master m": fake.Master("name=n")}, []string{"", "does not monitor m", "unreachable: connection refused"}},
		"shard of m only": {fake.Replies{"sentinel master m": fake.Master("name=m/a"), "sentinel clusters": resp.List(resp.Str("m")), peers + "/a": resp.List(fake.Peer(1, ""))}, []string{"", ""}},
	} {
		g, err := fake.Start(t, 2, tc.replies).Client(t).OpenGroup(t.Context(), query)
		require.NoError(t, err, name)
		require.Equal(t, tc.want, admin.Concurrently(g, func(m *admin.Member) string { return m.Unusable("m") }), name)
	}
	_, err := fake.Start(t, 0).Client(t).OpenGroup(t.Context(), query)
	fake.RequireError(t, err, admin.Unreachable, "could not query any Sentinel")
	_, err = fake.Start(t, 1).Client(t).OpenGroup(t.Context(), admin.Query{Names: []string{"typo"}})
	fake.RequireError(t, err, admin.Failed, `does not monitor a master named "typo"`)
}

// Rule: O-123.
func TestAwaitSync(t *testing.T) {
	sentinels := fake.Start(t, 1, fake.Replies{"sentinel explain m json": resp.Str(`{"sync":{"state":"activating"}}`)})
	client := sentinels.Client(t)
	g := client.FindGroup(t.Context(), admin.Query{Detail: true})
	require.True(t, g.Synchronous("m"))
	isOff := func(s *status.SyncStatus) bool {
		sentinels.Reply("sentinel explain m json", resp.Str("{}"))
		return s.State == status.SyncOff
	}
	require.Equal(t, "Synchronous mode of m is off: a failover can lose acknowledged writes.", client.AwaitSync(t.Context(), g, "m", isOff))
	sentinels.Reply("sentinel explain m json", resp.Str(`{"unreachable_after_ms":1000}`))
	require.Contains(t, client.AwaitSync(t.Context(), g, "m", isOff), "outage of over 1000 ms causes a failover")
	require.Empty(t, client.AwaitSync(t.Context(), g, "other", isOff))
	sentinels.Reply("sentinel master m", resp.Err("ERR No such master"))
	require.Empty(t, client.AwaitSync(t.Context(), g, "m", isOff))
}

// Rule: O-113.
func TestEndpointMatchesOnlyTheSameServer(t *testing.T) {
	e, known := admin.Endpoint{Typed: "127.0.0.1:1"}, strings.Fields("127.0.0.1:1 localhost:1 localhost:2 127.0.0.2:1")
	e.Resolve(t.Context(), known)
	require.Equal(t, []bool{true, true, false, false}, admin.Concurrently(known, e.Matches))
}

// Rule: O-114.
func TestConnectedProxies(t *testing.T) {
	clients := resp.Str("addr=10.5.0.1:1 name=app\naddr=10.5.0.2:1 name=gosentinel-proxy,id:p\n")
	client := fake.Start(t, 1, fake.Replies{"client list type pubsub": clients}).Client(t)
	proxies, queried, err := admin.ConnectedProxies(t.Context(), client.Asker, []string{"10.0.0.12:26379", client.First})
	require.ErrorContains(t, err, "10.0.0.12:26379")
	require.Equal(t, 1, queried)
	require.Len(t, proxies, 1)
	require.Equal(t, "10.5.0.2:6390", admin.Dialable(":6390", proxies[0].Host+":0"))
	require.Equal(t, "10.5.0.3:6390", admin.Dialable("10.5.0.3:6390", proxies[0].Host+":0"))
}
