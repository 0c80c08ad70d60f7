package outages

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Only the proxy enforces synchronous mode. The directory "clients" has the CA's certificate and the
// passwords of app and viewer, but no client certificate.
//
// Rule: M-20.
func TestApplicationsCannotBypassTheProxy(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Start(t, fixture.BedOf(t, fixture.Programs), site.Options{})
	for _, h := range s.Hosts {
		config := h.TLS().Clone()
		config.Certificates, config.GetClientCertificate = nil, nil
		do := func(address string, config *tls.Config, user string, command ...string) error {
			conn, err := net.DialTimeout("tcp", address, site.Patience)
			require.NoError(t, err)
			if config != nil {
				conn = tls.Client(conn, config)
			}
			c := testbed.NewClient(conn)
			defer c.Close()
			if user != "" {
				err = c.Login(user, h.Password(user))
			}
			if err != nil {
				return err
			}
			_, err = c.Do(command...)
			return err
		}
		require.NoError(t, do(h.ProxyAddr, config, "app", "SET", "k", "v"))

		discover := []string{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", site.Name}
		require.ErrorContains(t, do(h.SentinelAddr, config, "", discover...), "NOAUTH")
		require.ErrorContains(t, do(h.SentinelAddr, config, "app", discover...), "WRONGPASS")

		// The viewer can learn a server's address, so the server must refuse the connection itself.
		require.NoError(t, do(h.ServerAddr, h.TLS(), "app", "PING"))
		require.Error(t, do(h.ServerAddr, config, "app", "PING"))
		require.Error(t, do(h.ServerAddr, nil, "app", "PING"))
	}
}
