package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/survey"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// remembering returns two gosentinels that saw the same failover. One also saw a short outage, and the
// second one's clock is a minute ahead.
func remembering(t *testing.T) *fakes {
	t.Helper()
	f := newFakes(t)
	began := status.Moment(time.Date(2026, 11, 30, 21, 9, 55, 584e6, time.UTC).UnixMilli())
	led := status.Report{ID: "1796072995584-3e620621", Master: "mm", Cause: "down", Role: "leader", Result: "switched", From: "10.0.3.11:6379", To: "10.0.3.12:6379",
		Epoch: 41, Began: began, Phases: map[string]int64{"writable_us": 8900}}
	voted := led
	voted.ID, voted.Role, voted.Began, voted.Phases = "1796073055585-1b339acf", "voter", began+60_001, nil
	short := status.Report{ID: "1796070000000-3e620621", Master: "mm", Cause: "down", Role: "observer", Result: "recovered", From: "10.0.3.11:6379", Began: began - 2_995_584}
	mm := pairs("name=mm ip=10.0.3.12 port=6379 flags=master config-epoch=41 num-other-sentinels=1")
	for _, n := range []struct {
		address, id, other, otherID string
		ahead                       time.Duration
		reports                     []status.Report
	}{
		{"10.0.0.11", "3e620621", "10.0.0.12", "1b339acf", 0, []status.Report{led, short}},
		{"10.0.0.12", "1b339acf", "10.0.0.11", "3e620621", time.Minute, []status.Report{voted}},
	} {
		list := make([]resp.Value, len(n.reports))
		table := map[string][]resp.Value{"ping": {resp.Status("PONG")}, "sentinel myid": {resp.Str(n.id)}, "sentinel masters": {resp.List(mm)}, "sentinel master mm": {mm},
			"sentinel sentinels mm": {resp.List(pairs("ip=" + n.other + " port=26379 runid=" + n.otherID + " voted-leader=3e620621 voted-leader-epoch=41"))},
			"sentinel replicas mm":  {resp.List()}, "sentinel ckquorum mm": {resp.Status("OK 2 usable Sentinels.")}}
		for i := range n.reports {
			list[i] = asJSON(t, n.reports[i])
			table["sentinel history id "+n.reports[i].ID] = []resp.Value{resp.Str("the whole of " + n.reports[i].ID + "\n")}
		}
		table["sentinel history limit 1000 json"] = []resp.Value{resp.List(list...)}
		table["sentinel history mm limit 1000 json"] = []resp.Value{resp.List(list...)}
		table["sentinel history mm limit 1 json"] = []resp.Value{resp.List(list[0])}
		require.NoError(t, f.Serve(n.address+":26379", func(args []string) []resp.Value {
			if strings.EqualFold(args[0], "info") {
				return []resp.Value{resp.Str(fmt.Sprintf("gosentinel_version:0.2.0\r\nserver_time_usec:%d\r\n", time.Now().Add(n.ahead).UnixMicro()))}
			}
			if v, ok := table[strings.ToLower(strings.Join(args, " "))]; ok {
				return v
			}
			return []resp.Value{resp.Err("ERR No such master with that name")}
		}))
	}
	return f
}

// One failover is one line, however many Sentinels saw it, in the Sentinel's own wording.
//
// Rule: O-60, O-62.
func TestHistory(t *testing.T) {
	f := remembering(t)
	status, out, errs := f.call(t, "history", "-h", "10.0.0.12", "--utc")
	require.Zero(t, status, errs)
	golden(t, "history.txt", out)
	_, out, _ = f.call(t, "history", "mm", "-h", "10.0.0.11", "--since", "1ns", "--no-headers")
	require.Empty(t, out)
	_, out, _ = f.call(t, "history", "-h", "10.0.0.11", "-o", "json")
	var all struct{ Reports []survey.Outage }
	require.NoError(t, json.Unmarshal([]byte(out), &all))
	require.Len(t, all.Reports, 2)
	require.Equal(t, "leader", all.Reports[0].Role)
	require.Len(t, all.Reports[0].Told, 2)

	status, out, errs = f.call(t, "explain", "mm", "-h", "10.0.0.11", "--last", "1")
	require.Zero(t, status, errs)
	require.Equal(t, "the whole of 1796072995584-3e620621\n", out)
	_, out, errs = f.call(t, "explain", "-h", "10.0.0.12", "--id", "1796072995584-3e620621")
	require.Equal(t, "the whole of 1796072995584-3e620621\n", out, errs)
	status, _, errs = f.call(t, "explain", "-h", "10.0.0.11", "--id", "1-2")
	require.Equal(t, 1, status, errs)
}

// Times of several Sentinels are compared by their clocks.
//
// Rule: O-44.
func TestCompare(t *testing.T) {
	f := remembering(t)
	status, out, errs := f.call(t, "explain", "mm", "--all", "-h", "10.0.0.11")
	require.Zero(t, status, errs)
	lines := strings.Split(out, "\n")
	require.Equal(t, "mm: epoch 41, switched from 10.0.3.11:6379 to 10.0.3.12:6379", lines[0])
	require.Regexp(t, `^  10\.0\.0\.11:26379  leader +\d+ ms +± \d+ ms  10\.0\.0\.11:26379 +41  switched$`, lines[2])
	require.Regexp(t, `^  10\.0\.0\.12:26379  voter +\d{1,3} ms +± \d+ ms  10\.0\.0\.11:26379 +41  switched$`, lines[3])
	status, _, _ = f.call(t, "explain", "--all", "-h", "10.0.0.11")
	require.Equal(t, 2, status)
}

// Rule: O-62.
func TestHistoryKeepsAddressesAt80Columns(t *testing.T) {
	f := remembering(t)
	f.width = 80
	_, out, _ := f.call(t, "history", "-h", "10.0.0.12", "--utc", "--color", "never")
	require.Regexp(t, `(?s)FROM +TO.*switched.* [\d.]+:6379 +[\d.]+:6379`, out)
	require.NotRegexp(t, `.{81}`, out)
}

// Rule: O-44.
func TestVotesAreThoseOfTheFailoversEpoch(t *testing.T) {
	votes := []status.CountedVote{{Peer: "voter", Voice: "granted", Epoch: 4}, {Peer: "earlier", Voice: "granted", Epoch: 3}, {Peer: "rival", Voice: "denied", Epoch: 4}}
	o := survey.MergeReports([]survey.Account{{Sentinel: "leader", Report: status.Report{Role: "leader", Epoch: 4, Votes: votes}}})[0]
	for address, want := range map[string]string{"leader": "leader", "voter": "leader", "earlier": "", "rival": ""} {
		require.Equal(t, want, voteOf(&o, address), address)
	}
}
