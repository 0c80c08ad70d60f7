package rollout

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-51, M-68.
func TestPlanShowsTheReleaseApartFromEdits(t *testing.T) {
	s := newSite(t)
	s.sh("sed -i '/^user local-proxy/d' own/server.conf", "sed -i 's/ +sentinel|slaves//' own/sentinel.conf")
	s.applies("own")
	require.NotContains(t, s.file("a", "server.conf"), "local-proxy")

	// With an earlier edition, the missing line is one that the directory has never had.
	s.sh(`sed -i -E 's/edition [0-9]+/edition 7/; s/ \+cluster\|info$/ -ping/' own/server.conf`, "echo 'hz 20' >>own/server.conf")
	var shown string
	require.NoError(t, s.apply("own", Options{Confirm: func() error {
		shown = strings.Join(s.output, "\n")
		return nil
	}}))
	require.Regexp(t, `This release brings .*:\n  server.conf: add user local-proxy .*\na:\n`, shown)
	require.Regexp(t, `Warning: server.conf:\d+: user exporter lacks \+cluster\|info`, shown)
	require.Contains(t, s.file("a", "server.conf"), "\nuser local-proxy on ")

	s.applies("own")
	require.NotContains(t, strings.Join(s.output, "\n"), "This release brings")
}
