package site

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

// Host is one server with its Sentinel and proxy.
type Host struct {
	IP                                  string
	Dir, Data                           string // of its configuration and of its server's files
	ServerAddr, SentinelAddr, ProxyAddr string
	Server, Sentinel                    *testbed.Process

	SupervisorHTTPPort, ProxyHTTPPort, SentinelHTTPPort int

	site    *Site
	wrapper []string    // runs a program in the host's network namespace, if it has one
	off     bool        // it has no power
	tls     *tls.Config // nil without TLS
}

// Path returns the path of a configuration file.
func (h *Host) Path(file string) string { return filepath.Join(h.Dir, file) }

// Read returns a configuration file.
func (h *Host) Read(file string) string {
	text, err := os.ReadFile(h.Path(file))
	require.NoError(h.site.t, err)
	return string(text)
}

// Write replaces a configuration file atomically.
func (h *Host) Write(file, text string) {
	require.NoError(h.site.t, os.WriteFile(h.Path("draft"), []byte(text), 0o600))
	require.NoError(h.site.t, os.Rename(h.Path("draft"), h.Path(file)))
}

// Append adds lines to a configuration file.
func (h *Host) Append(file string, lines ...string) {
	h.Write(file, h.Read(file)+strings.Join(lines, "\n")+"\n")
}

// Password returns a user's current password.
func (h *Host) Password(user string) string { return strings.Fields(h.Read(user + ".pass"))[0] }

// ReissueCertificate adds the host's real IP to its certificate.
func (h *Host) ReissueCertificate(root string) {
	t := h.site.t
	ca, err := tls.LoadX509KeyPair(h.Path("ca.crt"), filepath.Join(root, "private", "ca.key"))
	require.NoError(t, err)
	own, err := tls.LoadX509KeyPair(h.Path("tls.crt"), h.Path("tls.key"))
	require.NoError(t, err)
	if own.Leaf.VerifyHostname(h.IP) != nil {
		own.Leaf.IPAddresses = append(own.Leaf.IPAddresses, net.ParseIP(h.IP))
		der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
		require.NoError(t, err)
		h.Write("tls.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	}
	h.tls = &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool(), ServerName: h.IP}
	h.tls.RootCAs.AddCert(ca.Leaf)
}

// TLS returns the configuration of a client with the host's certificate, or nil.
func (h *Host) TLS() *tls.Config { return h.tls }

// Dial connects to one of the host's addresses as a user or, for "", anonymously.
func (h *Host) Dial(address, user string, timeout time.Duration) (*testbed.Client, error) {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	if h.tls != nil {
		conn = tls.Client(conn, h.tls)
	}
	c := testbed.NewClient(conn)
	c.Timeout = timeout
	if user != "" {
		err = c.Login(user, h.Password(user))
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Connect connects to the host's proxy as an application does.
func (h *Host) Connect() (*testbed.Client, error) { return h.Dial(h.ProxyAddr, "app", Patience) }

// Do runs a command on a new connection.
func (h *Host) Do(address, user string, command ...string) (resp.Value, error) {
	c, err := h.Dial(address, user, Patience)
	if err != nil {
		return resp.Value{}, err
	}
	defer c.Close()
	return c.Do(command...)
}

// Admin runs a command on the server. It repeats it after an error, because role changes close connections.
func (h *Host) Admin(command ...string) (v resp.Value) {
	h.site.t.Helper()
	h.site.Await(func() (err error) {
		v, err = h.Do(h.ServerAddr, "admin", command...)
		return err
	})
	return v
}

// Info returns the server's INFO, which is empty if it does not reply within a second.
func (h *Host) Info() reply.Fields {
	c, err := h.Dial(h.ServerAddr, "admin", time.Second)
	if err != nil {
		return nil
	}
	defer c.Close()
	v, _ := c.Do("INFO")
	return reply.InfoFields(v.Str)
}

// AdminInfo returns the server's INFO. Unlike Info, it waits for a reply.
func (h *Host) AdminInfo() reply.Fields { return reply.InfoFields(h.Admin("INFO").Str) }

// Number returns a number from the server's INFO.
func (h *Host) Number(field string) int64 { return h.AdminInfo().Number(field) }

// AwaitInfo waits until a field of the server's INFO has a value.
func (h *Host) AwaitInfo(field, want string) {
	h.site.t.Helper()
	h.site.Await(func() error {
		got := h.Info()[field]
		if got != want {
			return fmt.Errorf("%s of %s is %q, not %q", field, h.Server.Name, got, want)
		}
		return nil
	})
}

// FullSyncs counts the full syncs that the server has ever begun as a replica.
func (h *Host) FullSyncs() int {
	const wholeLog = 1 << 30
	log := h.Server.Tail(wholeLog)
	return strings.Count(log, "Full resync from") + strings.Count(log, "Starting to receive RDB and replication stream")
}

// Argv returns the command line that runs a program on the host.
func (h *Host) Argv(argv ...string) []string { return slices.Concat(h.wrapper, argv) }

// Command returns a gosentinel command with the host's profile. Its environment is as awkward as that of
// a real login: no server on the PATH, a missing locale, an unusable TMPDIR and another time zone.
func (h *Host) Command(args ...string) *exec.Cmd {
	argv := append(h.Argv(h.site.Bed.Programs.Ours), args...)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "GOSENTINEL_PROFILE="+h.Path("profile"),
		"PATH="+h.Dir, "LC_ALL=fo_FO.UTF-8", "TMPDIR="+h.Path("missing"), "TZ=Asia/Kathmandu")
	return cmd
}

// AwaitOutput repeats a gosentinel command until its output contains a text, and returns that output.
func (h *Host) AwaitOutput(want string, args ...string) (text string) {
	h.site.t.Helper()
	h.site.Await(func() error {
		out, _ := h.Command(args...).CombinedOutput()
		text = strings.Join(strings.Fields(string(out)), " ")
		if !strings.Contains(text, want) {
			return fmt.Errorf("%q does not print %q: %s", args, want, out)
		}
		return nil
	})
	return text
}

// Crash kills the server, and waits until its supervisor has exited.
func (h *Host) Crash() {
	require.NoError(h.site.t, syscall.Kill(int(h.Number("process_id")), syscall.SIGKILL))
	require.True(h.site.t, h.Server.Wait(Patience))
}
