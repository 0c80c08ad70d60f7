package production

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

const patience = 2 * time.Minute

func TestMain(m *testing.M) { os.Exit(systemd.Main(m)) }

// site is four installed hosts and the administrator's machine.
type site struct {
	*systemd.Site
	t        *testing.T
	bed      *testbed.Bed
	programs testbed.Programs
	hosts    []*host
	writer   *workload.Application
}

type host struct {
	*systemd.Host
	site *site
}

func newSite(t *testing.T, programs testbed.Programs) *site {
	return newSiteWithDisks(t, programs, disk.New)
}

func newSiteWithDisks(t *testing.T, programs testbed.Programs, newDisk systemd.DiskMaker) *site {
	netns.Needs(t)
	s := &site{t: t, bed: fixture.BedOf(t, programs), programs: programs}
	s.Site = systemd.NewWithDisks(t, s.bed, 4, newDisk)
	for _, h := range s.Hosts {
		s.hosts = append(s.hosts, &host{h, s})
	}
	return s
}

func (s *site) try(commands ...string) (string, error) { return s.Try(commands...) }

func (s *site) run(commands ...string) string {
	s.t.Helper()
	return s.Run(commands...)
}

func (h *host) run(command string) string {
	h.site.t.Helper()
	return h.Run(command)
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// commands returns the first shell block under a heading of the guides, with this site's addresses.
func (s *site) commands(heading string) []string { return s.block(heading, 1) }

func (s *site) block(heading string, number int) []string {
	var guides string
	for _, page := range []string{"hosts", "operations", "backup", "security", "clients", "monitoring", "cluster", "sizing", "upgrading"} {
		guides += read(s.t, "../../docs/guides/"+page+".md")
	}
	_, section, found := strings.Cut(guides, "\n## "+heading+"\n")
	require.True(s.t, found, "the guides have no section %q", heading)
	block, _, _ := strings.Cut(strings.Split(section, "```sh\n")[number], "\n```")
	return strings.Split(strings.ReplaceAll(block, "10.0.0.", strings.TrimRight(s.hosts[0].IP, "0123456789")), "\n")
}

// dialer connects with only the files for clients, and verifies the host's name.
func (s *site) dialer() func(address string) (*tls.Conn, error) { return s.dialerOf("mymaster") }

func (s *site) dialerOf(group string) func(address string) (*tls.Conn, error) {
	roots := x509.NewCertPool()
	require.True(s.t, roots.AppendCertsFromPEM([]byte(read(s.t, s.bed.Dir+"/"+group+"/clients/ca.crt"))))
	return func(address string) (*tls.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", address, &tls.Config{RootCAs: roots})
	}
}

// startApplication writes through one proxy, and moves to the next after each failure.
func (s *site) startApplication() {
	address, err := url.Parse(read(s.t, s.bed.Dir+"/mymaster/clients/url"))
	require.NoError(s.t, err)
	password, _ := address.User.Password()
	dial := s.dialer()
	var turn atomic.Int64
	hosts := s.hosts
	connect := func() (*testbed.Client, error) {
		conn, err := dial(net.JoinHostPort(hosts[turn.Add(1)%3].IP, address.Port()))
		if err != nil {
			return nil, err
		}
		c := testbed.NewClient(conn)
		c.Timeout = time.Second
		return c, c.Login(address.User.Username(), password)
	}
	s.writer = workload.Start(connect, 5*time.Millisecond)
	s.t.Cleanup(s.writer.Stop)
	require.NoError(s.t, s.writer.AwaitProgress(1, patience))
}

func (s *site) awaitReady(hosts ...*host) {
	s.t.Helper()
	for _, h := range hosts {
		s.run(strings.ReplaceAll(s.commands("Restart a host")[0], strings.TrimRight(h.IP, "0123456789")+"1", h.IP))
	}
}

// survive injects a fault, waits for the recovery and verifies every acknowledged write.
func (s *site) survive(name string, fault func()) {
	s.t.Helper()
	require.NoError(s.t, s.writer.AwaitProgress(50, patience))
	begin := time.Now()
	s.t.Logf("%s: begins at %s", name, begin.Format(time.StampMilli))
	fault()
	require.NoError(s.t, s.writer.AwaitProgress(50, patience), name)
	s.awaitReady(s.hosts[:3]...)
	report := s.writer.Since(begin)
	require.NoError(s.t, s.writer.Verify(patience), name)
	s.t.Logf("%s: %s", name, report)
}

// admin returns a redis-cli command for one of the host's ports.
func (h *host) admin(port, command string) string {
	return fmt.Sprintf("cd mymaster/%[1]s; REDISCLI_AUTH=$(cat admin.pass) redis-cli --user admin --tls --cacert ca.crt --cert tls.crt --key tls.key -h %[1]s -p %s %s",
		h.IP, port, command)
}

func (s *site) master() *host {
	reply := s.run(s.hosts[0].admin("26379", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"))
	for _, h := range s.hosts {
		if strings.HasPrefix(reply, h.IP+"\n") {
			return h
		}
	}
	require.FailNow(s.t, "no host is the master", reply)
	return nil
}
