package restarts

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/resp"
	"gosentinel/internal/testkit/testbed"
)

// generatedHost runs the files that init wrote for one host.
type generatedHost struct {
	t                       *testing.T
	dir                     string
	tls                     *tls.Config // nil with --no-tls
	server, sentinel, proxy generatedService
}

type generatedService struct {
	name, address string
	users         []string // those with a password file
}

// startGenerated runs init and starts a host on each loopback IP. It changes only paths and addresses.
func startGenerated(t *testing.T, bed *testbed.Bed, ips []string, useTLS bool) (hosts []*generatedHost) {
	root := filepath.Join(bed.Dir, "generated")
	server, sentinel, proxy := strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port())
	// The probe ports are replaced below. These are outside the range of bed.Port, so they equal no other port.
	args := []string{"init", name, "--dir", root, "--probe-port", "60000", fmt.Sprint("--no-tls=", !useTLS),
		"--server-port", server, "--sentinel-port", sentinel, "--proxy-port", proxy}
	// init refuses a group of loopback addresses.
	placeholder := func(k int) string { return fmt.Sprint("192.0.2.", k+1) }
	var addresses []string
	for k, ip := range ips {
		args = append(args, placeholder(k))
		addresses = append(addresses, placeholder(k), ip)
	}
	out, err := exec.Command(bed.Programs.Ours, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for k, ip := range ips {
		h := &generatedHost{
			t: t, dir: filepath.Join(root, placeholder(k)),
			server:   generatedService{"server", ip + ":" + server, []string{"admin", "app", "replica", "sentinel"}},
			sentinel: generatedService{"Sentinel", ip + ":" + sentinel, []string{"admin", "peer", "server", "viewer"}},
			proxy:    generatedService{"proxy", ip + ":" + proxy, []string{"app"}},
		}
		relocate := strings.NewReplacer(append([]string{
			"/etc/gosentinel/" + name, h.dir, "/var/lib/gosentinel/" + name, h.dir, "/var/lib/gosentinel-server/" + name, h.dir,
			":60000", fmt.Sprint(":", bed.Port()), ":60001", fmt.Sprint(":", bed.Port()), ":60002", fmt.Sprint(":", bed.Port()),
			"listen :", "listen " + ip + ":",
		}, addresses...)...)
		for _, file := range []string{"server.conf", "sentinel.conf", "supervisor.conf", "profile"} {
			h.write(file, relocate.Replace(h.read(file)))
		}
		if useTLS {
			h.loadCertificates(ip)
		}
		_, err = bed.Program(fmt.Sprint("sentinel", k), bed.Programs.Ours, h.path("sentinel.conf"))
		require.NoError(t, err)
		_, err = bed.Program(fmt.Sprint("server", k), bed.Programs.Ours, "server", "--profile", h.path("supervisor.conf"), "--",
			bed.Programs.Redis, h.path("server.conf"), "--unixsocket", filepath.Join(bed.Dir, fmt.Sprint(k, ".sock")))
		require.NoError(t, err)
		hosts = append(hosts, h)
	}
	return hosts
}

func (h *generatedHost) path(file string) string { return filepath.Join(h.dir, file) }

func (h *generatedHost) read(file string) string {
	text, err := os.ReadFile(h.path(file))
	require.NoError(h.t, err)
	return string(text)
}

func (h *generatedHost) write(file, text string) {
	require.NoError(h.t, os.WriteFile(h.path("draft"), []byte(text), 0o600))
	require.NoError(h.t, os.Rename(h.path("draft"), h.path(file)))
}

func (h *generatedHost) loadCertificates(ip string) {
	pair, err := tls.LoadX509KeyPair(h.path("tls.crt"), h.path("tls.key"))
	require.NoError(h.t, err)
	h.tls = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: ip}
	require.True(h.t, h.tls.RootCAs.AppendCertsFromPEM([]byte(h.read("ca.crt"))))
}

// do runs a command on a new connection, as a user with its current password or, for "", anonymously.
func (h *generatedHost) do(s generatedService, user string, command ...string) (resp.Value, error) {
	conn, err := net.DialTimeout("tcp", s.address, patience)
	if err != nil {
		return resp.Value{}, err
	}
	if h.tls != nil {
		conn = tls.Client(conn, h.tls)
	}
	c := testbed.NewClient(conn)
	defer c.Close()
	if user != "" {
		err = c.Login(user, strings.Fields(h.read(user + ".pass"))[0])
		if err != nil {
			return resp.Value{}, err
		}
	}
	return c.Do(command...)
}

// await waits until a command succeeds with a reply that contains want.
func (h *generatedHost) await(s generatedService, user, command, want string) (v resp.Value) {
	h.t.Helper()
	fixture.Until(h.t, patience, func() (err error) {
		v, err = h.do(s, user, strings.Fields(command)...)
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
		_, err := h.do(s, "", command...)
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
			require.Equal(h.t, user != "admin", h.refuses(s, "AUTH", user, h.read("admin.pass")), "%s on the %s", user, s.name)
		}
		for _, user := range s.users {
			require.False(h.t, h.refuses(s, "AUTH", user, h.read(user+".pass")), "%s on the %s", user, s.name)
		}
	}
}

// rotatePasswords replaces every user's password with two new ones.
func rotatePasswords(t *testing.T, hosts []*generatedHost) {
	old := map[string]string{}
	for _, user := range strings.Fields("admin app peer replica sentinel server viewer") {
		old[user] = hosts[0].read(user + ".pass")
		for _, h := range hosts {
			h.write(user+".pass", "first-"+user+"\nsecond-"+user+"\n")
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
