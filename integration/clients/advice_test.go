package clients

import (
	"os"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// go-redis takes several addresses for a cluster, so the guide must advise one.
//
// Rule: M-67.
func TestUniversalClientNeedsOneProxy(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../docs/guides/clients.md")
	require.NoError(t, err)
	require.Contains(t, string(guide), "Do not give a library a list of all proxies.")

	hosts := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true}).Hosts
	write := func(addresses ...string) error {
		client := redis.NewUniversalClient(&redis.UniversalOptions{Addrs: addresses, Username: "app", Password: hosts[0].Password("app")})
		defer client.Close()
		return client.Set(t.Context(), "key", "value", 0).Err()
	}
	fixture.Until(t, site.Patience, func() error { return write(hosts[0].ProxyAddr) })
	require.ErrorContains(t, write(hosts[0].ProxyAddr, hosts[1].ProxyAddr, hosts[2].ProxyAddr), "cluster")
}
