package conf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// reported returns everything that startup and check-config print about a configuration.
func reported(files map[string]string, options ...string) string {
	in := Input{File: mainFile, Args: ParseArgs(append([]string{mainFile}, options...))}
	cfg, err := Load(newMemHost(files), Checks{}, in)
	out := fmt.Sprint(err)
	if fatal, ok := err.(*FatalError); ok {
		out += fatal.Block()
	}
	for _, line := range cfg.Log {
		out += line.Text
	}
	return out + fmt.Sprint(Check(newMemHost(files), Checks{}, in).Problems)
}

// Rule: C-161.
func TestRejectedLinesHideSecrets(t *testing.T) {
	for _, line := range []string{
		"requirepass hunter2 hunter2", `requirepass "hunter2`, `requirepass hunter2"hunter2 x`, `"requirepass hunter2`, `requirepass"hunter2`,
		"requirepass=hunter2", "requirepass:hunter2", "requirepass: hunter2", "requirepasshunter2", "requirepass\u00a0hunter2",
		"requirepas hunter2", "reqiureapss hunter2", "masterauht hunter2", "masterauth=hunter2", "password hunter2", "auth-pass m hunter2",
		"sentinel auth-pass hunter2", "sentinel auth-pass other hunter2", "sentinel auth-pass hunter2 hunter2 hunter2",
		"sentinel auth-pas m hunter2", "sentinel auht-psas m hunter2", "sentinel auth_pass m hunter2", "sentinal auth-pass m hunter2",
		"sentinel sentinel-pas hunter2", "sentinel sentinel-pass=hunter2", "sentinel requirepass hunter2", `sentinel "auth-pass m hunter2`,
		"sentinel auth-user m bob hunter2", "sentinel sentinel-user bob hunter2", "sentinel monitor n redis://:hunter2@db 6379",
		"#gosentinel hello-secret hunter2 hunter2", "#gosentinel hello-secret hunter2", `#gosentinel hello-secret "hunter2`,
		"#gosentinel hello-secrt hunter2", "#gosentinel hello-secret:hunter2", `#gosentinel hello-secret"hunter2"`, "gosentinel hello-secret hunter2",
		"#gosentinel cluster-set c auth-pass hunter2 hunter2", "#gosentinel cluster-set c auth-pas hunter2", `#gosentinel proxy a master-pas "hunter2`,
		"user bob on >hunter2 bad", `user bob on ">hunter2" bad`, "user bob on hunter2", "user bob on >x hunter2", "user bob on>hunter2", "usr bob >hunter2",
		"user bob #hunter2", `user bob "on >hunter2`, "user bob on (>hunter2",
		"port 1 requirepass hunter2", "port 1requirepass hunter2", "port 1\rrequirepass hunter2\rhz 1", "# note\rrequirepass hunter2",
		"r\x00e\x00q\x00u\x00i\x00r\x00e\x00p\x00a\x00s\x00s\x00 \x00hunter2",
	} {
		const head = "protected-mode yes\nsentinel monitor m 10.0.0.1 6379 2\n"
		require.NotEmpty(t, check(head+line).Problems, "%q", line)
		assert.NotContains(t, reported(map[string]string{mainFile: head + line}), "hunter2", "%q", line)
		assert.NotContains(t, reported(map[string]string{mainFile: head + "include /other", "/other": line}), "hunter2", "included %q", line)
		assert.NotContains(t, reported(map[string]string{mainFile: head + "sentinel state-config-file /state", "/state": line}), "hunter2", "saved %q", line)
	}
}

// Rule: C-161.
func TestRejectedOptionsHideSecrets(t *testing.T) {
	for _, options := range [][]string{
		{"--requirepass", "hunter2", "hunter2"}, {"--requirepass=hunter2"}, {"--requirepas", "hunter2"}, {"-requirepass", "hunter2"},
		{"--pass", "hunter2"}, {"--port", "--requirepass", "hunter2"}, {"--sentinel", "auth-pass m hunter2"}, {"--sentinel", "auth-pass", "m", "hunter2"},
		{"--gosentinel-hello-secret=hunter2"}, {"--gosentinel-hello-secret", "hunter2"}, {"--user", "bob", ">hunter2", "bad"},
	} {
		out := reported(map[string]string{mainFile: ""}, options...)
		assert.Contains(t, out, "FATAL CONFIG FILE ERROR", options)
		assert.NotContains(t, out, "hunter2", options)
	}
}

// Rule: C-161.
func TestRedactKeepsWhatIsNotSecret(t *testing.T) {
	for line, want := range map[string]string{
		"requirepass a long one":            "requirepass *** *** ***",
		"requirepass=x":                     "requirepass=***",
		"requirepasss x":                    "requirepasss ***",
		`"-requirepass" "x"`:                `"-requirepass" ***`,
		"sentinel auth-pass m x":            "sentinel auth-pass m ***",
		"user bob on >x ~* &* +@all nopass": "user bob on *** ~* &* +@all nopass",
	} {
		assert.Equal(t, want, Redact(line))
	}
	for line := range strings.SplitSeq(`sentinel monitor passport 10.0.0.1 6379 0
sentinel monitor <master> <ip> 6379 2
sentinel auth-user m bob
tls-auth-clients maybe
tls-key-file /run/secrets/requirepass x
#gosentinel hello-auth maybe
#gosentinel auth-pass-file m /run/secrets/auth-pass x
#gosentinel proxy a cluster-user bob
#gosentinel proxy a master compass
bogus 1`, "\n") {
		assert.Equal(t, line, Redact(line))
	}
	_, err := load("requirepass a number")
	require.EqualError(t, err, "line 1: 'requirepass *** ***': wrong number of arguments")
}
