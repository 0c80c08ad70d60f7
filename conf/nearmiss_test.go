package conf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const groupLines = "protected-mode yes\nsentinel monitor mymaster 10.0.0.1 6379 2\n"

// warnings returns what startup logs about a file, and requires Check to report as many problems.
func warnings(t *testing.T, text string) (log string, r *Report) {
	t.Helper()
	cfg, err := load(groupLines + text)
	require.NoError(t, err, text)
	for _, line := range cfg.Log {
		log += line.Text + "\n"
	}
	r = check(groupLines + text)
	require.Len(t, r.Problems, len(cfg.Log), text)
	return log, r
}

// Rule: O-75.
func TestNearMissesAreReported(t *testing.T) {
	for line, name := range map[string]string{
		"# gosentinel http 127.0.0.1:8080": "http", "#GOSENTINEL http yes": "http", "#gosentinel-http :80": "http", "#gosentinel: http 80": "http",
		"#gosentinel\u00a0http 80": "http", "#gosentinal HTTP=yes": "http", "#go-sentinel drain 5s # why": "drain", "#gosentinelhttp yes": "http",
		"\t#\tGoSentinel max_lag mymaster 1mb": "max-lag", "# gosentinel hello-secrt hunter2hunter2hunter2": "hello-secret",
		"# gosentinel proxy app master mymaster": "proxy", "# gosentinel proxy app sentinel-pass hunter2": "proxy",
		"# gosentinel candidate mymaster db:6379 never": "candidate", "# gosentinel cluster c db 7000 2": "cluster", "# gosentinel trace /tmp/t": "trace",
	} {
		log, r := warnings(t, line)
		assert.Contains(t, log, "line 3 of '"+mainFile+"': this line is a comment and does not set '"+name+"'", line)
		assert.NotContains(t, log+fmt.Sprint(r.Problems), "hunter2")
		assert.Equal(t, check(groupLines).Config.State, r.Config.State, "it stays a comment")
	}
}

// Rule: O-75.
func TestOrdinaryCommentsAreNotReported(t *testing.T) {
	for line := range strings.SplitSeq(`# gosentinel
#gosentinel
# gosentinel settings
# gosentinel doesn't rewrite this file
# gosentinel history is kept in /var/lib
# gosentinel history settings.
# gosentinel http endpoint for the probes
# gosentinel proxy listens on 6380
# gosentinel proxy for read-only clients
# gosentinel proxy --listen :6380 --master mymaster
# gosentinel cluster with three shards
# gosentinel max-lag is described in the manual
# gosentinel check-config sentinel.conf
# sentinel monitor other 10.0.0.2 6379 2
# Sentinel http 80
##gosentinel http yes
# #gosentinel http yes`, "\n") {
		log, _ := warnings(t, line)
		assert.Empty(t, log, line)
	}
}

// Rule: O-75.
func TestUnknownSettingsGetAHint(t *testing.T) {
	for line, want := range map[string]string{
		"#gosentinel trace\u00a0x":                        "U+00A0",
		"#gosentinel htpp yes":                            "did you mean 'http'?",
		"#gosentinel gosentinel-max-lag mymaster 1":       "did you mean 'max-lag'?",
		"#gosentinel down-after-milliseconds mymaster 10": "did you mean 'sentinel down-after-milliseconds'?",
		"#gosentinel logfile x":                           "without the prefix",
		"#gosentinel trace=x":                             "without '='",
	} {
		log, r := warnings(t, line)
		assert.Contains(t, log, want)
		assert.Contains(t, r.Problems[0].Hint, want)
		assert.NotContains(t, log+fmt.Sprint(r.Problems), "hunter2")
	}
}

// Rule: O-75.
func TestSettingsThatMatchNothing(t *testing.T) {
	const replica = "sentinel known-replica mymaster 10.0.0.2 6379\n"
	for text, want := range map[string]string{
		replica + "#gosentinel candidate mymaster 10.0.0.2:6380 never": "candidate 10.0.0.2:6380 matches no known server of mymaster",
		replica + "#gosentinel candidate mymaster 10.0.0.2:6379 never": "",
		replica + "#gosentinel candidate mymaster db2:6379 never":      "",
		"#gosentinel candidate mymaster 10.0.0.2:6379 never":           "",

		"#gosentinel zone-of 10.0.0.0/24 a\n#gosentinel prefer-zone mymaster A,b": "prefer-zone 'b' matches no zone-of line",
		replica + "#gosentinel zone-of 10.0.0.0/24,10.0.0.2,db2 a":                "",
		replica + "#gosentinel zone-of 10.0.1.0/24 a":                             "zone-of 10.0.1.0/24 matches no known server",
		"#gosentinel zone-of 10.0.0.2:6379 a":                                     "zone-of 10.0.0.2:6379 matches no known server",

		"#gosentinel proxy app master mymastr":                                    "does not monitor; did you mean 'mymaster'?",
		"#gosentinel proxy app cluster shop":                                      "routes to cluster 'shop'",
		"#gosentinel proxy app master mymaster":                                   "",
		"#gosentinel proxy app master other\n#gosentinel proxy app sentinel s1:1": "",
	} {
		log, _ := warnings(t, text)
		assert.Contains(t, log, want, text)
		assert.Equal(t, min(len(want), 1), strings.Count(log, "\n"), log)
	}
}

// Rule: C-5.
func TestByteOrderMark(t *testing.T) {
	for _, first := range []string{"port 1", "# it's a comment", "#gosentinel http yes"} {
		text := first + "\r\n" + groupLines
		plain, err := load(text)
		require.NoError(t, err)
		marked, err := load("\ufeff" + text)
		require.NoError(t, err)
		assert.Equal(t, plain.State, marked.State)
		assert.Equal(t, string(Rewrite([]byte(text), plain.Values, nil, plain.State)), string(Rewrite([]byte("\ufeff"+text), marked.Values, nil, marked.State)))
		r := check("\ufeff" + text)
		r.For(Redis70)
		assert.True(t, r.Failed(), "Redis Sentinel rejects it")
	}
	utf16 := "\xff\xfe" + strings.Join(strings.Split(groupLines, ""), "\x00") + "\x00"
	plain, err := load(groupLines)
	require.NoError(t, err)
	converted, err := load(utf16)
	require.NoError(t, err)
	assert.Equal(t, plain.State, converted.State)
	assert.Equal(t, string(Rewrite([]byte(groupLines), plain.Values, nil, plain.State)), string(Rewrite([]byte(utf16), plain.Values, nil, plain.State)))
	_, err = load("\xff\xfe#\x00\r\x00\n\x00requirepass secret\n")
	var fatal *FatalError
	require.ErrorAs(t, err, &fatal)
	assert.Contains(t, fatal.Hint, "UTF-16")
	assert.Contains(t, check("hz\u00a01").Problems[0].Hint, "U+00A0")
}

// Rule: O-75.
func TestProxyOfAMasterAddedAtRunTimeIsNotReported(t *testing.T) {
	cfg, err := loadWithState("sentinel state-config-file state\n#gosentinel proxy app master late\n", "sentinel monitor late 10.0.0.1 6379 2\n")
	require.NoError(t, err)
	assert.NotContains(t, fmt.Sprint(cfg.Log), "does not monitor")
}
