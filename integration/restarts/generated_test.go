package restarts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// generatedHost runs the files that init wrote for one host.
type generatedHost struct {
	t *testing.T
	*site.Host
	server, sentinel, proxy generatedService
}

type generatedService struct {
	name, address string
	users         []string // those with a password file
}

// startGenerated runs init and starts a host on each loopback IP.
func startGenerated(t *testing.T, bed *testbed.Bed, ips []string, useTLS bool) (hosts []*generatedHost) {
	s := site.Generate(t, bed, site.Options{IPs: ips, NoTLS: !useTLS})
	s.Launch()
	for _, h := range s.Hosts {
		hosts = append(hosts, &generatedHost{
			t: t, Host: h,
			server:   generatedService{"server", h.ServerAddr, []string{"admin", "app", "replica", "sentinel"}},
			sentinel: generatedService{"Sentinel", h.SentinelAddr, []string{"admin", "peer", "server", "viewer"}},
			proxy:    generatedService{"proxy", h.ProxyAddr, []string{"app"}},
		})
	}
	return hosts
}

// await waits until a command succeeds with a reply that contains want.
func (h *generatedHost) await(s generatedService, user, command, want string) (v resp.Value) {
	h.t.Helper()
	fixture.Until(h.t, patience, func() (err error) {
		v, err = h.Do(s.address, user, strings.Fields(command)...)
		text := fmt.Sprint(v.Str, testbed.Texts(v))
		if err != nil || !strings.Contains(text, want) {
			return errors.Join(err, fmt.Errorf("%s on the %s: expected %q, got %q", command, s.name, want, text))
		}
		return nil
	})
	return v
}

// refuses reports whether an anonymous command fails for lack of a valid login. It waits for a
// reply, because role changes close connections.
func (h *generatedHost) refuses(s generatedService, command ...string) (refused bool) {
	h.t.Helper()
	fixture.Until(h.t, patience, func() error {
		_, err := h.Do(s.address, "", command...)
		code, _, _ := strings.Cut(fmt.Sprint(err), " ")
		refused = code == "NOAUTH" || code == "WRONGPASS"
		if refused || code == "NOPERM" {
			return nil
		}
		return err
	})
	return refused
}

func (h *generatedHost) requirePasswords() {
	for _, s := range []generatedService{h.server, h.sentinel, h.proxy} {
		require.True(h.t, h.refuses(s, "INFO"), "the %s serves an anonymous client", s.name)
		users := testbed.Texts(h.await(s, "admin", "ACL USERS", "default"))
		for _, user := range users {
			for _, wrong := range []string{"", "wrong"} {
				require.True(h.t, h.refuses(s, "AUTH", user, wrong), "the %s accepts %s with the password %q", s.name, user, wrong)
			}
			require.Equal(h.t, user != "admin", h.refuses(s, "AUTH", user, h.Password("admin")), "%s on the %s", user, s.name)
		}
		for _, user := range s.users {
			require.False(h.t, h.refuses(s, "AUTH", user, h.Password(user)), "%s on the %s", user, s.name)
		}
	}
}

// rotatePasswords replaces every user's password with two new ones.
func rotatePasswords(t *testing.T, hosts []*generatedHost) {
	old := map[string]string{}
	for _, user := range strings.Fields("admin app peer replica sentinel server viewer") {
		old[user] = hosts[0].Password(user)
		for _, h := range hosts {
			h.Write(user+".pass", "first-"+user+"\nsecond-"+user+"\n")
		}
	}
	for _, h := range hosts {
		for _, s := range []generatedService{h.server, h.sentinel, h.proxy} {
			for _, user := range s.users {
				h.await(s, user, "AUTH "+user+" second-"+user, "OK")
				require.True(t, h.refuses(s, "AUTH", user, old[user]), "the %s accepts the old password of %s", s.name, user)
			}
		}
	}
}

// requireNewLogins checks that the group's own processes send the rotated passwords.
func (h *generatedHost) requireNewLogins() {
	h.await(h.server, "admin", "CONFIG GET masterauth", "first-replica")
	for user, s := range map[string]generatedService{"sentinel": h.server, "server": h.sentinel, "peer": h.sentinel} {
		h.await(s, "admin", "CLIENT KILL USER "+user, "")
		h.await(s, "admin", "CLIENT LIST", " user="+user+" ")
	}
}

// Rule: M-13, M-20, C-160.
func TestGeneratedGroup(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, hosts []*generatedHost) {
		for _, h := range hosts {
			h.requirePasswords()
			h.await(h.proxy, "app", "SET key before", "OK")
		}
		rotatePasswords(t, hosts)
		hosts[0].requireNewLogins()
		hosts[0].await(hosts[0].proxy, "app", "SET key after", "OK")
	}
	t.Run("one host with TLS", func(t *testing.T) {
		check(t, startGenerated(t, fixture.Bed(t), []string{"127.0.0.1"}, true))
	})
	t.Run("three hosts without TLS", func(t *testing.T) {
		bed := fixture.Bed(t)
		fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
		hosts := startGenerated(t, bed, []string{bed.IP(1), bed.IP(2), bed.IP(3)}, false)
		for _, h := range hosts {
			h.await(h.sentinel, "admin", "SENTINEL SYNC "+name, "state active")
		}
		check(t, hosts)
	})
}

// Rule: C-160, G-90.
func TestReplacedHelloSecretIsNeitherSentNorAccepted(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	r, err := bed.Redis("server", testbed.RedisOptions{})
	require.NoError(t, err)
	var sentinels []*testbed.Sentinel
	for _, id := range []string{"a", "b"} {
		path := filepath.Join(bed.Dir, id+".pass")
		require.NoError(t, os.WriteFile(path, []byte("the-previous-hello-secret"), 0o600))
		s, err := bed.Sentinel(id, testbed.SentinelOptions{Lines: []string{
			fmt.Sprintf("sentinel monitor %s 127.0.0.1 %d 2", name, r.Port),
			"#gosentinel hello-auth require",
			"#gosentinel hello-secret-file " + path,
		}})
		require.NoError(t, err)
		sentinels = append(sentinels, s)
	}
	const rejection = "signature is invalid"
	for _, s := range sentinels {
		fixture.Until(t, patience, func() error { return s.Sees(name, 0, 1) })
		require.NotContains(t, s.Tail(1<<20), rejection)
	}
	require.NoError(t, os.WriteFile(filepath.Join(bed.Dir, "a.pass"), []byte("the-next-hello-secret"), 0o600))
	for _, s := range sentinels {
		fixture.Logged(t, s.Process, rejection)
	}
}
