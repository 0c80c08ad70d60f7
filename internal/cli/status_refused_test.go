package cli

import (
	"cmp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	fake "gosentinel/internal/testkit/fakesentinel"
	"gosentinel/internal/wire/resp"
)

// failedLogin has the fields of an ACL LOG entry of Redis 6.2, Redis 8.8 and Valkey 9.1.
func failedLogin(user, age, from string) resp.Value {
	entry := pairs("reason=auth context=toplevel object=AUTH username=" + user + " age-seconds=" + age)
	return resp.List(append(entry.Elems, resp.Str("client-info"), resp.Str("id=5 addr="+from+":37683 laddr=10.1.0.1:7001 fd=12 name= age=0"))...)
}

// Rule: O-150.
func TestStatusNamesTheRefusedProxyOfACluster(t *testing.T) {
	const step = "Copy the current clients/proxy-shop.conf to each such application host"
	outdated := resp.List(failedLogin("app", "0.05", "10.5.0.9"), failedLogin("local-proxy", "4.9", "10.5.0.1"))
	for name, tc := range map[string]struct {
		master, replica         resp.Value
		user, deployment, hosts string
		isUnread                bool
	}{
		"outdated":           {master: outdated, replica: outdated, hosts: "host 10.5.0.1,"},
		"restarted replica":  {master: resp.List(), replica: outdated, hosts: "host 10.5.0.1,"},
		"two hosts":          {master: outdated, replica: resp.List(failedLogin("local-proxy", "0", "[fd00::2]")), hosts: "hosts 10.5.0.1, fd00::2,"},
		"fixed":              {master: resp.List(failedLogin("local-proxy", "15.1", "10.5.0.1"))},
		"apply --retire":     {master: resp.List(failedLogin("local-proxy", "0.1", "10.1.0.1"))},
		"wrong app password": {master: resp.List(failedLogin("app", "0.1", "10.5.0.1"))},
		"denied":             {master: resp.Err("NOPERM denied")},
		"viewer":             {master: outdated, user: "viewer", isUnread: true},
		"not from init":      {master: outdated, deployment: "self-managed", isUnread: true},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := resp.List(pairs("address=10.1.0.1:7001 state=up"), pairs("address=10.1.0.2:7001 state=up"))
			g := &scriptedGroup{fake.Start(t, 1, fake.Replies{
				"auth admin secret": resp.OK, "auth viewer secret": resp.OK,
				"sentinel masters":              resp.List(pairs("name=shop/s1 ip=10.1.0.1 port=7001 flags=master num-other-sentinels=0")),
				"sentinel explain shop/s1 json": resp.Str(`{"master":"shop/s1","ready":true,"group":"shop","deployment":"` + cmp.Or(tc.deployment, "init") + `"}`),
				"sentinel cluster shop":         resp.List(resp.Str("nodes"), nodes),
			})}
			var isRead atomic.Bool
			for address, log := range map[string]resp.Value{"10.1.0.1:7001": tc.master, "10.1.0.2:7001": tc.replica} {
				require.NoError(t, g.Serve(address, func(args []string) []resp.Value {
					isRead.Store(true)
					switch strings.ToUpper(args[0]) {
					case "ACL":
						return []resp.Value{log}
					case "AUTH":
						return []resp.Value{resp.OK}
					}
					return []resp.Value{resp.Err("ERR unknown command")}
				}))
			}
			command := "status --pass secret --user " + cmp.Or(tc.user, "admin")
			if tc.hosts == "" {
				out, _ := g.run(t, 0, command)
				require.NotContains(t, out, "proxy-refused")
				require.Equal(t, !tc.isUnread, isRead.Load())
				return
			}
			out, _ := g.run(t, 1, command)
			require.Contains(t, out, "! shop: the nodes reject the password of the proxy on "+tc.hosts)
			require.Contains(t, out, step)
			require.NotContains(t, out, "writes have stopped")
			g.run(t, 0, command+" --only")
		})
	}
}
