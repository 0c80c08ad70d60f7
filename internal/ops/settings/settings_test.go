package settings

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/ops/admin"
	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// Rule: O-111.
func TestCommandsPutScriptsFirstAndConvertUnits(t *testing.T) {
	assignments, err := ParseAssignments(strings.Fields("down-after=1.5s auth-pass - notification-script /x"), false,
		func(_, _ string) (string, error) { return "secret", nil })
	require.NoError(t, err)
	o := change{Change: Change{Names: []string{"m"}}}
	require.Equal(t, [][]string{strings.Fields("SENTINEL SET m notification-script /x down-after-milliseconds 1500 auth-pass secret")},
		o.commands(&memberSettings{Member: &admin.Member{}}, assignments))
}

// Rule: O-111.
func TestComparisonMasksFingerprints(t *testing.T) {
	key := settingKey{"", "sentinel-pass"}
	var read []*memberSettings
	for _, fingerprint := range []string{"sha256:1", "sha256:2", "sha256:1"} {
		read = append(read, &memberSettings{Member: &admin.Member{}, values: map[settingKey]settingValue{key: {value: fingerprint, secret: true}}})
	}
	x := compareSetting(key, read)
	require.True(t, x.Differs)
	require.Equal(t, []Value{{Value: "****** (1)", Sentinels: []string{"", ""}}, {Value: "****** (2)", Sentinels: []string{""}}}, x.Values)
}

const settings, set = "sentinel settings", "sentinel set"

func parse(line string) (Change, error) {
	line, dryRun := strings.CutSuffix(line, " --dry-run")
	args, global := strings.CutPrefix(line, "--global ")
	assignments, err := ParseAssignments(strings.Fields(args), global, func(_, typed string) (string, error) { return typed, nil })
	c := Change{Assignments: assignments, Global: global, DryRun: dryRun, Warn: func(string) {}, Confirm: func() bool { return false }}
	if !global {
		c.Names = []string{"m"}
	}
	return c, err
}

// Rule: O-111.
func TestInvalidAssignments(t *testing.T) {
	for line, want := range map[string]string{
		"":                            "missing argument OPTION",
		"quorum 3 down-after 5x":      `invalid value "5x" for down-after-milliseconds`,
		"down-after 0":                `invalid value "0"`,
		"quorum 3 quorum=2":           "quorum is given twice",
		"candidate 10.1.0.2:6379":     "takes 2 values",
		"lost-master maybe":           `invalid value "maybe"`,
		"loglevel debug":              "give --global",
		"auth-pass correct hunter2":   "quote a password",
		"--global sentinel-user \x00": "control character",
		"--global port 1":             "not a setting that can be changed at run time",
		"--global loglevel loud":      `invalid value "loud"`,
		"--global announce-ip a,b":    "expected an IP address",
		"--global log-level 1":        `did you mean "loglevel"?`,
		"down-aftr 1":                 `did you mean "down-after"?`,
		"down_after_ms 1":             `did you mean "down-after"?`,
		"maxlag 1":                    `did you mean "max-lag"?`,
		"timeout 1":                   `did you mean "failover-timeout"?`,
		"gosentinel-max-lga 1":        `did you mean "gosentinel-max-lag"?`,
		"zzzzzz 1":                    `unknown option "zzzzzz";`,
	} {
		_, err := parse(line)
		require.ErrorContains(t, err, want, line)
	}
}

// Rule: O-110, O-111.
func TestSetValidatesOnEverySentinelFirst(t *testing.T) {
	g := fake.Start(t, 3, fake.Replies{
		settings: fake.Settings("master=m name=auth-user", "name=sentinel-user"), "auth x": resp.Err("WRONGPASS invalid"),
		"2: " + settings: fake.Settings("master=m name=failover-timeout settable=no"),
	})
	require.NoError(t, g.Serve("10.1.0.1:6379", func([]string) []resp.Value { return []resp.Value{resp.Err("WRONGPASS invalid")} }))
	for line, want := range map[string]string{
		"down-after 5s quorum 4":        "knows only 3 Sentinels",
		"sync-replicas 1 --dry-run":     "would block all writes",
		"cluster-repair yes":            "does not apply to a master",
		"quorum 3 failover-timeout 1m":  "cannot be changed at run time on 10.0.0.13:26379",
		"down-after 5":                  "canceled",
		"auth-pass x":                   "10.1.0.1:6379 rejects the new auth-pass",
		"--global sentinel-pass x":      "10.0.0.11:26379 rejects the new sentinel-pass",
		"--global announce-ip 10.0.0.9": "add --only",
	} {
		c, err := parse(line)
		require.NoError(t, err)
		_, err = Set(t.Context(), g.Client(t), c)
		fake.RequireError(t, err, admin.Failed, want)
		require.Empty(t, g.Changes(), line)
	}
}

// Set does not roll back. It stops if the first Sentinel rejects the change, and otherwise reports what was applied.
//
// Rule: O-110, O-111.
func TestSetReportsWhatWasApplied(t *testing.T) {
	quorum := func(n string) resp.Value { return fake.Settings("master=m name=quorum value=" + n) }
	applied, rejected, denied := fake.Replies{settings: quorum("3")}, resp.Err("ERR invalid"), resp.Err("NOPERM denied")
	for name, tc := range map[string]struct {
		line          string
		before, after fake.Replies // the first command
		commands      int
		want          string
	}{
		"applied":         {"quorum 3", nil, applied, 3, "ok: changed changed changed: quorum: 2 -> 3"},
		"already set":     {"quorum 2", nil, nil, 0, "ok: unchanged unchanged unchanged"},
		"same password":   {"auth-pass x", fake.Replies{settings: fake.Settings("master=m name=auth-pass value=" + conf.Fingerprint("x"))}, nil, 0, "ok: unchanged.*no Sentinel reports auth-user"},
		"dry run":         {"quorum 3 --dry-run", nil, nil, 0, "ok: planned planned planned: quorum: 2 -> 3.*Dry run"},
		"synchronous":     {"sync-replicas 0", nil, nil, 3, "ok: changed.*Synchronous mode of m is off"},
		"not saved":       {"quorum 2", fake.Replies{"1: info": resp.Str("gosentinel_version:1\r\ngosentinel_save_error:ENOSPC\r\n")}, nil, 1, "ok"},
		"first rejects":   {"quorum 3", fake.Replies{"0: " + set: rejected}, nil, 1, "failed: failed skipped skipped: invalid"},
		"first denies":    {"quorum 3", fake.Replies{"0: " + set: denied, "0: " + settings: quorum("2")}, applied, 3, "partial: failed changed changed"},
		"second rejects":  {"quorum 3", fake.Replies{"1: " + set: rejected, "1: " + settings: quorum("2")}, applied, 3, "partial: changed failed changed"},
		"half applied":    {"quorum 3 max-lag 5", fake.Replies{set: rejected}, applied, 3, "partial: failed failed failed: quorum: 2 -> 3; invalid"},
		"unusable":        {"quorum 3", fake.Replies{"0: " + settings: resp.Err("LOADING wait"), "1: info": denied}, applied, 1, "partial: failed failed changed: LOADING"},
		"Redis Sentinel":  {"quorum 2 max-lag 5", fake.Replies{"0: info": resp.Str("redis_version:7.0.15\r\n")}, nil, 2, "partial: skipped changed changed"},
		"global, limited": {"--global resolve-hostnames yes", fake.Replies{settings: denied, "sentinel config get *": fake.Pairs("resolve-hostnames=yes")}, nil, 0, "ok: unchanged"},
	} {
		t.Run(name, func(t *testing.T) {
			g := fake.Start(t, 3, fake.Replies{settings: quorum("2")}, tc.before)
			g.AfterChanges(tc.after)
			c, err := parse(tc.line)
			require.NoError(t, err)
			report, err := Set(t.Context(), g.Client(t), c)
			require.NoError(t, err)
			require.Regexp(t, "^"+tc.want, report.Result+": "+fake.Results(report)+": "+report.Sentinels[0].Detail+strings.Join(report.Notes, ""))
			require.Len(t, g.Changes(), tc.commands)
		})
	}
}

// Rule: O-111.
func TestSetRefusesAChangeThatWouldNotLast(t *testing.T) {
	const pod, apply, helm = "cache-server-0.shop.svc.cluster.local", "run 'gosentinel apply DIRECTORY'", "Helm chart's values"
	for _, tc := range []struct{ stateFile, host, advice string }{
		{"/var/lib/gosentinel/m/state.conf", "10.1.0.1", apply}, // from init
		{"/var/lib/gosentinel/state.conf", "10.1.0.1", ""},      // from the package
		{"/var/lib/gosentinel/26379/state.conf", "10.1.0.1", ""},
		{"/srv/m/state.conf", "10.1.0.1", ""},
		{"", "10.1.0.1", ""},
		{"/data/state.conf", pod, helm},
		{"/data/state.conf", "10.1.0.1", ""},
	} {
		g := fake.Start(t, 3, fake.Replies{
			settings:            fake.Settings("name=state-config-file value="+tc.stateFile, "master=m name=parallel-syncs value=1 settable=yes"),
			"sentinel master m": fake.Master("ip=" + tc.host),
		})
		set := func(line string, force bool) (warnings string, err error) {
			c, err := parse(line)
			require.NoError(t, err)
			c.Force, c.Warn = force, func(text string) { warnings += text }
			_, err = Set(t.Context(), g.Client(t), c)
			return warnings, err
		}
		_, err := set("parallel-syncs 1", false)
		require.NoError(t, err, "it changes nothing")
		warnings, err := set("down-after 5s", false)
		require.Empty(t, warnings)
		if tc.advice == "" {
			require.NoError(t, err, tc.stateFile)
			require.Len(t, g.Changes(), 3)
			continue
		}
		fake.RequireError(t, err, admin.Failed, tc.advice)
		require.Empty(t, g.Changes())
		warnings, err = set("down-after 5s", true)
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(warnings, tc.advice))
		require.Len(t, g.Changes(), 3)
	}
}

// Rule: O-111, C-163.
func TestDurationWarningSuggestsSecondsOnlyIfPlausible(t *testing.T) {
	require.Empty(t, durationWarning("down-after-milliseconds", "5s"))
	require.Contains(t, durationWarning("down-after-milliseconds", "5"), "write 5s")
	require.NotContains(t, durationWarning("down-after-milliseconds", "5ms"), "without a unit")
}

// Rule: O-111.
func TestReadFallsBackToWhatRedisSentinelReports(t *testing.T) {
	g := fake.Start(t, 2, fake.Replies{
		"0: info": resp.Str("redis_version:7.0.15\r\n"), "0: sentinel config get *": fake.Pairs("loglevel=debug"),
		"1: sentinel settings": resp.Err("NOPERM denied"), "1: sentinel config get *": resp.Err("NOPERM denied"),
	})
	for options, names := range map[string][]string{"loglevel quorum": nil, "quorum": {"m"}} {
		report, err := Read(t.Context(), g.Client(t), names, false)
		require.NoError(t, err)
		require.Equal(t, []admin.Unread{{Address: "10.0.0.13:26379", Error: "unreachable: connection refused"}}, report.Unread)
		fake.RequireError(t, report.Filter([]string{"quorom"}, false), admin.Failed, `did you mean "quorum"?`)
		require.Equal(t, names == nil, report.Settings[0].Master == "", "global settings are read only without a name")
		require.NoError(t, report.Filter(strings.Fields(options), false))
		require.Equal(t, strings.Fields(options), admin.Concurrently(report.Settings, func(x Setting) string { return x.Option }))
	}
}
