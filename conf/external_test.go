package conf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: K-2.29.
func TestExternalSettings(t *testing.T) {
	const port, address = "#gosentinel external-port 26380\n", "#gosentinel external-address Redis-1:6379 db.example.com:7001\n"
	cfg, err := load(address + port)
	require.NoError(t, err)
	require.Equal(t, 26380, cfg.State.ExternalPort)
	require.Equal(t, map[string]string{"redis-1:6379": "db.example.com:7001"}, cfg.State.ExternalAddresses)
	require.Contains(t, string(Rewrite([]byte(address+port), cfg.Values, nil, cfg.State)), address+port)

	for text, want := range map[string]string{
		address:                             "no effect without external-port",
		port + address + address:            "redis-1:6379 is already mapped",
		port + "port 26380\n":               "must differ from port and tls-port",
		port + "tls-port 26380\n":           "must differ from port and tls-port",
		port + "bind \"\"\n":                "bind, which is empty",
		"#gosentinel external-port 26379\n": "must differ from port and tls-port",
		"#gosentinel external-port 65536\n": "from 1 to 65535",

		port + "#gosentinel translate-for-user app\n":                                   "needs external-address lines",
		port + address + "#gosentinel translate-for-user default\n":                     "give them another sentinel-user",
		port + address + "#gosentinel translate-for-user a\nsentinel sentinel-user a\n": "give them another sentinel-user",

		port + "#gosentinel external-address a:1 b\n": "two <host>:<port> addresses, or two hosts",
		port + "#gosentinel external-address a:1\n":   "expected external-address <internal address>",
	} {
		_, err := load(text)
		require.ErrorContains(t, err, want, text)
	}
}
