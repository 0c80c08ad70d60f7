package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Rule: M-120.
func TestSplitShellLine(t *testing.T) {
	flags := (&world{}).shell().Flags()
	for _, tc := range []struct {
		args, own, first, rest string
		isName                 bool
	}{
		{args: ""},
		{args: "GET k", own: "GET", first: "GET", rest: "k"},
		{args: "m GET --server", own: "m", first: "m", rest: "GET --server"},
		{args: "m --scan --server x", own: "m", first: "m", rest: "--scan --server x"},
		{args: "-n 1 GET k", rest: "-n 1 GET k"},
		{args: "--tls -p 1 m --server=a PING", own: "--tls -p 1 m --server=a", first: "m", rest: "PING", isName: true},
		{args: "--server a PING", own: "--server a PING", first: "PING"},
		{args: "m -- --help", own: "m", first: "m", rest: "--help", isName: true},
		{args: "-- m", rest: "m"},
		{args: "--server", own: "--server"},
	} {
		line := splitShellLine(flags, strings.Fields(tc.args))
		assert.Equal(t, []string{tc.own, tc.first, tc.rest}, []string{strings.Join(line.own, " "), line.first, strings.Join(line.rest, " ")}, tc.args)
		assert.Equal(t, tc.isName, line.isName, tc.args)
	}
}

// Rule: M-120.
func TestShellFollowsTLSReplication(t *testing.T) {
	o := &shellOptions{}
	o.cmd, o.reach.config = &cobra.Command{}, filepath.Join(t.TempDir(), "sentinel.conf")
	require.NoError(t, os.WriteFile(o.reach.config, []byte("port 26379\ntls-replication yes\ntls-ca-cert-file /ca.crt\n"), 0o600))
	require.Equal(t, []string{"--tls", "--cacert", "/ca.crt"}, o.clientReach().tlsArguments())

	o.toSentinel = "localhost"
	require.Empty(t, o.clientReach().tlsArguments())
}
