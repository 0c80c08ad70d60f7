package maintenance

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// Rule: O-112.
func TestCommand(t *testing.T) {
	for want, c := range map[string]Change{
		"* OFF":         {},
		"m ON 90":       {Names: []string{"m"}, Period: 89600 * time.Millisecond},
		"* ON 60 FORCE": {Period: time.Minute, Force: true},
	} {
		require.Equal(t, "SENTINEL MAINTENANCE "+want, strings.Join((&change{Change: c}).command(), " "))
	}
}

const state, set = "sentinel maintenance m", "sentinel maintenance"

var on, off = fake.Pairs("maintenance=yes remaining-ms=600000"), fake.Pairs("maintenance=no")

// Rule: O-112.
func TestSetReachesEverySentinel(t *testing.T) {
	const allChanged, period = "changed changed changed", 10 * time.Minute
	denied, redis := resp.Err("NOPERM denied"), resp.Str("redis_version:7.0.15\r\n")
	for name, tc := range map[string]struct {
		period        time.Duration
		before, after fake.Replies // the first command
		commands      int
		results, note string
	}{
		"forwarded":        {period, nil, fake.Replies{state: on}, 1, allChanged, "suspended until noon"},
		"forwarded to one": {period, nil, fake.Replies{state: on, "2: " + state: off}, 2, allChanged, "suspended until noon"},
		"earlier period":   {time.Hour, fake.Replies{state: on}, nil, 3, allChanged, "suspended until noon"},
		"longer period":    {time.Minute, fake.Replies{state: on}, nil, 3, allChanged, "suspended until noon"},
		"unacknowledged":   {period, fake.Replies{set: resp.Err("ERR not acknowledged by b")}, fake.Replies{state: on}, 1, allChanged, "suspended"},
		"not propagated":   {period, nil, fake.Replies{"0: " + state: on, set: denied}, 3, "changed failed failed", "can still fail over m"},
		"denied":           {period, fake.Replies{set: denied}, nil, 3, "failed failed failed", ""},
		"unusable peer":    {period, fake.Replies{"1: info": denied}, fake.Replies{state: on}, 1, "changed failed changed", "suspended"},
		"Redis on":         {period, fake.Replies{"0: info": redis}, fake.Replies{state: on}, 1, "skipped changed changed", "suspended"},
		"Redis off":        {0, fake.Replies{"0: info": redis, state: on}, fake.Replies{state: off}, 1, "unchanged changed changed", ""},
		"off not received": {0, fake.Replies{"2: " + state: on}, nil, 2, "unchanged unchanged changed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := fake.Start(t, 3, fake.Replies{set: resp.OK, state: off}, tc.before)
			g.AfterChanges(tc.after)
			report, err := Set(t.Context(), g.Client(t), Change{Names: []string{"m"}, Period: tc.period, FormatTime: func(time.Time) string { return "noon" }})
			require.NoError(t, err)
			require.Len(t, g.Changes(), tc.commands)
			require.Equal(t, tc.results, fake.Results(report))
			require.Contains(t, strings.Join(report.Notes, ""), tc.note)
			require.Equal(t, tc.note == "", len(report.Notes) == 0, report.Notes)
		})
	}
}

// Rule: O-112.
func TestSetRefuses(t *testing.T) {
	g := fake.Start(t, 3, fake.Replies{set: resp.Err("ERR Maintenance would not be effective: 2 of 3. Add FORCE to continue anyway")})
	_, err := Set(t.Context(), g.Client(t), Change{Period: time.Minute})
	fake.RequireError(t, err, admin.Failed, "Add --force")
	require.Len(t, g.Changes(), 1)

	g.Reply("sentinel masters", resp.List())
	_, err = Set(t.Context(), g.Client(t), Change{Period: time.Minute})
	fake.RequireError(t, err, admin.Failed, "has no master")
}

// Rule: O-112.
func TestReadListsUnreadSentinels(t *testing.T) {
	g := fake.Start(t, 3, fake.Replies{state: on, "1: " + state: resp.Err("NOPERM denied"), "2: info": resp.Str("redis_version:7.0.15\r\n")})
	status, err := Read(t.Context(), g.Client(t), nil)
	require.NoError(t, err)
	require.Equal(t, []State{{Name: "m", Sentinel: "10.0.0.11:26379", Supported: true, On: true, RemainingMS: 600000}, {Name: "m", Sentinel: "10.0.0.13:26379"}}, status.States)
	require.Len(t, status.Unread, 1)
}

// Rule: O-112.
func TestSetRefusesAMasterWithoutPersistence(t *testing.T) {
	volatile := fake.Pairs("maintenance=no restart-erases-data=yes")
	run := func(before resp.Value, c Change) (commands int, err error) {
		g := fake.Start(t, 3, fake.Replies{set: resp.OK, state: off}, fake.Replies{"1: " + state: before})
		c.Names, c.FormatTime = []string{"m"}, time.Time.String
		_, err = Set(t.Context(), g.Client(t), c)
		return len(g.Changes()), err
	}
	commands, err := run(volatile, Change{Period: time.Minute})
	fake.RequireError(t, err, admin.Failed, "has no persistence")
	require.Zero(t, commands)

	_, err = run(volatile, Change{Period: time.Minute, Force: true})
	require.NoError(t, err)
	_, err = run(volatile, Change{})
	require.NoError(t, err)
	_, err = run(fake.Pairs("maintenance=yes restart-erases-data=yes"), Change{Period: time.Minute})
	require.NoError(t, err)
}
