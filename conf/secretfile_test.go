package conf

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-160.
func TestParseSecrets(t *testing.T) {
	for text, want := range map[string][]Secret{
		"a": {{"a"}}, "a\n": {{"a"}}, "\uFEFFa\r\n": {{"a"}}, "\n \n# a \"b\" \n\nc\n": {{"# a \"b\" "}, {"c"}},
	} {
		got, err := ParseSecrets(AuthPassFile, []byte(text))
		require.NoError(t, err)
		require.Equal(t, want, got, "%q", text)
	}
	for text, want := range map[string]string{
		"": "no password", " \r\n": "no password", "a\x00": "NUL", strings.Repeat("a\n", 9): "more than 8 lines",
	} {
		_, err := ParseSecrets(AuthPassFile, []byte(text))
		require.ErrorContains(t, err, want)
	}
	_, err := ParseSecrets(HelloSecretFile, []byte("short"))
	require.EqualError(t, err, msgSecret)
}

// Rule: C-160.
func TestSecretFilesOverrideAndAreNotRewritten(t *testing.T) {
	main := lines("#gosentinel requirepass-file pass", "dir /etc/redis", "sentinel monitor m 10.0.0.1 1 1", "sentinel auth-pass m inline", "sentinel auth-user m u",
		"#gosentinel auth-pass-file m pass", "#gosentinel cluster c 10.0.0.2 1 1", "#gosentinel cluster-set c auth-pass-file /etc/redis/pass",
		"#gosentinel auth-pass-file typo pass", "#gosentinel hello-auth require", "#gosentinel hello-secret-file pass")
	const secret = "a-password-from-a-file"
	cfg, err := loadFiles(map[string]string{mainFile: main, "/etc/redis/pass": secret + "\n", "/etc/redis/tls": "phrase"}, "", mainFile,
		"--gosentinel-tls-key-file-pass-file", "tls")
	require.NoError(t, err)
	s := &cfg.State
	require.Equal(t, Login{"", Secret{secret}}, s.PeerLogin())
	require.Equal(t, Login{"u", Secret{secret}}, s.ServerLogin("m", &s.Masters[0].Options))
	require.Equal(t, Login{"", Secret{secret}}, s.ServerLogin("c", &s.Clusters[0].Options))
	require.Equal(t, "phrase", cfg.Settings.TLS.WithPassphrases(s.SecretFiles).KeyFilePass.Reveal())
	var log string
	for _, line := range cfg.Log {
		log += line.Text + "\n"
	}
	require.Contains(t, log, "'auth-pass-file m' overrides 'auth-pass'")
	require.Contains(t, log, "'auth-pass-file typo' has no effect")

	rewritten := string(Rewrite([]byte(main), cfg.Values, nil, *s))
	require.NotContains(t, rewritten, secret)
	require.Equal(t, strings.Count(main, "-file "), strings.Count(rewritten, "-file "))
}

// Rule: C-160.
func TestUnusableSecretFileFailsAtStartup(t *testing.T) {
	for line, want := range map[string]string{
		"requirepass-file /missing": "Cannot load requirepass-file from /missing: ",
		"user-pass-file app /empty": "Cannot load user-pass-file app from /empty: the file contains no password",
		"auth-pass-file /empty":     msgArgCount,
		`sentinel-pass-file ""`:     "needs the path of a file",
	} {
		_, err := loadFiles(map[string]string{mainFile: "#gosentinel " + line, "/empty": "\n"}, "", mainFile)
		require.ErrorContains(t, err, want)
	}
}

// A user that only a password file has changed is not a run-time change. Otherwise it would
// stay locked after that line is removed.
//
// Rule: C-160, R-23.
func TestPasswordFileIsNoRuntimeChange(t *testing.T) {
	main := lines("sentinel state-config-file state", "#gosentinel requirepass-file /pass", "user app on nopass", "#gosentinel user-pass-file app /pass")
	cfg, err := loadFiles(map[string]string{mainFile: main, "/pass": "secret"}, "", mainFile)
	require.NoError(t, err)
	running := []string{"user app on resetchannels -@all", "user default on ~* &* +@all"}
	require.NotContains(t, string(Rewrite(nil, cfg.Values, running, cfg.State)), "user")
}

// Rule: C-162.
func TestSuspiciousPasswordIsKeptWithAWarning(t *testing.T) {
	for password, want := range map[string]string{
		"hunter2 ": "ends with a space", " hunter2": "begins with a space", "hunter2\t": "contains a tab", "hunter2\rx": "contains a carriage return",
		"hunter2\u00a0": "contains an invisible character", "\u200bhunter2": "contains an invisible character",
		`"hunter2"`: "is enclosed in quotes", "# hunter2": "looks like a comment",
		"hunter2": "", "hunter2 and more": "", "#hunter2'": "", "hunter2\u00e4": "",
	} {
		files := map[string]string{mainFile: "#gosentinel requirepass-file /pass", "/pass": password + "\r\n"}
		cfg, err := loadFiles(files, "", mainFile)
		require.NoError(t, err)
		require.Equal(t, password, cfg.State.DefaultPassword())
		if want == "" {
			require.Empty(t, cfg.Log, password)
			continue
		}
		require.Len(t, cfg.Log, 1, password)
		require.Contains(t, cfg.Log[0].Text, "requirepass-file: the password in /pass "+want)
		require.Contains(t, reported(files), codeSuspicious)
		require.NotContains(t, reported(files), "hunter2")
	}
	rotating := SecretFile{Setting: UserPassFile, Name: "app", Path: "/pass", Values: []Secret{{"new"}, {"old "}}}
	require.Contains(t, rotating.Warning(), "user-pass-file app: password 2 in /pass ends with a space")
}
