package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// A sentinel.conf tells what the command line does not.
//
// Rule: O-61.
func TestReach(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, lines ...string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
		return path
	}
	plain := write("plain.conf", "port 5000", "bind 10.0.0.11 127.0.0.1", "requirepass geheim")
	anywhere := write("anywhere.conf", "bind * -::*")
	socket := write("socket.conf", "port 0", "unixsocket /run/s.sock")
	for _, tc := range []struct {
		args      []string
		addresses []string
		password  string
	}{
		{nil, []string{"127.0.0.1:26379"}, "of the environment"},
		{[]string{"-h", "::1", "-p", "5000", "-a", "x"}, []string{"[::1]:5000"}, "x"},
		{[]string{"--sentinel", "one", "--sentinel", "[::2]:1", "-p", "7"}, []string{"one:7", "[::2]:1"}, "of the environment"},
		{[]string{"-s", "/run/x"}, []string{"/run/x"}, "of the environment"},
		{[]string{"--config", plain}, []string{"10.0.0.11:5000"}, "geheim"},
		{[]string{"--config", plain, "-h", "b", "-p", "6"}, []string{"b:6"}, "geheim"},
		{[]string{"--config", anywhere}, []string{"127.0.0.1:26379"}, "of the environment"},
		{[]string{"--config", socket}, []string{"/run/s.sock"}, "of the environment"},
	} {
		t.Setenv("REDISCLI_AUTH", "of the environment")
		var r reach
		c := &cobra.Command{}
		c.SetErr(&strings.Builder{})
		r.register(c)
		require.NoError(t, c.ParseFlags(tc.args))
		o, err := r.options(c)
		require.NoError(t, err)
		require.Equal(t, tc.addresses, r.addresses(), tc.args)
		require.Equal(t, tc.password, o.Password, tc.args)
	}
}

// Rule: O-61, C-162.
func TestConfigSuppliesThePasswordOfTheUser(t *testing.T) {
	dir := t.TempDir()
	config := filepath.Join(dir, "sentinel.conf")
	for name, text := range map[string]string{
		"admin": "new\nold\n", "spaced": "padded \n",
		"sentinel.conf": "dir " + dir + "\nrequirepass shared\nsentinel sentinel-user peer\nsentinel sentinel-pass of-peer\n" +
			"#gosentinel user-pass-file admin admin\n#gosentinel user-pass-file app spaced\n#gosentinel user-pass-file lost missing\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, tc := range []struct{ args, variable, password, warning string }{
		{"--user admin", "", "new", ""},
		{"--user admin", "exported", "new", ""},
		{"-u redis://admin:@h", "", "new", ""},
		{"--user admin -a typed", "", "typed", "visible to other users"},
		{"--user peer", "", "of-peer", ""},
		{"--user default", "exported", "shared", ""},
		{"--user other", "exported", "exported", ""},
		{"--user other", "", "shared", ""},
		{"--user lost", "", "shared", "cannot read the password of user lost"},
		{"--user lost", "exported", "exported", ""},
		{"--user app", "", "padded ", "ends with a space"},
		{"--user admin --pass-file " + filepath.Join(dir, "spaced"), "", "padded ", "ends with a space"},
	} {
		t.Setenv("REDISCLI_AUTH", tc.variable)
		var r reach
		var stderr strings.Builder
		c := &cobra.Command{}
		c.SetErr(&stderr)
		r.register(c)
		require.NoError(t, c.ParseFlags(append(strings.Fields(tc.args), "--config", config)))
		o, err := r.options(c)
		require.NoError(t, err)
		require.Equal(t, tc.password, o.Password, tc)
		require.Contains(t, stderr.String(), tc.warning, tc)
		require.Equal(t, tc.warning == "", stderr.Len() == 0, tc)
	}
}
