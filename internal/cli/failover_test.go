package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// moving returns a fake Sentinel that accepts a failover request, calls ordered, and publishes the
// events to its subscribers. Each event is a name and a payload.
func moving(t *testing.T, ordered func(), events ...string) *fakes {
	t.Helper()
	f := newFakes(t)
	mm := []resp.Value{pairs("name=mm ip=10.0.3.11 port=6379 flags=master config-epoch=41")}
	answers := map[string][]resp.Value{
		"ping": {resp.Status("PONG")}, "info": {resp.Str("redis_version:7.0.15\r\n")}, "sentinel myid": {resp.Str("a")}, "sentinel master mm": mm, "sentinel masters": {resp.List(mm...)},
		"sentinel replicas mm": {resp.List()}, "sentinel sentinels mm": {resp.List()}, "sentinel ckquorum mm": {resp.Status("OK 1 usable Sentinels.")},
		"psubscribe *": {resp.List(resp.Str("psubscribe"), resp.Str("*"), resp.Int(1))}, "sentinel failover mm": {resp.OK},
	}
	for _, e := range events {
		name, payload, _ := strings.Cut(e, " ")
		answers["psubscribe *"] = append(answers["psubscribe *"], resp.List(resp.Str("pmessage"), resp.Str("*"), resp.Str(name), resp.Str(payload)))
	}
	require.NoError(t, f.Serve("10.0.0.11:26379", func(args []string) []resp.Value {
		command := strings.ToLower(strings.Join(args, " "))
		if command == "sentinel failover mm" {
			ordered()
		}
		return answers[command]
	}))
	return f
}

// A user who stops watching a failover is told that it continues, and no failover starts without
// confirmation.
//
// Rule: O-63, O-64.
func TestFailoverUnfinished(t *testing.T) {
	orders := 0
	f := moving(t, func() { orders++ })
	status, _, errs := f.call(t, "failover", "mm", "-h", "10.0.0.11")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "Type yes: Error: failover of mm canceled")
	require.Zero(t, orders)

	status, _, errs = f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes", "--timeout", "50ms")
	require.Equal(t, 4, status)
	require.Contains(t, errs, "Error: timed out after 50ms, but the failover of mm continues; check the result with 'redis-sentinel status --")
	require.Equal(t, 1, orders)

	status, _, errs = f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes", "--wait=false")
	require.Zero(t, status, errs)

	ctx, interrupt := context.WithCancel(t.Context())
	f = moving(t, interrupt)
	f.ctx = ctx
	status, _, errs = f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "Error: interrupted, but the failover of mm continues")
}

// Events around other masters are not of this failover.
//
// Rule: O-60, O-63.
func TestFailoverEnds(t *testing.T) {
	other := "+switch-master other 10.0.9.1 6379 10.0.9.2 6379"
	f := moving(t, func() {}, other, "+promoted-slave slave b 10.0.3.12 6379 @ mm 10.0.3.11 6379", "+switch-master mm 10.0.3.11 6379 10.0.3.12 6379")
	status, out, errs := f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes")
	require.Zero(t, status, errs)
	require.Contains(t, out, "mm: 10.0.3.12:6379 replaced 10.0.3.11:6379 as master")
	require.NotContains(t, errs, "other")

	f = moving(t, func() {}, other, "-failover-abort-no-good-slave master mm 10.0.3.11 6379")
	status, _, errs = f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "Error: the failover of mm was aborted: -failover-abort-no-good-slave")
}

// Rule: O-60, O-62.
func TestEvents(t *testing.T) {
	f := moving(t, func() {}, "+sdown master other 10.0.9.1 6379", "+sdown slave b 10.0.3.12 6379 @ mm 10.0.3.11 6379", "+switch-master mm 10.0.3.11 6379 10.0.3.12 6379")
	f.until = "+switch-master"
	status, out, errs := f.call(t, "events", "--master", "mm", "-h", "10.0.0.11")
	require.Zero(t, status, errs)
	require.Regexp(t, `^[\d:.]{12}  10\.0\.0\.11:26379  \+sdown slave b .*\n[\d:.]{12}  10\.0\.0\.11:26379  \+switch-master mm .*\n$`, out)
	_, out, _ = f.call(t, "events", "--follow", "-h", "10.0.0.11", "-o", "json")
	require.Regexp(t, `^{"at":"[^"]*Z","event":"\+sdown","payload":"master other 10\.0\.9\.1 6379","sentinel":"10\.0\.0\.11:26379"}\n`, out)
}

// Where there is no screen a master that changes is a line.
//
// Rule: O-65.
func TestWatchWithoutTerminal(t *testing.T) {
	f := moving(t, func() {})
	f.until = "not ready"
	status, out, errs := f.call(t, "status", "--watch", "-h", "10.0.0.11")
	require.Zero(t, status, errs)
	require.Regexp(t, `^[\d:]{8}\.\d{3}  ! mm  not ready  10\.0\.3\.11:6379 .*no replica can be promoted`, out)
}

// Rule: O-60.
func TestFailoverWaitsForASentinelWithASlowDisk(t *testing.T) {
	const fsync = 1200 * time.Millisecond
	f := moving(t, func() { <-time.After(fsync) }, "+switch-master mm 10.0.3.11 6379 10.0.3.12 6379")
	status, _, errs := f.call(t, "failover", "mm", "-h", "10.0.0.11", "--yes")
	require.Zero(t, status, errs)
}
