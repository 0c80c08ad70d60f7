package serverd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-10.
func TestServerAddress(t *testing.T) {
	for _, tc := range []struct{ file, options, want string }{
		{"bind 127.0.0.1 10.0.0.1", "", "10.0.0.1:6379"},
		{"\ufeffBIND -::1\r\nport 7000\r\n", "--port 7001", "[::1]:7001"},
		{"port 0\ntls-port 7000\ntls-replication yes", "--replica-announce-ip a.test", "a.test:7000"},
		{"slave-announce-ip 10.0.0.2\nreplica-announce-port 7002", "", "10.0.0.2:7002"},
		{"bind * 127.0.0.1", "", "set replica-announce-ip"},
		{"bind 10.0.0.1\nport 0\ntls-port 7000", "", "tls-replication yes"},
		{"aclfile users.acl", "", "replace the word aclfile with include"},
		{"", "--requirepass secret", "--requirepass-file"},
		{"", "--sentinel", "not a Sentinel"},
		{"unixsocket s", "", "absolute path"},
	} {
		path := filepath.Join(t.TempDir(), "redis.conf")
		require.NoError(t, os.WriteFile(path, []byte(tc.file), 0o600))
		s, err := newSupervisor(Options{Argv: append([]string{"redis-server", path}, strings.Fields(tc.options)...)})
		if err != nil {
			require.ErrorContains(t, err, tc.want)
			continue
		}
		require.Equal(t, tc.want, s.address.String())
	}
}

// Rule: M-33.
func TestModulesOfTheImageAreLoadedOnce(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"json.so", "search.so", "README"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o700))
	}
	o := Options{Argv: []string{"redis-server", "--loadmodule", dir + "/search.so", "TIMEOUT", "5"}, ModuleDir: dir}
	config, err := o.readConfig()
	require.NoError(t, err)
	require.Equal(t, "loadmodule "+dir+"/json.so", config.text())
	o.ModuleDir += "/absent"
	_, err = o.readConfig()
	require.NoError(t, err)
}

// Rule: M-10.
func TestIncludedFiles(t *testing.T) {
	h := newHost(t)
	h.write("conf.d/.a.swp", "hz 1")
	h.write("cycle", "include cycle")
	h.write("half", strings.Repeat("#", maxConfigBytes/2))
	h.write("utf16", "\xff\xfet\x00i\x00m\x00e\x00o\x00u\x00t\x00 \x001\x00")
	h.write("conf.d/a", "include utf16")
	h.start("include conf.d/*")
	require.Equal(t, "1", h.config.value("timeout"))
	require.Empty(t, h.config.value("hz"))
	for config, want := range map[string]string{
		"include absent": "no such file", "include cycle": "includes itself", "include half\ninclude half": "limit of 2 MiB",
		"#\x00 \x00\n\x00h\x00z\x00": "UTF-16",
	} {
		h.configure(config)
		_, err := ReadSettings(h.options.Argv)
		require.ErrorContains(t, err, want)
	}
}
