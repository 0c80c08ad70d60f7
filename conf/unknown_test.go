package conf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: C-130.
func TestUnknownDirectiveIsKeptWithAWarning(t *testing.T) {
	for _, line := range []string{`future-setting hunter2 "a b"`, "Repl-Rdb-Channel hunter2", "lua-enable-deprecated-api hunter2", "loglevl hunter2"} {
		cfg, err := load(line + "\n")
		require.NoError(t, err, line)
		require.Len(t, cfg.Log, 1)
		require.Contains(t, cfg.Log[0].Text, "unknown directive '"+lower(strings.Fields(line)[0])+"'")
		require.NotContains(t, cfg.Log[0].Text, "hunter2")
		require.True(t, strings.HasPrefix(string(Rewrite([]byte(line+"\n"), cfg.Values, nil, cfg.State)), line+"\n"))
		r := check(line)
		require.False(t, r.Failed())
		require.Equal(t, codeUnknownDirective, r.Problems[0].Code)
	}
	require.Contains(t, check("loglevl debug").Problems[0].Message, "did you mean 'loglevel'?")

	cfg, err := load(strings.Repeat("future-setting 1\n", 5000))
	require.NoError(t, err)
	require.Len(t, cfg.Log, maxUnknownWarnings+1)

	_, err = loadFiles(map[string]string{mainFile: "future-setting 1"}, "", mainFile, "--future-setting", "2")
	requireFatal(t, err, 2, `future-setting "2"`, msgBadDirective)

	for _, line := range []string{"future-setting", "not, a configuration", "include a b", "\u200bhz 1"} {
		_, err := load(line)
		requireFatal(t, err, 1, line, msgBadDirective)
	}
}

// Rule: C-131.
func TestNearMissOfASecurityDirectiveIsFatal(t *testing.T) {
	for meant, typos := range map[string]string{
		"requirepass":              "requirepas reqiurepass require-pass require_pass requirepassword require password requirepass: require.pass: \u200brequirepass",
		"aclfile":                  "aclfle acl-file acl_file acl",
		"user":                     "usr users username",
		"bind":                     "bnid binds bind-address listen",
		"protected-mode":           "protectedmode protected_mode protect-mode protected protected.mode",
		"tls-auth-clients":         "tls-auth-client ssl-auth-clients tsl-auth-clients",
		"tls-port":                 "tlsport tls_port tls.port",
		"tls-ca-cert-file":         "tls-ca-crt-file tls-cacert-file",
		"include":                  "inlcude",
		"rename-command":           "rename-commands",
		"sentinel":                 "sentinal",
		"sentinel auth-pass":       "auth-pass",
		"sentinel monitor":         "monitor",
		"#gosentinel":              "gosentinel",
		"#gosentinel hello-secret": "hello-secret",
	} {
		for typo := range strings.FieldsSeq(typos) {
			_, err := load(typo + " x\n")
			requireFatal(t, err, 1, typo+" x", msgBadDirective)
			hint := "did you mean '" + meant + "'?"
			require.Contains(t, err.(*FatalError).Block(), hint, typo)
			require.Equal(t, hint, check(typo + " x").Problems[0].Hint)
		}
	}
	for _, name := range securityDirectives {
		for i := range name {
			for _, typo := range []string{name[:i] + name[i+1:], name[:i] + "q" + name[i:], name[:i] + "." + name[i:]} {
				_, err := load(typo + " x\n")
				require.Error(t, err, typo)
			}
		}
	}
	_, err := load("tls-from-the-future yes\n")
	require.Error(t, err)
	require.NotContains(t, fmt.Sprint(check("requirepas hunter2\nreqiureapss hunter2\nusr a >hunter2").Problems), "hunter2")
}

// Rule: C-135.
func TestCarriageReturnLineEndingsAreReported(t *testing.T) {
	cfg, err := load("# comment\rrequirepass x\r")
	require.NoError(t, err)
	require.Len(t, cfg.Log, 1)
	require.Contains(t, cfg.Log[0].Text, hintCR)
	for _, first := range []string{"future-setting 1", "hz 1"} {
		_, err := load(first + "\rrequirepass x\r")
		require.Error(t, err)
		require.Contains(t, err.(*FatalError).Block(), hintCR)
	}
	cfg, err = load("# comment\r\nrequirepass x\r\n")
	require.NoError(t, err)
	require.Empty(t, cfg.Log)
}

// Rule: C-131.
func TestNearMissOfAnOwnSecuritySettingIsFatal(t *testing.T) {
	for line, hint := range map[string]string{
		"#gosentinel requirepas-file /file":      "did you mean 'requirepass-file'?",
		"#gosentinel requirepass_file /file":     "did you mean 'requirepass-file'?",
		"#gosentinel password-file /file":        "did you mean 'requirepass'?",
		"#gosentinel requirepass hunter2":        "write 'requirepass' without the prefix",
		"#gosentinel auth-pass m hunter2":        "did you mean 'sentinel auth-pass'?",
		"#gosentinel hello-secret=hunter2":       "write '#gosentinel hello-secret <value>', without '='",
		"#gosentinel hello-secret\u00a0hunter2":  "U+00A0",
		"#gosentinel hello-secrt hunter2":        "did you mean 'hello-secret'?",
		"#gosentinel \u200bhello-secret hunter2": "invisible",
		"#gosentinel tls-from-the-future yes":    "did you mean 'tls-",
		"hello-secret-file /file":                "did you mean '#gosentinel hello-secret-file'?",
	} {
		_, err := load(line + "\n")
		var fatal *FatalError
		require.ErrorAs(t, err, &fatal, line)
		require.Contains(t, fatal.Hint, hint, line)
		require.NotContains(t, fatal.Block(), "hunter2", line)
		require.True(t, check(line).Failed(), line)
	}
	for _, name := range ownSecuritySettings {
		for i := range name {
			_, err := load(ownPrefix + " " + name[:i] + name[i+1:] + " x\n")
			require.Error(t, err, "%s without letter %d", name, i)
		}
	}
	for _, name := range []string{"later", "histroy", "max-lga", "failback-before", "expected-proxies"} {
		_, err := load(ownPrefix + " " + name + " x\n")
		require.NoError(t, err, name)
	}
}
