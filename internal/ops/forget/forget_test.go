package forget

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// A Sentinel that is reconnecting to a stopped replica shows it as connected.
//
// Rule: O-113.
func TestOnlyARecentReplyShowsARunningReplica(t *testing.T) {
	entry := survey.Fields{"ip": "10.1.0.2", "port": "6379", "role-reported": "slave", "last-ok-ping-reply": "900"}
	view := &admin.Member{}
	view.Masters = []survey.Master{{Name: "m", Replicas: []survey.Fields{entry}}}
	replica := replicaTarget{
		removal:  &removal{Options: Options{Timeout: time.Hour}},
		Endpoint: admin.Endpoint{Typed: "10.1.0.2:6379"},
		started:  time.Now(),
		waited:   pollPeriod,
	}
	replica.Resolve(t.Context(), nil)
	waitFor, err := replica.check(admin.Group{view})
	require.NoError(t, err)
	require.Equal(t, replica.departure(), waitFor)

	entry["last-ok-ping-reply"], replica.waited = "100", pollPeriod
	_, err = replica.check(admin.Group{view})
	require.ErrorContains(t, err, "is still a running replica")
}

// Rule: O-113.
func TestAmbiguousRunIDIsRefused(t *testing.T) {
	view := &admin.Member{}
	view.Masters = []survey.Master{{Sentinels: []survey.Fields{{"runid": "abcdef0123"}, {"runid": "abcdef0145"}}}}
	identify := func(typed string) ([]string, error) {
		peer, err := ParsePeer(typed)
		require.NoError(t, err)
		selected := sentinelTarget{Peer: peer}
		err = selected.identify(t.Context(), admin.Group{view})
		return selected.ids, err
	}
	_, err := identify("abcdef01")
	require.ErrorContains(t, err, "matches several Sentinels")
	ids, err := identify("ABCDEF014")
	require.NoError(t, err)
	require.Equal(t, []string{"abcdef0145"}, ids)
}

const master, replicas, forget = "sentinel master m", "sentinel replicas m", "sentinel forget"

var stoppedReplica = fake.Replies{replicas: fake.Replicas("flags=s_down")}

// remove forgets a replica, or a Sentinel if typed is not in 10.1.0.0/16.
func remove(ctx context.Context, t *testing.T, client *admin.Client, typed string, o Options) (*admin.Report, error) {
	o.Names = []string{"m"}
	if strings.HasPrefix(typed, "10.1.") {
		return Replica(ctx, client, o, admin.Endpoint{Typed: typed + ":6379"}, typed)
	}
	peer, err := ParsePeer(typed)
	require.NoError(t, err)
	return Sentinel(ctx, client, o, peer)
}

// stoppedPeer describes Sentinel 2, which the tests do not start.
func stoppedPeer(fields string) fake.Replies {
	peer := fake.Peer(2, "flags=s_down last-hello-message=31000 "+fields)
	return fake.Replies{"0: sentinel sentinels m": resp.List(fake.Peer(1, ""), peer), "1: sentinel sentinels m": resp.List(fake.Peer(0, ""), peer)}
}

func synchronous(t *testing.T, members int) resp.Value {
	all := []status.SyncMember{{Address: "10.1.0.1:6379"}, {Address: "10.1.0.2:6379"}, {Address: "10.1.0.3:6379"}}
	return fake.JSON(t, status.Explanation{Sync: &status.SyncStatus{Replicas: 1, Members: all[:members]}})
}

// Rule: O-113, O-123.
func TestRefusals(t *testing.T) {
	down, failingOver := fake.Master("flags=s_down"), fake.Replies{"1: " + master: fake.Master("flags=failover_in_progress")}
	for _, tc := range []struct {
		typed    string
		force    bool
		replies  fake.Replies
		kind     admin.Kind
		want     string
		attempts int
	}{
		{"10.1.0.1", true, nil, admin.Failed, "is the master of m", 0},
		{"10.1.0.2", true, fake.Replies{"1: " + replicas: fake.Replicas("")}, admin.Failed, "is still a running replica", 0},
		{"10.1.0.2", true, failingOver, admin.Failed, "is in progress", 0},
		{"10.1.0.2", false, fake.Replies{"1: " + master: down}, admin.Failed, "a failover may need 10.1.0.2:6379", 0},
		{"10.1.0.2", true, fake.Replies{"sentinel explain m json": synchronous(t, 2)}, admin.Failed, "is one of the last", 0},
		{"10.1.0.2", true, fake.Replies{"sentinel explain m json": synchronous(t, 3), master: down}, admin.Failed, "cannot change while the master is down", 0},
		{"10.1.0.2", false, fake.Replies{forget: resp.Err("ERR it is still a replica")}, admin.TimedOut, "the master to stop listing", 1},
		{"10.0.0.12", true, nil, admin.Failed, "is still running", 0},
		{"10.0.0.12", true, fake.Replies{"1: info": resp.Err("NOAUTH denied")}, admin.Failed, "is still running", 0},
		{"aaaaaaaa", true, nil, admin.Failed, "is still running", 0},
		{"10.0.0.13", true, stoppedPeer("last-hello-message=29000"), admin.TimedOut, "unresponsive for 30 s", 0},
		{"10.0.0.13", true, stoppedPeer("flags=sentinel"), admin.TimedOut, "unresponsive for 30 s", 0},
		{"cccccccc", true, failingOver, admin.Failed, "is in progress", 0},
		{"cccccccc", false, fake.Replies{"1: " + master: fake.Master("quorum=3")}, admin.Failed, "left with 2 Sentinels but needs a quorum of 3", 0},
		{"cccccccc", false, fake.Replies{forget: resp.Err("NOQUORUM 1 of 3 usable. Add FORCE to continue")}, admin.Failed, "Add --force", 1},
	} {
		g := fake.Start(t, 2, stoppedReplica, stoppedPeer(""), tc.replies)
		_, err := remove(t.Context(), t, g.Client(t), tc.typed, Options{Force: tc.force})
		fake.RequireError(t, err, tc.kind, tc.want)
		require.Len(t, g.Changes(), tc.attempts, tc.want)
	}
}

// Rule: O-113.
func TestRemovalReportsEachSentinel(t *testing.T) {
	peer := "0: FORGET m SENTINEL " + fake.RunID(2) + " FORCE"
	const replica = "0: FORGET m REPLICA 10.1.0.2 6379 FORCE"
	for _, tc := range []struct {
		typed                string
		replies              fake.Replies
		first, results, note string
	}{
		{"10.1.0.2", fake.Replies{master: fake.Master("flags=s_down")}, replica, "changed changed failed", "has no other replica"},
		{"10.1.0.2", fake.Replies{"1: info": resp.Str("redis_version:7.0.15\r\n")}, replica, "changed skipped failed", ""},
		{"10.1.0.2", fake.Replies{"1: " + forget: resp.Err("NOQUORUM")}, replica, "changed failed failed", ""},
		{"10.1.0.9", nil, "", "unchanged unchanged failed", "Known replicas: 10.1.0.2:6379"},
		{"10.0.0.13", fake.Replies{"1: " + forget: resp.Err("ERR No such Sentinel")}, peer, "changed changed", "losing one prevents failover"},
		{"cccccccc", fake.Replies{master: fake.Master("quorum=3"), "1: sentinel sentinels m": resp.List()}, peer, "changed unchanged", ""},
		{"cccccccc", stoppedPeer("ip=10.0.0.12"), peer, "changed changed", ""}, // a new Sentinel has its address
		{"dddddddd", nil, "", "unchanged unchanged failed", "nothing to remove"},
	} {
		g := fake.Start(t, 2, stoppedReplica, stoppedPeer(""), tc.replies)
		report, err := remove(t.Context(), t, g.Client(t), tc.typed, Options{Force: true})
		require.NoError(t, err)
		require.Equal(t, tc.results, fake.Results(report), tc.typed)
		require.Equal(t, tc.first, append(g.Changes(), "")[0])
		require.Contains(t, strings.Join(report.Notes, ""), tc.note)
	}
}

// Rule: O-113.
func TestRemovalWaitsForTheSentinels(t *testing.T) {
	g := fake.Start(t, 2, stoppedPeer("flags=sentinel"), fake.Replies{"1: " + forget: resp.Err("ERR it is still running")})
	client, o := g.Client(t), Options{Timeout: time.Minute}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.Progress = func(string) { cancel() }
	_, err := remove(ctx, t, client, "cccccccc", o)
	fake.RequireError(t, err, admin.Failed, "interrupted. Nothing was changed")

	client.Progress = func(string) { g.Reply("sentinel sentinels m", stoppedPeer("")["0: sentinel sentinels m"]) }
	g.AfterChanges(nil, fake.Replies{"1: " + forget: resp.OK})
	report, err := remove(t.Context(), t, client, "cccccccc", o)
	require.NoError(t, err)
	require.Equal(t, "changed changed", fake.Results(report))
	require.Len(t, g.Changes(), 3, "the second Sentinel accepts only the repetition")
}

// Rule: O-113.
func TestClusterNode(t *testing.T) {
	nodes := resp.List(resp.Str("nodes"), resp.List(fake.Pairs("id=n2 address=10.1.0.2:6379")))
	g := fake.Start(t, 2, fake.Replies{"sentinel clusters": resp.List(resp.Str("m")), "sentinel cluster m": nodes, "sentinel cluster": resp.OK})
	report, err := remove(t.Context(), t, g.Client(t), "10.1.0.2", Options{})
	require.NoError(t, err)
	require.Equal(t, []string{"0: CLUSTER m FORGET n2", "1: CLUSTER m FORGET n2"}, g.Changes())
	require.Contains(t, report.Sentinels[2].Detail, "unreachable")

	g.Reply("sentinel cluster", resp.Err("ERR it serves slots"))
	_, err = remove(t.Context(), t, g.Client(t), "10.1.0.2", Options{})
	fake.RequireError(t, err, admin.Failed, "it serves slots")
	require.Len(t, g.Changes(), 1)
}
