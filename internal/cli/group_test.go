package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/settings"
	"gosentinel/internal/proxy/proxyd"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/status"
)

// scriptedGroup runs command lines against fake Sentinels.
type scriptedGroup struct{ *fake.Group }

func newScriptedGroup(t *testing.T, running int) *scriptedGroup {
	t.Helper()
	return &scriptedGroup{fake.Start(t, running)}
}

// run returns the output of a command line, stderr last, and the changes that it sent.
func (g *scriptedGroup) run(t *testing.T, want int, line string) (output string, changes []string) {
	t.Helper()
	status, out, errs := (&fakes{Scripted: g.Scripted}).call(t, append(strings.Fields(line), "-h", "10.0.0.11")...)
	require.Equal(t, want, status, "%s\n%s%s", line, out, errs)
	return out + errs, g.Changes()
}

func (g *scriptedGroup) refuses(t *testing.T, status int, line, reason string) {
	t.Helper()
	out, changes := g.run(t, status, line)
	require.Contains(t, out, reason, line)
	require.Empty(t, changes, line)
}

// Rule: O-110, O-111.
func TestGroupCommandsValidateFirst(t *testing.T) {
	g := newScriptedGroup(t, 3)
	for line, reason := range map[string]string{
		"config":                                   "missing subcommand",
		"maintenance of m":                         `unknown subcommand "of"`,
		"config set m":                             "missing argument OPTION",
		"config set m quorum 3 quorom 3":           `unknown option "quorom"`,
		"config set --global loglevel loud":        `invalid value "loud"`,
		"config set m auth-pass -":                 "standard input has no value",
		"maintenance on":                           "missing argument MASTER",
		"maintenance on m --all":                   "not both",
		"maintenance on *":                         "use --all",
		"maintenance on m --for 25h":               "between 1s and 24h",
		"forget replica m 10.1.0.2:70000":          "invalid address",
		"forget sentinel --all":                    "missing argument HOST:PORT or ID",
		"forget sentinel m 10.0.0.13 10.0.0.14:80": "unexpected argument",
	} {
		g.refuses(t, statusUsage, line, reason)
	}
	for line, reason := range map[string]string{
		"config set m down-after 5s quorum 4":      "knows only 3 Sentinels",
		"config set --global announce-ip 10.0.0.9": "add --only",
		"config set other quorum 2":                `does not monitor a master named "other"`,
		"config get m quorom":                      `matches "quorom"`,
	} {
		g.refuses(t, statusNotSo, line, reason)
	}
}

// Rule: O-110, O-111.
func TestConfigComparesSentinels(t *testing.T) {
	g := newScriptedGroup(t, 3)
	rows := func(downAfter, fingerprint, port string) resp.Value {
		return fake.Settings("master=m name=quorum value=2", "master=m name=down-after-milliseconds "+downAfter,
			"master=m name=auth-pass secret=yes value=sha256:"+fingerprint, "master=m name=gosentinel-max-lag value=1000",
			"master=m name=gosentinel-refused-after value=0 source=default", "name=port local=yes value="+port)
	}
	g.Reply("sentinel settings", rows("value=3000", "11111111", "1"), 0)
	g.Reply("sentinel settings", rows("value=5000 source=runtime", "22222222", "2"), 1)
	g.Reply("info", resp.Str("redis_version:7.0.15\r\n"), 2)
	get, _ := g.run(t, 0, "config get m")
	diff, _ := g.run(t, statusNotSo, "config diff")
	golden(t, "config.txt", get+"\n"+diff)
	out, _ := g.run(t, 0, "config get m auth-* --json")
	require.NotContains(t, out, "sha256")
	var r settings.Report
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Len(t, r.Settings, 1)
	require.True(t, r.Settings[0].Differs)

	g = newScriptedGroup(t, 2)
	out, _ = g.run(t, statusPartial, "config diff m")
	require.Contains(t, out, "could not query 1 of 3 Sentinels: 10.0.0.13:26379")
	g.Reply("sentinel masters", resp.List(), 1)
	out, _ = g.run(t, statusNotSo, "config diff m")
	require.Regexp(t, `monitor +no +\S+ +10.0.0.12:26379`, out)
}

// Rule: O-110, O-111.
func TestConfigSetReportsEachSentinel(t *testing.T) {
	g := newScriptedGroup(t, 2)
	g.Reply("info", resp.Str("redis_version:7.0.15\r\n"), 1)
	out, changes := g.run(t, statusPartial, "config set m down-after=1.5s failover-limit 2 60000 quorum 2")
	require.Equal(t, []string{"0: SET m down-after-milliseconds 1500 gosentinel-failover-limit 2 60000", "1: SET m down-after-milliseconds 1500"}, changes)
	require.Regexp(t, `10.0.0.12:26379 +skipped .*does not support gosentinel-failover-limit`, out)
	require.Regexp(t, `10.0.0.13:26379 +failed +unreachable`, out)
	g.refuses(t, statusPartial, "config set m down-after 5s --dry-run", "3000 -> 5000")
}

// Rule: O-112.
func TestMaintenanceReachesEverySentinel(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel maintenance", resp.OK)
	g.Reply("sentinel maintenance m", pairs("maintenance=yes remaining-ms=600000"), 0, 1)
	g.Reply("sentinel maintenance m", pairs("maintenance=no remaining-ms=0"), 2)
	_, changes := g.run(t, 0, "maintenance on m --for 10m")
	require.Equal(t, []string{"0: MAINTENANCE m ON 600", "2: MAINTENANCE m ON 600"}, changes, "the change was forwarded only to the second")

	g.Reply("sentinel maintenance m", pairs("maintenance=no remaining-ms=0"), 1)
	g.Reply("sentinel maintenance", resp.Err("NOPERM denied"), 1, 2)
	out, _ := g.run(t, statusPartial, "maintenance on --all")
	require.Contains(t, out, "can still fail over m")
}

// Rule: O-113.
func TestForgetSentinelCommand(t *testing.T) {
	g := newScriptedGroup(t, 2)
	g.refuses(t, statusNotSo, "forget sentinel m 10.0.0.12:26379 --force", "still running")
	g.refuses(t, statusTimeout, "forget sentinel m 10.0.0.13 --timeout 1ms", "to be unresponsive for 30 s")

	for i := range 2 {
		g.Reply("sentinel sentinels m", resp.List(fake.Peer(1-i, ""), fake.Peer(2, "flags=sentinel,s_down last-hello-message=31000")), i)
	}
	g.Reply("sentinel forget", resp.Err("ERR No such Sentinel"), 1) // already forwarded
	out, changes := g.run(t, 0, "forget sentinel --all 10.0.0.13:26379")
	require.Equal(t, []string{"0: FORGET * SENTINEL " + fake.RunID(2), "1: FORGET * SENTINEL " + fake.RunID(2)}, changes)
	require.Contains(t, out, "losing one prevents failover")
}

// Rule: O-113.
func TestForgetReplicaNeedsAMaster(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel replicas m", resp.List(pairs("ip=10.1.0.2 port=6379 flags=slave,s_down")))
	g.Reply("sentinel master m", fake.Master("flags=master,s_down"), 2)
	g.refuses(t, statusNotSo, "forget replica m 10.1.0.2", "a failover may need 10.1.0.2:6379")
	out, changes := g.run(t, 0, "forget replica m 10.1.0.2 --force")
	require.Len(t, changes, 3)
	require.Contains(t, out, "has no other replica")
}

// Rule: O-125.
func TestWaitDoesNotCountAnUnresponsiveReplica(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel replicas m", fake.Replicas("ip=10.1.0.3", ""))
	g.run(t, 0, "wait m 10.1.0.3:6379 --timeout 0")
	g.Reply("sentinel replicas m", fake.Replicas("ip=10.1.0.3", "last-ping-sent=2500"))
	g.run(t, statusTimeout, "wait m 10.1.0.3:6379 --timeout 0")
}

// Rule: O-114.
func TestStatusListsMembers(t *testing.T) {
	g := newScriptedGroup(t, 3)
	e := explained("m", "10.1.0.1:6379", status.VerdictReady, "up, ready", "10.1.0.2:6379 would be promoted", "10.1.0.3:6379 rejected", "10.1.0.4:6379 eligible")
	replicas := e.Reasons[1].Sub
	replicas[0].Data["lag_bytes"], replicas[1].Data["lag_bytes"], replicas[1].Data["because"] = 1536, 7, "it is down"
	g.Reply("sentinel explain m json", asJSON(t, e))
	const follows = " port=6379 role-reported=slave master-host=10.1.0.1 master-port=6379 master-link-status=ok"
	g.Reply("sentinel replicas m", resp.List(pairs("ip=10.1.0.3 runid=r3 flags=slave,s_down"+follows), pairs("ip=10.1.0.2 runid=r2 flags=slave"+follows),
		pairs("ip=10.1.0.5 runid=r5 flags=slave"+follows+" master-host=10.9.9.9")))
	cached := func(text string) resp.Value { return resp.List(resp.Int(5), resp.Str(text)) }
	g.Reply("sentinel info-cache m", resp.List(resp.Str("m"), resp.List(cached("run_id:r1\r\nredis_version:7.0.15\r\n"),
		cached("run_id:r2\r\nredis_version:7.2.4\r\nvalkey_version:9.1.0\r\n"))))
	g.Reply("sentinel proxy", resp.List(pairs("id=app name=m listen=0.0.0.0:6390 read-only-listen=10.0.0.12:6391 state=writes clients=4 read-only-clients=1"),
		pairs("id=other name=n listen=:6392 state=writes")), 1)
	out, _ := g.run(t, 0, "status m")
	golden(t, "members.txt", out)
}

// Rule: O-114, P-116.
func TestStatusListsConnectedProxies(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel explain m json", asJSON(t, explained("m", "10.1.0.1:6379", status.VerdictReady, "up, ready", "10.1.0.2:6379 would be promoted")))
	g.Reply("sentinel replicas m", resp.List())
	client := func(from string, idle int, id, master, listen string) string {
		a := proxyd.Announcement{ID: id, Master: master, Embedded: id == "embedded", Listeners: map[string][]string{"listen": {listen}}}
		return fmt.Sprintf("id=1 addr=%s:40000 name=%s idle=%d\n", from, a.ClientName(), idle)
	}
	g.Reply("client list type pubsub", resp.Str(client("10.0.0.11", 0, "wildcard", "m", ":6401")+client("10.5.0.1", 0, "sidecar", "m", "unix:/run/a b,c=d")+
		client("10.5.0.2", 40, "frozen", "m", ":6403")+client("10.5.0.3", 0, "other", "n", ":6404")+client("10.0.0.12", 0, "embedded", "m", ":6405")+"id=2 addr=10.5.0.4:1 name=gosentinel-proxy\n"))
	g.Reply("client list type pubsub", resp.Str(client("127.0.0.1", 0, "wildcard", "m", ":6401")+client("10.5.0.5", 0, "isolated", "m", ":6406")), 0)
	g.Reply("sentinel proxy", resp.List())
	out, _ := g.run(t, 0, "status m")
	require.Regexp(t, `\. 10.0.0.11:6401 .* standalone +connected to 3 of 3 Sentinels\n`, out)
	require.Regexp(t, `\. unix:/run/a b,c=d .* connected to 2 of 3 Sentinels, from 10.5.0.1\n`, out)
	require.Regexp(t, `! 10.5.0.2:6403 .* unresponsive\n`, out)
	require.Regexp(t, `! 10.5.0.5:6406 .* connected to 1 of 3 Sentinels\n`, out)
	require.Equal(t, 4, strings.Count(out, "read-write"), out)

	g.Reply("sentinel proxy", resp.Err("NOPERM denied"))
	out, _ = g.run(t, 0, "status m")
	require.Contains(t, out, "10.0.0.12:6405")
	require.NotContains(t, out, "Warning")
	g.Reply("client list type pubsub", resp.Err("NOPERM denied"))
	out, _ = g.run(t, 0, "status m")
	require.Contains(t, out, "lacks +client|list")
}

// Rule: O-140.
func TestStatusShowsFindings(t *testing.T) {
	g := newScriptedGroup(t, 3)
	g.Reply("sentinel explain m json", resp.Str(`{"master":"m","ready":true}`))
	for _, tc := range []struct {
		reply resp.Value
		exit  int
		shown string
	}{
		{resp.List(pairs("code=of-a-later-release level=warning master=m text=broken")), 1, "! m: broken [of-a-later-release]"},
		{resp.List(pairs("code=two-sentinels level=warning master=m text=small")), 0, ". m: small [two-sentinels]"},
		{resp.Err("NOPERM denied"), 0, "? not checked: 10.0.0.11:26379: SENTINEL FINDINGS failed: NOPERM"},
	} {
		g.Reply("sentinel findings", tc.reply)
		out, _ := g.run(t, tc.exit, "status")
		require.Contains(t, out, tc.shown)
	}
}

// Rule: O-115.
func TestMasterAddValidatesItsArguments(t *testing.T) {
	g := newScriptedGroup(t, 3)
	for line, reason := range map[string]string{
		"n":                            "missing argument HOST:PORT",
		"a,b 10.2.0.1":                 "invalid name",
		"n 10.2.0.1:70000":             "invalid address",
		"n 10.2.0.1 6379 2":            "write the address as HOST:PORT",
		"n 10.2.0.1 quorum 0":          "invalid value",
		"n 10.2.0.1 auth-pass hunter2": "give it on standard input",
		"n auth-pass=hunter2":          "missing argument NAME or HOST:PORT",
	} {
		out, _ := g.run(t, statusUsage, "master add "+line)
		require.Contains(t, out, reason, line)
		require.NotContains(t, out, "hunter2")
	}
}
