package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func parsedReach(t *testing.T, args string) (*reach, *cobra.Command) {
	r, c := &reach{}, &cobra.Command{}
	r.register(c)
	acceptCommonForms(c)
	require.NoError(t, c.ParseFlags(strings.Fields(args)))
	return r, c
}

// Rule: M-22.
func TestProfile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "profile")
	t.Setenv(profileVariable, path)
	t.Setenv(passwordVariable, "")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "pass"), []byte("secret\n"), 0o600))
	const profile = "\ufeffversion 1\r\nSentinel a b:1 # two\r\nsentinel c\r\nuser admin\r\npass-file pass\r\nprobe a:1\r\n"
	for _, tc := range []struct{ text, args, want string }{
		{profile, "", "admin:secret@a:26379 b:1 c:26379"},
		{profile, "-h d", "admin:secret@d:26379"},
		{profile, "-h d --user viewer", "viewer:@d:26379"},
		{profile, "-u redis://u:p@d", "u:p@d:26379"},
		{profile, "--profile none", ":@127.0.0.1:26379"},
		{"# old Mac\rsentinel a\r", "", ":@a:26379"},
		{"version 2", "", "profile:1: this gosentinel reads only version 1"},
		{"\nforce yes", "", "profile:2: unknown option"},
		{"tls perhaps", "", "profile:1: invalid argument"},
	} {
		require.NoError(t, os.WriteFile(path, []byte(tc.text), 0o600))
		r, c := parsedReach(t, tc.args)
		o, err := r.options(c)
		if err != nil {
			require.ErrorContains(t, err, tc.want)
			continue
		}
		require.Equal(t, tc.want, o.User+":"+o.Password+"@"+strings.Join(r.addresses(), " "))
	}
}

// Rule: M-22.
func TestHostProfileIsOnlyForItsGroup(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(profileVariable, "")
	t.Setenv("HOME", dir)
	t.Setenv("XDG_CONFIG_HOME", dir)
	install := func(group string) {
		require.NoError(t, os.Mkdir(filepath.Join(dir, group), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, group, "profile"), []byte("sentinel "+group+"1 "+group+"2:26379\n"), 0o600))
	}
	install("a")
	profile, config := filepath.Join(dir, "a", "profile"), "--config "+filepath.Join(dir, "a", "sentinel.conf")
	for args, want := range map[string]string{
		"":                         profile,
		"--sentinel a2":            profile,
		"--sentinel a2,other":      "",
		"--sentinel a2:26380":      "",
		"--sentinel a2 -p 26380":   "",
		"--sentinel redis://a2":    "",
		"-p 26380":                 "",
		config:                     profile,
		config + " -p 26380":       "",
		"--config a/sentinel.conf": "",
	} {
		_, c := parsedReach(t, args)
		path, err := findProfile(c, dir)
		require.NoError(t, err)
		require.Equal(t, want, path)
	}
	install("b")
	_, c := parsedReach(t, "")
	_, err := findProfile(c, dir)
	require.ErrorContains(t, err, "this host has the groups a, b,")
	for _, args := range []string{"b", "--profile b", "--sentinel b1:26379"} {
		_, c = parsedReach(t, args)
		path, err := findProfile(c, dir)
		require.NoError(t, err)
		require.Equal(t, filepath.Join(dir, "b", "profile"), path)
	}
}
