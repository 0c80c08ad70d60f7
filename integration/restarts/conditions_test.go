package restarts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/reply"
)

// awaitFinding waits until the Sentinels of hosts have a finding that contains want or, for "", none with that code.
func awaitFinding(s *site.Site, hosts []*site.Host, code, want string) (text string) {
	for _, h := range hosts {
		s.Await(func() error {
			rows, err := h.Do(h.SentinelAddr, "admin", "SENTINEL", "FINDINGS")
			text = ""
			for _, row := range rows.Elems {
				finding := reply.FieldsOf(row)
				if finding["code"] == code {
					text += finding["text"]
				}
			}
			if !strings.Contains(text, want) || (want == "" && text != "") {
				return fmt.Errorf("%s on %s is %q instead of %q", code, h.IP, text, want)
			}
			return err
		})
	}
	return text
}

// Rule: M-26.
func TestRejectedReloadIsAFinding(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Start(t, fixture.Bed(t), site.Options{})
	h := s.Hosts[0]
	config, password := h.Read("server.conf"), h.Password("app")
	for _, edit := range []struct{ file, text, want string }{
		{"server.conf", config + "maxmemroy 1gb\n", "maxmemroy"},
		{"server.conf", config + password + "\n", "***"},
		{"server.conf", config + "requirepass=" + password + "\n", "***"},
		{"app.pass", "", "app.pass"},
		{"tls.crt", "not a certificate", "TLS certificates"},
	} {
		working := h.Read(edit.file)
		h.Write(edit.file, edit.text)
		text := awaitFinding(s, s.Hosts, "reload-rejected", edit.want)
		require.Contains(t, text, h.ServerAddr)
		require.NotContains(t, strings.ToLower(text), strings.ToLower(password))
		h.Write(edit.file, working)
		awaitFinding(s, s.Hosts, "reload-rejected", "")
	}
}
