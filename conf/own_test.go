package conf

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: G-90.
func TestHelloAuth(t *testing.T) {
	const secret = "0123456789abcdef"
	cfg, err := load(lines("#gosentinel hello-secret "+secret, "#gosentinel hello-secret 2"+secret, "#gosentinel hello-auth REQUIRE"))
	require.NoError(t, err)
	require.Equal(t, AuthRequire, cfg.State.HelloAuth)
	require.Equal(t, []Secret{NewSecret(secret), NewSecret("2" + secret)}, cfg.State.HelloSecrets)
	for _, tc := range []struct{ line, message string }{
		{"#gosentinel hello-secret short", msgSecret},
		{`#gosentinel hello-secret "0123456789 abcdef"`, msgSecret},
		{"#gosentinel hello-auth yes", msgEnum + "off, watch, require"},
	} {
		_, err := load(tc.line)
		requireFatal(t, err, 1, tc.line, tc.message)
	}
	_, err = load("#gosentinel hello-auth watch")
	require.ErrorContains(t, err, msgNoKey)
	_, err = load(lines("#gosentinel hello-secret "+secret, "#gosentinel hello-secret "+secret, "#gosentinel hello-secret "+secret))
	require.ErrorContains(t, err, msgSecrets)
}

// The line is the program's own: it stays in the file, once, whatever else is written.
//
// Rule: P-25.
func TestLeasesAreRemembered(t *testing.T) {
	cfg, err := load("port 26379")
	require.NoError(t, err)
	require.False(t, cfg.State.Leases)
	cfg.State.Leases = true
	text := Rewrite([]byte("port 26379"), cfg.Values, nil, cfg.State)
	require.Contains(t, string(text), "\n#gosentinel leases yes\n")
	again, err := load(string(text))
	require.NoError(t, err)
	require.True(t, again.State.Leases)
	require.Equal(t, 1, strings.Count(string(Rewrite(text, again.Values, nil, again.State)), "leases"))
	_, err = load("#gosentinel leases maybe")
	require.Error(t, err)
}

// The loader does not validate proxy lines, and they stay in place whichever program rewrites the
// file.
//
// Rule: P-1.
func TestProxyLines(t *testing.T) {
	file := lines("port 26379", "#gosentinel proxy app listen 127.0.0.1:6379", "# a comment", "#gosentinel Proxy app hold \"1\"", "#gosentinel proxy", "sentinel monitor m 10.0.0.1 1 1")
	cfg, err := loadFiles(map[string]string{mainFile: file}, "", mainFile, "--gosentinel-proxy", "app", "master", "m")
	require.NoError(t, err)
	require.Empty(t, cfg.Log)
	require.Equal(t, []ProxyLine{
		{2, "#gosentinel proxy app listen 127.0.0.1:6379", []string{"app", "listen", "127.0.0.1:6379"}},
		{4, `#gosentinel Proxy app hold "1"`, []string{"app", "hold", "1"}},
		{5, "#gosentinel proxy", []string{}},
		{8, `#gosentinel proxy "app" "master" "m"`, []string{"app", "master", "m"}},
	}, cfg.Proxies)
	written := string(Rewrite([]byte(file), cfg.Values, nil, cfg.State))
	require.True(t, strings.HasPrefix(written, file), written)
	require.Equal(t, 3, strings.Count(strings.ToLower(written), "#gosentinel proxy"), "the option is not written")
}
