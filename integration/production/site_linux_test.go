package production

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

const patience = 2 * time.Minute

// diskMegabytes holds a few copies of the binary, and the append-only files up to their first rewrite.
const diskMegabytes = 1000

var showLogs = flag.Bool("logs", false, "print the hosts' logs even if the test passes")

func TestMain(m *testing.M) {
	// The units allow no shared libraries. These settings also reuse what make build has compiled.
	os.Setenv("CGO_ENABLED", "0")
	os.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath -buildvcs=false")
	os.Exit(netns.Main(m))
}

// site is four installed hosts and the administrator's machine.
type site struct {
	t        *testing.T
	bed      *testbed.Bed
	programs testbed.Programs
	network  *netns.Network
	hosts    []*host
	writer   *workload.Application
}

func newSite(t *testing.T, programs testbed.Programs) *site {
	netns.Needs(t)
	_, err := os.Stat("/lib/systemd/systemd")
	fixture.Needs(t, err == nil, "systemd")
	fixture.Admit(t)
	cgroup := ownCgroup(t)
	network, err := netns.NewRouted(4)
	t.Cleanup(network.Close)
	require.NoError(t, err)
	s := &site{t: t, bed: fixture.BedOf(t, programs), programs: programs, network: network}
	require.NoError(t, os.Symlink(programs.Ours, filepath.Join(s.bed.Dir, "gosentinel")))
	s.configureSSH()
	for _, plugged := range network.Hosts {
		h := &host{
			Host: plugged, site: s, disk: filepath.Join(s.bed.Dir, plugged.IP),
			cgroup: filepath.Join(cgroup, fmt.Sprintf("gosentinel-%d-%s", os.Getpid(), plugged.IP)),
		}
		h.device = disk.New(t, h.disk, disk.Ext4, diskMegabytes)
		t.Cleanup(h.close)
		h.install()
		h.boot()
		s.hosts = append(s.hosts, h)
	}
	return s
}

// configureSSH makes one key for the user and the hosts, and an ssh that reads none of this machine's files.
func (s *site) configureSSH() {
	for _, program := range []string{"/usr/sbin/sshd", "/usr/bin/ssh", "/usr/bin/sudo"} {
		_, err := os.Stat(program)
		fixture.Needs(s.t, err == nil, program)
	}
	s.run(`ssh-keygen -q -t ed25519 -N '' -f key`, `echo "* $(cat key.pub)" >known_hosts`)
	const ssh = "#!/bin/sh\necho >>$HOSTS/connections\nexec /usr/bin/ssh -F none -l deployer -i $HOSTS/key -o UserKnownHostsFile=$HOSTS/known_hosts -o KexAlgorithms=curve25519-sha256 -o BatchMode=yes \"$@\"\n"
	require.NoError(s.t, os.WriteFile(filepath.Join(s.bed.Dir, "ssh"), []byte(ssh), 0o700))
}

// commands returns the first shell block under a heading of the guides, with this site's addresses.
func (s *site) commands(heading string) []string { return s.block(heading, 1) }

func (s *site) block(heading string, number int) []string {
	guides := read(s.t, "../../docs/guides/production.md") + read(s.t, "../../docs/guides/team.md") + read(s.t, "../../docs/guides/backup.md") + read(s.t, "../../docs/guides/undo.md")
	_, section, found := strings.Cut(guides, "\n## "+heading+"\n")
	require.True(s.t, found, "the guides have no section %q", heading)
	block, _, _ := strings.Cut(strings.Split(section, "```sh\n")[number], "\n```")
	return strings.Split(strings.ReplaceAll(block, "10.0.0.", strings.TrimRight(s.hosts[0].IP, "0123456789")), "\n")
}

// try runs commands on the administrator's machine.
func (s *site) try(commands ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", read(s.t, "testdata/remote.sh")+strings.Join(commands, "\n"))
	cmd.Dir, cmd.WaitDelay = s.bed.Dir, time.Second
	cmd.Env = []string{"HOSTS=" + s.bed.Dir, "PATH=" + s.bed.Dir + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%q: %w\n%s", commands, err, out)
	}
	return string(out), err
}

func (s *site) run(commands ...string) string {
	s.t.Helper()
	out, err := s.try(commands...)
	require.NoError(s.t, err)
	return out
}

// dialer connects with only the files for clients, and verifies the host's name.
func (s *site) dialer() func(address string) (*tls.Conn, error) {
	roots := x509.NewCertPool()
	require.True(s.t, roots.AppendCertsFromPEM([]byte(read(s.t, s.bed.Dir+"/mymaster/clients/ca.crt"))))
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
