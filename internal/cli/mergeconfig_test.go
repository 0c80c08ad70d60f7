package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: R-23.
func TestMergeConfig(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	run := func(args ...string) (out, messages string, err error) {
		var stdout, stderr bytes.Buffer
		c := mergeConfigCommand()
		c.SilenceUsage, c.SilenceErrors = true, true
		c.SetArgs(args)
		c.SetOut(&stdout)
		c.SetErr(&stderr)
		err = c.Execute()
		return stdout.String(), stderr.String(), err
	}
	write("password", "file-secret\n")
	file := write("sentinel.conf", "dir "+dir+"\nsentinel state-config-file state\nsentinel monitor m 127.0.0.1 1 2\n"+
		"#gosentinel requirepass-file password\nsentinel master-reboot-down-after-period m 5\n")

	out, _, err := run(file)
	require.ErrorContains(t, err, "state does not exist")
	require.Empty(t, out)

	write("state", "sentinel monitor m 127.0.0.1 2 2\n")
	out, messages, err := run(file, "--", "--port", "7")
	require.NoError(t, err)
	require.Contains(t, out, "\nsentinel monitor m 127.0.0.1 2 2\n")
	require.Contains(t, out, "\nport 7\n")
	require.Contains(t, messages, "ignores 'requirepass-file'")
	require.NotContains(t, out+messages, "file-secret")

	_, messages, err = run(file, "--for", "redis-6.2")
	require.ErrorContains(t, err, "would reject the output")
	require.Contains(t, messages, "master-reboot-down-after-period")

	for want, args := range map[string][]string{
		"is empty":                 {write("empty.conf", "")},
		"is a directory":           {dir},
		"configuration is invalid": {write("bad.conf", "port x\n")},
		"expected one config file": {file, file},
		"--for must be one of":     {file, "--for", "x"},
	} {
		out, _, err = run(args...)
		require.ErrorContains(t, err, want)
		require.Empty(t, out)
	}
}

// Rule: R-23.
func TestMergeConfigRefusesOutputOntoAnInput(t *testing.T) {
	for _, tc := range []struct {
		name, target string
		flag         int
		want         string
	}{
		{"> config", "sentinel.conf", os.O_TRUNC, "sentinel.conf is empty"},
		{"> state", "state", os.O_TRUNC, "state is empty"},
		{">> config", "sentinel.conf", os.O_APPEND, "redirect it to a new file"},
		{">> state", "state", os.O_APPEND, "redirect it to a new file"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			file, target := filepath.Join(dir, "sentinel.conf"), filepath.Join(dir, tc.target)
			require.NoError(t, os.WriteFile(file, []byte("dir "+dir+"\nsentinel state-config-file state\nsentinel monitor m 127.0.0.1 1 2\n"), 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(dir, "state"), []byte("sentinel monitor m 127.0.0.1 2 2\n"), 0o600))
			out, err := os.OpenFile(target, os.O_WRONLY|tc.flag, 0)
			require.NoError(t, err)
			defer out.Close()
			before, err := os.ReadFile(target)
			require.NoError(t, err)

			require.ErrorContains(t, mergeConfig(file, nil, "", out, io.Discard), tc.want)
			after, err := os.ReadFile(target)
			require.NoError(t, err)
			require.Equal(t, before, after)
		})
	}
}
