package cli

import (
	"bytes"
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
