package evacuate

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/ops/drain"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// Rule: G-88.
func TestDrainRetriesThroughEverySentinel(t *testing.T) {
	for want, via := range map[string][]contact{
		"bab": {{address: "a", isGosentinel: true}, {address: "b", isGosentinel: true}, {address: "v"}},
		"aaa": {{address: "a", isGosentinel: true}, {address: "v"}},
		"wvw": {{address: "v"}, {address: "w"}},
	} {
		m, got := &Move{via: via}, ""
		for range want {
			m.rotate()
			got += m.via[0].address
		}
		require.Equal(t, want, got)
	}
}

// Rule: G-88, O-63.
func TestOutcome(t *testing.T) {
	require.NoError(t, Options{}.Outcome([]*Move{{Result: Moved}, {Result: Planned}}))
	for want, moves := range map[admin.Kind][]*Move{
		admin.Failed:   {{Result: Failed}},
		admin.TimedOut: {{Result: TimedOut}, {Result: Failed}},
		admin.Partial:  {{Result: TimedOut}, {Result: Moved}},
	} {
		var typed *admin.Error
		require.ErrorAs(t, Options{}.Outcome(moves), &typed)
		require.Equal(t, want, typed.Kind)
	}
}

const (
	master, address, replicas = "sentinel master m", "sentinel get-master-addr-by-name m", "sentinel replicas m"
	dryRun                    = "sentinel failover m coordinated to 10.1.0.2 6379 dryrun"
	unresolvable              = "no..host" // malformed, so no DNS query is sent
)

func at(host, port string) resp.Value { return resp.List(resp.Str(host), resp.Str(port)) }

// movable starts a Sentinel that can move m from 10.1.0.1 to 10.1.0.2.
func movable(t *testing.T, replies fake.Replies) *fake.Group {
	return fake.Start(t, 1, fake.Replies{
		address: at("10.1.0.1", "6379"), replicas: fake.Replicas(""), dryRun: resp.List(resp.Str("yes")),
		"sentinel explain m json": resp.Str("{}"), "sentinel failover": resp.OK,
	}, replies)
}

// The first wait interrupts the run, so "interrupted" marks an obstacle that would be retried.
//
// Rule: G-88, G-89.
func TestRunMovesOnlyToASuitableReplica(t *testing.T) {
	const order, noReplica = "0: FAILOVER m COORDINATED TO 10.1.0.2 6379", "no replica can take over "
	promoted, valkey := fake.Replies{address: at("10.1.0.2", "6379")}, resp.Str("valkey_version:9.0.0\r\n")
	versions := resp.List(resp.List(at("run_id:r1\nredis_version:7.2.0", "run_id:r2\nredis_version:7.0.0"), resp.List(resp.Str("run_id:r3\nredis_version:7.2.0"))))
	for name, tc := range map[string]struct {
		before, after fake.Replies // the order
		order, want   string
	}{
		"moved":         {nil, promoted, order, "^moved 10.1.0.2:6379 $"},
		"second choice": {fake.Replies{replicas: fake.Replicas("ip=10.1.0.3 slave-priority=1", ""), strings.Replace(dryRun, "0.2", "0.3", 1): resp.List()}, promoted, order, "^moved"},
		"Sentinel's choice": {fake.Replies{replicas: fake.Replicas("ip=10.1.0.3", ""), strings.Replace(dryRun, "0.2", "0.3", 1): at("yes", ""),
			"sentinel explain m json": fake.JSON(t, status.Explanation{WouldPromote: "10.1.0.2:6379"})}, promoted, order, "^moved"},
		"Valkey":            {fake.Replies{"info": valkey}, promoted, "0: FAILOVER m COORDINATED", "^moved"},
		"already moved":     {promoted, nil, "", "^moved 10.1.0.2:6379 $"},
		"aborted":           {nil, nil, order, "^failed .* interrupted: .* was aborted"},
		"order refused":     {fake.Replies{"sentinel failover": resp.Err("INPROG busy")}, nil, order, "^failed  interrupted: INPROG"},
		"no replicas":       {fake.Replies{replicas: fake.Replicas()}, nil, "", "^failed  " + noReplica},
		"same host":         {fake.Replies{replicas: fake.Replicas("ip=10.1.0.1 port=1")}, nil, "", "^failed  " + noReplica + ".*on the same host"},
		"older version":     {fake.Replies{"sentinel info-cache m": versions}, nil, "", "^failed  " + noReplica + ".*--allow-downgrade"},
		"replica down":      {fake.Replies{replicas: fake.Replicas("flags=s_down")}, nil, "", "interrupted: " + noReplica + ".*: down"},
		"not synchronized":  {fake.Replies{replicas: fake.Replicas("master-link-status=err")}, nil, "", "interrupted: .*has not synchronized"},
		"master down":       {fake.Replies{master: fake.Master("flags=s_down")}, nil, "", "interrupted: the master is down"},
		"failing over":      {fake.Replies{master: fake.Master("flags=failover_in_progress")}, nil, "", "interrupted: a failover is in progress"},
		"master changed":    {fake.Replies{address: at("10.1.0.1", "1")}, nil, "", "interrupted: a failover is in progress"},
		"master removed":    {fake.Replies{address: resp.List()}, nil, "", "interrupted: .*no longer monitors it"},
		"dry run refused":   {fake.Replies{dryRun: at("no", "reason: TILT")}, nil, "", "interrupted: TILT"},
		"dry run denied":    {fake.Replies{dryRun: resp.Err("NOPERM denied")}, nil, "", "^failed  10.0.0.11:26379: NOPERM"},
		"Redis Sentinel":    {fake.Replies{"info": resp.Str("redis_version:7.0.15\r\n")}, nil, "", "^failed .*has no coordinated switchover"},
		"Valkey may choose": {fake.Replies{"info": valkey, replicas: fake.Replicas("", "ip=10.1.0.1 port=1")}, nil, "", "might choose an unsuitable replica"},
		"unknown location":  {fake.Replies{master: fake.Master("ip=" + unresolvable)}, nil, "", "^failed .*may be on 10.1.0.1"},
		"safer target soon": {fake.Replies{"sentinel info-cache m": versions, replicas: fake.Replicas("runid=r3", "ip=10.1.0.3 master-link-status=err"),
			master: fake.Master("runid=r2")}, nil, "", "interrupted: 10.1.0.3:6379 is still synchronizing"},
	} {
		t.Run(name, func(t *testing.T) {
			g := movable(t, tc.before)
			g.AfterChanges(tc.after)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			client := g.Client(t)
			client.Progress = func(line string) {
				if strings.Contains(line, "waiting:") {
					cancel()
				}
			}
			moves, err := Run(ctx, client, Options{From: "10.1.0.1", Timeout: time.Minute, Started: time.Now()})
			require.NoError(t, err)
			require.Len(t, moves, 1)
			require.Regexp(t, tc.want, moves[0].Result+" "+moves[0].To+" "+moves[0].Reason)
			require.Equal(t, tc.order, strings.Join(g.Changes(), "; "))
		})
	}
}

// Rule: G-88, O-63.
func TestRunStopsBeforeAnyMove(t *testing.T) {
	g, now := movable(t, nil), time.Now()
	run := func(o Options) ([]*Move, error) {
		o.From, o.Timeout, o.Started = cmp.Or(o.From, "10.1.0.1"), time.Minute, cmp.Or(o.Started, now)
		return Run(t.Context(), g.Client(t), o)
	}
	for _, tc := range []struct {
		options Options
		kind    admin.Kind
		want    string
	}{
		{Options{Names: []string{"typo"}}, admin.Failed, `a master named "typo"`},
		{Options{From: unresolvable}, admin.Failed, "does not resolve"},
		{Options{Started: now.Add(-time.Hour)}, admin.TimedOut, "while looking for masters"},
		{Options{Confirm: func(m []*Move) error { return admin.Refuse("not to %s", m[0].To) }}, admin.Failed, "not to 10.1.0.2:6379"},
	} {
		_, err := run(tc.options)
		fake.RequireError(t, err, tc.kind, tc.want)
	}
	moves, err := run(Options{DryRun: true})
	require.NoError(t, err)
	require.Equal(t, Planned, moves[0].Result)
	g.Reply("sentinel masters", resp.List(fake.Master(""), fake.Master("name=n ip=10.1.0.5")))
	for _, o := range []Options{{From: "10.1.0.2"}, {From: "10.1.0.1:6380"}, {Names: []string{"n"}}} {
		moves, err = run(o)
		require.NoError(t, err)
		require.Empty(t, moves, o)
	}
	require.Empty(t, g.Changes())
}

// Rule: G-88.
func TestInterruptedSwitchoverKeepsItsTarget(t *testing.T) {
	client := movable(t, nil).Client(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.Progress = func(string) { cancel() } // just before the order, which then gets no reply
	moves, err := Run(ctx, client, Options{From: "10.1.0.1", Timeout: time.Minute, Started: time.Now()})
	require.NoError(t, err)
	require.Equal(t, Failed, moves[0].Result)
	require.Equal(t, "10.1.0.2:6379", moves[0].To, "the Sentinel may have started the switchover")

	e := &evacuation{Client: client}
	require.Contains(t, e.await(ctx, moves[0]).reason, "the switchover to 10.1.0.2:6379 continues")
	require.Equal(t, &obstacle{"it was waiting for other masters", drain.Long}, e.attempt(ctx, moves[0], new(int)))
}

// Rule: G-88, O-63.
func TestOnlyAPassingObstacleIsATimeout(t *testing.T) {
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for refusal, want := range map[string]string{"INPROG busy": TimedOut, "it is 5 MB behind": TimedOut, "NOGOODSLAVE none": Failed} {
		m := &Move{Result: Failed}
		new(evacuation).giveUp(expired, m, refusedBy(refusal).delay)
		require.Equal(t, want, m.Result, refusal)
	}
}
