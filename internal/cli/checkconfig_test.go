package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
)

// checkConfig runs the sub-command.
func checkConfig(stdin string, args ...string) (out string, err error) {
	var b bytes.Buffer
	c := CheckConfigCommand()
	c.SilenceUsage = true
	c.SetArgs(args)
	c.SetIn(strings.NewReader(stdin))
	c.SetOut(&b)
	c.SetErr(&b)
	err = c.Execute()
	return b.String(), err
}

// Rule: O-75.
func TestCheckConfigTells(t *testing.T) {
	out, err := checkConfig("protected-mode yes\n\tprot  26379\nsentinel monitor m 10.0.0.1 6379 1\nsentinel auth-pass n hunter2\n", "-")
	require.Equal(t, statusNotSo, Status(err))
	require.Equal(t, `<stdin>:2:2: error: Bad directive or wrong number of arguments [unknown]
    	prot  26379
    	^^^^
  hint: did you mean 'port'?
<stdin>:3:34: warning: with a quorum of 1, a single Sentinel can declare master m down [quorum-one]
    sentinel monitor m 10.0.0.1 6379 1
                                     ^
  hint: run three Sentinels with a quorum of 2
<stdin>:4:20: error: No such master with specified name. [value]
    sentinel auth-pass n *******
                       ^
  hint: add `+"`sentinel monitor <master> <ip> <port> <quorum>`"+` anywhere in the file
`, out)
	out, err = checkConfig("hz x", "-", "-o", "json")
	require.Equal(t, statusNotSo, Status(err))
	var list []map[string]any
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Equal(t, map[string]any{"file": "<stdin>", "line": 1.0, "column": 4.0, "end_column": 5.0, "severity": "error", "code": "value",
		"message": "argument couldn't be parsed into an integer"}, list[1])
}

// Rule: O-75, O-76.
func TestCheckConfigStatus(t *testing.T) {
	for _, tc := range []struct {
		file string
		args []string
		want int
	}{
		{"protected-mode yes", nil, 0},
		{"hz 10\nhz 10", nil, 0},
		{"hz 10\nhz 10", []string{"--strict"}, 1},
		{"hz x", nil, 1},
		{"protected-mode yes\nloglevel nothing", []string{"--for", "redis-7.2"}, 0},
		{"protected-mode yes\nloglevel nothing", []string{"--for", "redis-7.0"}, 1},
		{"", []string{"--for", "redis-5"}, 2},
		{"", []string{"-o", "yaml"}, 2},
		{"#gosentinel proxy x listen", nil, 1}, // what a start refuses after it has read all
		{"", []string{"--none"}, 2},
		{"", []string{"a", "b"}, 2},
		{"user bob on >a +nosuch", nil, 1},
	} {
		_, err := checkConfig(tc.file, append([]string{"-"}, tc.args...)...)
		require.Equal(t, tc.want, Status(err), "%s %v: %v", tc.file, tc.args, err)
	}
}

// It never writes, goes nowhere, and makes no log.
//
// Rule: O-75.
func TestCheckConfigChangesNothing(t *testing.T) {
	dir := t.TempDir()
	before, err := os.Getwd()
	require.NoError(t, err)
	file := filepath.Join(dir, "sentinel.conf")
	text := "dir " + dir + "\nlogfile new.log\nsentinel state-config-file state\nprotected-mode yes\nrequirepass x\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o604))
	out, err := checkConfig("", file)
	require.NoError(t, err)
	require.Contains(t, out, file+": warning: the file contains passwords and is world-readable [readable-by-all]")
	after, err := os.Getwd()
	require.NoError(t, err)
	require.Equal(t, before, after)
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	require.NoError(t, os.Chmod(file, 0o600))
	out, err = checkConfig("", file, "--user", otherUser())
	require.Equal(t, statusNotSo, Status(err))
	require.Contains(t, out, "user "+otherUser()+" cannot read "+file)
	require.Contains(t, out, "[not-writable]")
	out, err = checkConfig("", filepath.Join(dir, "none"))
	require.Equal(t, statusNotSo, Status(err))
	require.Contains(t, out, "No such file or directory [file]")
}

// Rule: O-75.
func TestWhoMayWrite(t *testing.T) {
	redis := identity{"redis", 100, []uint32{100, 7}}
	home := access{"/etc/redis", 0o755, 100, 100}
	for _, tc := range []struct {
		file, dir access
		fine      bool
	}{
		{access{"f", 0o640, 100, 100}, home, true},
		{access{"f", 0o440, 100, 100}, home, false},
		{access{"f", 0o660, 0, 7}, home, true},
		{access{"f", 0o640, 0, 7}, home, false},
		{access{"f", 0o646, 0, 0}, home, true},
		{access{"f", 0o640, 100, 100}, access{"d", 0o755, 0, 0}, false},
		{access{"f", 0o640, 100, 100}, access{"d", 0o775, 0, 7}, true},
	} {
		require.Equal(t, tc.fine, judgeWriter(tc.file, tc.dir, redis) == nil, "%v", tc)
	}
	require.Empty(t, judgeWriter(access{"f", 0, 5, 5}, access{"d", 0, 5, 5}, identity{"root", 0, nil}))
	require.Empty(t, judgeReaders(access{mode: 0o640}))
	require.Len(t, judgeReaders(access{mode: 0o644}), 1)
	require.Equal(t, conf.IsWarning, judgeReaders(access{mode: 0o644})[0].Severity)
}

// Rule: O-75.
func TestPasswordsOfAnyKindCount(t *testing.T) {
	pass := conf.NewSecret("x")
	options := conf.Options{AuthPass: &pass}
	require.False(t, hasSecret(&conf.Config{State: conf.State{Masters: []*conf.Master{{}}, Clusters: []*conf.Cluster{{}}}}))
	for _, s := range []conf.State{
		{RequirePass: pass}, {SentinelPass: pass}, {HelloSecrets: []conf.Secret{pass}},
		{Masters: []*conf.Master{{Options: options}}}, {Clusters: []*conf.Cluster{{Options: options}}},
	} {
		require.True(t, hasSecret(&conf.Config{State: s}))
	}
}

// Rule: O-75, O-76.
func TestCheckConfigReadsWhatStartupReads(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "users.acl"), []byte("\ufeff# admins\r\nuser a on >hunter2 +sentinel|explain\r\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pass"), []byte("hunter2\n"), 0o600))
	const proxy = "sentinel monitor m 10.0.0.1 6379 2\n#gosentinel proxy a sentinel-pass hunter2\n#gosentinel proxy a listen :1\n#gosentinel proxy a master m\n"
	for _, tc := range []struct {
		text string
		args []string
		want string // "" = valid
	}{
		{"aclfile users.acl", nil, ""},
		{"aclfile users.acl", []string{"--for", "redis-7.0"}, "users.acl:2:20: error: Redis 7.0 does not support the ACL rule '+sentinel|explain'"},
		{"aclfile users.acl", []string{"--for", "redis-7.0"}, "does not support comments"},
		{"aclfile users.acl", []string{"--for", "redis-8"}, "does not support a byte order mark"},
		{"aclfile absent.acl", nil, "absent.acl"},
		{"port 0", nil, "would not listen anywhere"},
		{"port 0", []string{"--", "--port", "1"}, ""},
		{"tls-port 1", nil, "No tls-cert-file"},
		{"tls-port 1\ntls-cert-file c.pem\ntls-key-file k.pem\ntls-auth-clients no", nil, "c.pem"},
		{proxy + "#gosentinel proxy a sentinel-pass-file pass", nil, ""},
		{proxy + "#gosentinel proxy a tls-master yes", nil, "tls-master needs tls-ca-cert-file"},
	} {
		out, err := checkConfig("dir "+dir+"\nprotected-mode yes\n"+tc.text, append([]string{"-"}, tc.args...)...)
		require.Equal(t, tc.want != "", err != nil, "%s: %s", tc.text, out)
		require.Contains(t, out, tc.want)
		require.NotContains(t, out, "hunter2")
	}
}

// Rule: O-75, C-83.
func TestCheckConfigFindsOpenDefaultUser(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pass"), []byte("hunter2\n"), 0o600))
	for _, tc := range []struct{ acl, lines, want string }{
		{"", "", "has no 'user default' line, so clients need no password;"},
		{"user a on >b +@all", "requirepass hunter2", "so 'requirepass' applies"},
		{"user default on >b +@all", "requirepass hunter2", "'requirepass' has no effect"},
		{"user default on >hunter2 +@all", "requirepass hunter2", ""},
		{"user default on nopass +@all", "requirepass hunter2", "so 'requirepass' applies"},
		{"user default on nopass +@all", "", "[open-door]"},
		{"user default on nopass +@all", "bind 127.0.0.1", ""},
		{"user default off", "", ""},
		{"", "#gosentinel requirepass-file pass", ""},
		{"user default off\nuser admin on", "#gosentinel user-pass-file admin pass", ""},
		{"user default off\nuser admin on", "#gosentinel user-pass-file admn pass", "'user-pass-file admn' has no effect"},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "users.acl"), []byte(tc.acl), 0o600))
		out, err := checkConfig("dir "+dir+"\naclfile users.acl\n"+tc.lines, "-", "--strict")
		require.Equal(t, tc.want != "", err != nil, "%v: %s", tc, out)
		require.Contains(t, out, tc.want)
	}
}

// Rule: O-75.
func TestCheckConfigChecksProxyFiles(t *testing.T) {
	const valid = "listen :6380\nmaster m\nsentinel s1,s2\n"
	out, err := checkConfig(valid, "-")
	require.NoError(t, err)
	require.Empty(t, out)
	_, err = checkConfig("master m\nsentinel s1", "-", "--", "--listen", "fd:3")
	require.NoError(t, err)
	out, err = checkConfig(valid+"hold soon\nsentinel redis://:hunter2@s3:0\nsentinel-pass hunter2 hunter2\n", "-")
	require.Equal(t, statusNotSo, Status(err))
	require.Contains(t, out, "<stdin>:4:6: error: hold: expected a duration")
	require.Equal(t, 3, strings.Count(out, "error:"))
	require.NotContains(t, out, "hunter2")
	out, _ = checkConfig(valid+"tls-sentinel yes", "-")
	require.Contains(t, out, "tls-sentinel needs tls-ca-cert-file")
	out, _ = checkConfig("hold 1s", "-", "--proxy")
	require.Contains(t, out, "missing required option: listen")
	out, _ = checkConfig("listen 10.0.0.1\nsentinel monitor m 10.0.0.1 6379 2", "-")
	require.Contains(t, out, "did you mean 'bind'?", "this is a sentinel.conf")
}
