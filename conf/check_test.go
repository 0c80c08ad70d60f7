package conf

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// check reads one text as the main file.
func check(text string) *Report {
	return Check(newMemHost(map[string]string{mainFile: text}), Checks{Command: hasCommand}, Input{File: mainFile})
}

// requireVerdict checks that Check and Load say the same of a text: whether it loads, and
// the first thing that is wrong.
func requireVerdict(t *testing.T, r *Report, cfg *Config, err error) {
	t.Helper()
	require.Equal(t, err != nil, r.Failed(), "%v, %v", err, r.Problems)
	if err == nil {
		require.Equal(t, cfg.State, r.Config.State)
		return
	}
	first := r.Problems[slices.IndexFunc(r.Problems, func(p Problem) bool { return p.Severity == IsError })]
	if fatal, ok := err.(*FatalError); ok {
		want := Problem{Line: fatal.Line, Text: fatal.Text, Message: fatal.Message}
		want.mask()
		require.Equal(t, []any{fatal.File, fatal.Line, fatal.Column, fatal.EndColumn, want.Message},
			[]any{first.File, first.Line, first.Column, first.EndColumn, first.Message})
		return
	}
	require.Equal(t, err.Error(), first.Message)
}

// What the original was asked of files gets the same verdict as at a start.
//
// Rule: O-75, C-22.
func TestCheckAgreesWithLoad(t *testing.T) {
	for _, c := range readOracle(t).Cases {
		cfg, err := load(c.In)
		requireVerdict(t, check(c.In), cfg, err)
	}
}

// problems is what Check finds, a line each: line:column-end severity code.
func problems(r *Report) (list []string) {
	for _, p := range r.Problems {
		list = append(list, fmt.Sprintf("%d:%d-%d %s %s", p.Line, p.Column, p.EndColumn, p.Severity, p.Code))
	}
	return list
}

// All that is wrong is told, each with the words that it is about, and what follows from
// it is not.
//
// Rule: O-75.
func TestCheckTellsAll(t *testing.T) {
	r := check(lines(
		"protected-mode yes",
		"  prot 26379",
		"hz abc",
		"port 1 # main",
		`pidfile "x`,
		"sentinel monitor m 10.0.0.1 6379 0",
		"sentinel auth-pass m x",
		"sentinel down-after-miliseconds m 1000",
		"sentinel monitor orders 10.0.0.2 70000 2",
		"sentinel monitor carts 10.0.0.3 6379 2",
		"sentinel failover-timeout cart 1000",
		"sentinel parallel-syncs carts zwei",
		"loglevel warnin",
	))
	require.Equal(t, []string{
		"2:3-7 error unknown", "3:4-7 error value", "4:6-14 error unknown", "5:9-11 error quotes", "13:10-16 error value",
		"6:34-35 error value", "9:34-39 error value", "8:10-32 error unknown", "11:27-31 error value", "12:31-35 error value",
	}, problems(r))
	var hints []string
	for _, p := range r.Problems {
		hints = append(hints, p.Hint)
	}
	require.Equal(t, []string{"did you mean 'port'?", "", "move the comment to its own line", "close each quote and follow it with a space; inside double quotes, write a quote as \\\"",
		"did you mean 'warning'?", "the quorum is the number of Sentinels that must agree that the master is down", "", "did you mean 'down-after-milliseconds'?",
		"did you mean 'carts'?", ""}, hints)
}

// An error in an included file stands in that file.
//
// Rule: O-75, C-25, C-27.
func TestCheckIncluded(t *testing.T) {
	host := newMemHost(map[string]string{mainFile: "include /a\ninclude /none\nhz x", "/a": "\nhz y"})
	r := Check(host, Checks{}, Input{File: mainFile})
	require.Equal(t, []string{"2:4-5 error value", "2:9-14 error file", "3:4-5 error value", "0:0-0 warning open-door"}, problems(r))
	require.Equal(t, []string{"/a", "", ""}, []string{r.Problems[0].File, r.Problems[1].File, r.Problems[2].File})
}

// No secret is in what is told.
//
// Rule: O-75.
func TestCheckHidesSecrets(t *testing.T) {
	r := check(lines(
		"requirepass hunter2 hunter2", `masterauth "hunter2`, "user bob on >hunter2 ~x*", "user bob on >hunter2", "user eve on >hunter2 +none x",
		"sentinel auth-pass m hunter2", "sentinel sentinel-pass hunter2 hunter2", "#gosentinel hello-secret hunter2", "#gosentinel proxy a sentinel-pass hunter2",
		"tls-key-file-pass hunter2 x",
	))
	require.True(t, r.Failed())
	for _, p := range r.Problems {
		require.NotContains(t, p.Text+p.Message+p.Hint, "hunter2")
	}
	require.Equal(t, "requirepass ******* *******", r.Problems[0].Text)
}

// What loads and is probably not meant, and what is close to that and fine.
//
// Rule: O-75.
func TestCheckWarns(t *testing.T) {
	const (
		safe = "protected-mode yes\n"
		m    = safe + "sentinel monitor m 10.0.0.1 6379 2\n"
		peer = "sentinel known-sentinel m 10.0.0.9 26379 "
	)
	a, b, c := strings.Repeat("a", runIDLen), strings.Repeat("b", runIDLen), strings.Repeat("c", runIDLen)
	for _, tc := range []struct{ file, want string }{
		{m, ""},
		{safe + "sentinel monitor m 10.0.0.1 6379 1", "quorum-one"},
		{safe + "sentinel monitor m 10.0.0.1 6379 3\n" + peer + a, "quorum-too-high"},
		{m + peer + a, ""},
		{m + "sentinel down-after-milliseconds m 499", "down-after-short"},
		{m + "sentinel down-after-milliseconds m 500", ""},
		{m + "sentinel auth-user m bob", "user-without-password"},
		{m + "sentinel auth-user m bob\nsentinel auth-pass m x", ""},
		{m + "sentinel sentinel-user bob", "user-without-password"},
		{m + "user default on >x ~* &* +@all", "peers-without-password"},
		{m + "requirepass x", ""}, // which is the password for the others too
		{"sentinel monitor m 10.0.0.1 6379 2", "open-door"},
		{"bind 127.0.0.1 -::1", ""},
		{"requirepass x", ""},
		{"port 0\nunixsocket /s", ""},
		{safe + "sentinel deny-scripts-reconfig no", "scripts-by-command"},
		{m + "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nsentinel known-replica m redis-2 6379", "names-and-addresses"},
		{m + "sentinel resolve-hostnames yes\nsentinel known-replica m redis-2 6379", ""},
		{safe + "sentinel resolve-hostnames yes\nsentinel monitor m redis-1 6379 2", "names-not-saved"},
		{m + "sentinel resolve-hostnames yes\nsentinel myid " + c, "names-not-saved"},
		{safe + "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nsentinel monitor m redis-1 6379 2", ""},
		{safe + "sentinel monitor m 10.0.0.1 6379 2.0", codeFraction},
		{m + "sentinel down-after-milliseconds m 7500.5", codeFraction},
		{safe + "hz 10\nhz 20", "given-twice"},
		{m + "sentinel parallel-syncs m 1\nsentinel parallel-syncs m 2", "given-twice"},
		{m + "sentinel monitor n 10.0.0.2 6379 2\nsentinel parallel-syncs m 1\nsentinel parallel-syncs n 2", ""},
		{safe + "client-output-buffer-limit normal 0 0 0\nclient-output-buffer-limit pubsub 0 0 0", ""},
		{safe + "#gosentinel trace a\n#gosentinel trace b", ""},
		{safe + "maxmemory-policy noeviction", "no-effect"},
		{safe + "appendonly yes", "no-effect"},
		{safe + "latency-tracking-info-percentiles 50 99", ""},
		{safe + "#gosentinel trase x", "unknown-setting"},
		{m + "sentinel monitor n 10.0.0.1 6379 2", "same-address"},
		{m + "sentinel monitor n 10.0.0.1 6380 2", ""},
		{m + peer + a + "\n" + peer + b, "known-contradiction"},
		{m + "sentinel myid " + c + "\n" + peer + c, "known-contradiction"},
		{m + "sentinel known-replica m 10.0.0.1 6379", "known-contradiction"},
		{m + "sentinel known-replica m 10.0.0.2 6379\nsentinel known-slave m 10.0.0.2 6379", codeTwice},
		{safe + "requirepass a\nuser default on nopass", "password-without-effect"},
	} {
		r := check(tc.file)
		require.False(t, r.Failed(), tc.file)
		var codes []string
		for _, p := range r.Problems {
			codes = append(codes, p.Code)
			require.NotEmpty(t, p.Message)
		}
		require.Equal(t, tc.want, strings.Join(codes, " "), tc.file)
	}
	require.Equal(t, "did you mean 'trace'?", check(safe + "#gosentinel trase x").Problems[0].Hint)
	require.Equal(t, "this option has its own line; use `#gosentinel cluster-failover app ...`",
		check(safe + "#gosentinel cluster app 10.0.0.9 7000 2\n#gosentinel cluster-set app cluster-failover watch").Problems[0].Hint)
}

// Where the original that was asked loads a file, going back to it is no problem.
//
// Rule: O-76.
func TestCheckForTheRecordedOriginal(t *testing.T) {
	for _, c := range readOracle(t).Cases {
		r := check(c.In)
		if c.Args != nil || c.Files || r.Failed() {
			continue
		}
		r.For(Redis70)
		require.Equal(t, c.Differs != "" && !strings.HasPrefix(c.Differs, "C-132"), r.Failed(), "%q %v", c.In, r.Problems)
	}
}

// The directives that are said to have no effect are those of the page.
//
// Rule: C-66.
func TestActingDirectives(t *testing.T) {
	page, err := os.ReadFile("../docs/spec/redis/configuration.md")
	require.NoError(t, err)
	row := regexp.MustCompile("(?m)^\\| `([a-z_-]+)`.*\\| ([EPIDX]) \\|")
	rows := row.FindAllStringSubmatch(string(page), -1)
	require.Len(t, rows, 178)
	for _, r := range rows {
		require.Equal(t, r[2] == "E" || r[2] == "P", slices.Contains(acting, r[1]), r[1])
	}
}

// What each original does not know; whether that is so of the one that is installed, a
// test of integration asks it.
//
// Rule: O-76.
func TestCheckForOriginals(t *testing.T) {
	const m = "sentinel monitor m 127.0.0.1 0 2\n"
	for _, tc := range []struct{ line, refusedBy string }{
		{"hz 10", ""},
		{"latency-tracking-info-percentiles 50", "redis-6.2"},
		{"loglevel nothing", "redis-6.2 redis-7.0"},
		{"set-max-listpack-value 1", "redis-6.2 redis-7.0"},
		{"availability-zone a", "redis-6.2 redis-7.0 redis-7.2"},
		{"log-format logfmt", "redis-6.2 redis-7.0 redis-7.2 valkey-8"},
		{"gopher-enabled no", "redis-7.0 redis-7.2 valkey-8 valkey-9 valkey-9.2"},
		{m + "sentinel primary-reboot-down-after-period m 1", "redis-6.2 redis-7.0 redis-7.2 redis-8"},
		{m + "sentinel master-reboot-down-after-period m 1", "redis-6.2"},
		{"sentinel state-config-file /s", "redis-6.2 redis-7.0 redis-7.2 redis-8 valkey-8 valkey-9 valkey-9.2"},
		{m + "sentinel known-replica m 127.0.0.2 0\nsentinel known-slave m 127.0.0.2 0", "redis-6.2 redis-7.0 redis-7.2 redis-8 valkey-8 valkey-9 valkey-9.2"},
		{"#gosentinel trace x", ""},
		{"role r +ping", "redis-6.2 redis-7.0 redis-7.2 valkey-8 valkey-9"},
		{"role r +ping\nuser u role=r", "redis-6.2 redis-7.0 redis-7.2 redis-8 valkey-8 valkey-9"},
		{"user u +acl|setrole", "redis-7.0 redis-7.2 redis-8 valkey-8 valkey-9"},
		{"rdbcompression lz4", "redis-6.2 redis-7.0 redis-7.2 redis-8 valkey-8 valkey-9"},
		{"preload-file rdb:a.rdb", "redis-6.2 redis-7.0 redis-7.2 valkey-8 valkey-9 valkey-9.2"},
	} {
		var refused []string
		for _, name := range OriginalNames() {
			o, ok := FindOriginal(name)
			require.True(t, ok)
			r := check(tc.line)
			require.False(t, r.Failed())
			if r.For(o); r.Failed() {
				refused = append(refused, name)
			}
		}
		require.Equal(t, tc.refusedBy, strings.Join(refused, " "), tc.line)
	}
	_, ok := FindOriginal("redis-5")
	require.False(t, ok)
}
