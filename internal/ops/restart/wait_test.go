package restart

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// Rule: O-125.
func TestWait(t *testing.T) {
	const restarted, explain, replicas = "ip=10.1.0.3 runid=r3", "sentinel explain m json", "sentinel replicas m"
	synchronous := func(state status.SyncState, k int, other string) resp.Value {
		return fake.JSON(t, status.Explanation{Sync: &status.SyncStatus{State: state, Replicas: k, Members: []status.SyncMember{{RunID: "r2", State: other}}}})
	}
	lagging := fake.JSON(t, status.Explanation{ServerProblems: []status.ServerProblem{{Address: "10.1.0.2:6379", Code: status.ProblemLagging}}})
	denied := resp.Err("NOPERM denied")
	for name, tc := range map[string]struct {
		replies fake.Replies
		kind    admin.Kind
		want    string // "" = safe
	}{
		"healthy":            {},
		"majority":           {replies: fake.Replies{"2: info": denied}},
		"only replica":       {replies: fake.Replies{replicas: fake.Replicas(restarted)}},
		"other not needed":   {replies: fake.Replies{replicas: fake.Replicas(restarted, "slave-priority=0 flags=s_down")}},
		"synchronous":        {replies: fake.Replies{explain: synchronous(status.SyncActive, 1, "valid")}},
		"minority":           {fake.Replies{"1: info": denied, "2: info": denied}, admin.TimedOut, "only 1 of 3 Sentinels respond"},
		"epochs differ":      {fake.Replies{"2: sentinel master m": fake.Master("config-epoch=2")}, admin.TimedOut, "is in progress"},
		"failover":           {fake.Replies{"2: sentinel master m": fake.Master("flags=failover_in_progress")}, admin.TimedOut, "is in progress"},
		"master down":        {fake.Replies{"2: sentinel master m": fake.Master("flags=s_down")}, admin.TimedOut, "the master is down"},
		"other unresponsive": {fake.Replies{"2: " + replicas: fake.Replicas(restarted, "last-ping-sent=2500")}, admin.TimedOut, "the only copy"},
		"other not linked":   {fake.Replies{replicas: fake.Replicas(restarted, "master-link-status=err")}, admin.TimedOut, "the only copy"},
		"other misdirected":  {fake.Replies{replicas: fake.Replicas(restarted, "master-host=10.9.9.9")}, admin.TimedOut, "the only copy"},
		"other lagging":      {fake.Replies{explain: lagging}, admin.TimedOut, "the only copy"},
		"blocked":            {fake.Replies{explain: synchronous(status.SyncBlocked, 1, "valid")}, admin.TimedOut, "synchronous mode is blocked"},
		"member loading":     {fake.Replies{explain: synchronous(status.SyncActive, 1, "loading")}, admin.TimedOut, "10.1.0.2:6379 is not in sync"},
		"too few members":    {fake.Replies{explain: synchronous(status.SyncActive, 2, "valid")}, admin.TimedOut, "1 would remain"},
		"master":             {fake.Replies{"sentinel master m": fake.Master("ip=10.1.0.3")}, admin.Failed, "is the master of m"},
		"master for one":     {fake.Replies{"2: sentinel master m": fake.Master("ip=10.1.0.3"), "2: " + replicas: fake.Replicas("master-host=10.1.0.3")}, admin.TimedOut, "disagree"},
		"unknown server":     {fake.Replies{replicas: fake.Replicas("")}, admin.Failed, "Known servers: 10.1.0.1:6379, 10.1.0.2:6379"},
		"cluster":            {fake.Replies{"sentinel clusters": resp.List(resp.Str("m"))}, admin.Failed, "belongs to a Redis Cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			g := fake.Start(t, 3, fake.Replies{replicas: fake.Replicas(restarted, "")}, tc.replies)
			err := Wait(t.Context(), g.Client(t), "m", admin.Endpoint{Typed: "10.1.0.3:6379"}, 0)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			fake.RequireError(t, err, tc.kind, tc.want)
		})
	}
}

// Rule: O-125.
func TestWaitPollsUntilSafeOrInterrupted(t *testing.T) {
	g := fake.Start(t, 3, fake.Replies{"sentinel replicas m": fake.Replicas(""), "sentinel master m": fake.Master("flags=s_down")})
	client, replica := g.Client(t), admin.Endpoint{Typed: "10.1.0.2:6379"}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.Progress = func(string) { cancel() }
	fake.RequireError(t, Wait(ctx, client, "m", replica, time.Minute), admin.Failed, "interrupted while the master is down")

	client.Progress = func(string) { g.Reply("sentinel master m", fake.Master("")) }
	require.NoError(t, Wait(t.Context(), client, "m", replica, time.Minute))
}
