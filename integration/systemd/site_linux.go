package systemd

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

const patience = 2 * time.Minute

// diskMegabytes holds a few copies of the binary, and the append-only files up to their first rewrite.
const diskMegabytes = 1000

var showLogs = flag.Bool("logs", false, "print the hosts' logs even if the test passes")

// Main is netns.Main for a package whose tests call New.
func Main(m *testing.M) int {
	// The units allow no shared libraries. These settings also reuse what make build has compiled.
	os.Setenv("CGO_ENABLED", "0")
	os.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath -buildvcs=false")
	return netns.Main(m)
}

// Site is installed hosts and the administrator's machine.
type Site struct {
	Hosts []*Host

	t       *testing.T
	bed     *testbed.Bed
	network *netns.Network
}

// New boots hosts. The administrator works in the directory of bed.
func New(t *testing.T, bed *testbed.Bed, hosts int) *Site {
	return NewWithDisks(t, bed, hosts, disk.New)
}

// DiskMaker is disk.New or disk.NewStallable.
type DiskMaker func(t testing.TB, dir string, kind disk.FileSystem, megabytes int) *disk.Disk

// NewWithDisks is New with another kind of disk.
func NewWithDisks(t *testing.T, bed *testbed.Bed, hosts int, newDisk DiskMaker) *Site {
	netns.Needs(t)
	_, err := os.Stat("/lib/systemd/systemd")
	fixture.Needs(t, err == nil, "systemd")
	cgroup := ownCgroup(t)
	fixture.AdmitHosts(t)
	network, err := netns.NewRouted(hosts)
	t.Cleanup(network.Close)
	require.NoError(t, err)
	s := &Site{t: t, bed: bed, network: network}
	require.NoError(t, os.Symlink(bed.Programs.Ours, filepath.Join(s.bed.Dir, "gosentinel")))
	s.configureSSH()
	for _, plugged := range network.Hosts {
		h := &Host{
			Host: plugged, site: s, disk: filepath.Join(s.bed.Dir, plugged.IP),
			cgroup: filepath.Join(cgroup, fmt.Sprintf("gosentinel-%d-%s", os.Getpid(), plugged.IP)),
		}
		h.device = newDisk(t, h.disk, disk.Ext4, diskMegabytes)
		t.Cleanup(h.close)
		h.Install()
		h.Boot()
		s.Hosts = append(s.Hosts, h)
	}
	return s
}

// configureSSH makes one key for the user and the hosts, and an ssh that reads none of this machine's files.
func (s *Site) configureSSH() {
	for _, program := range []string{"/usr/sbin/sshd", "/usr/bin/ssh", "/usr/bin/sudo"} {
		_, err := os.Stat(program)
		fixture.Needs(s.t, err == nil, program)
	}
	s.Run(`ssh-keygen -q -t ed25519 -N '' -f key`, `echo "* $(cat key.pub)" >known_hosts`)
	const ssh = "#!/bin/sh\necho >>$HOSTS/connections\nexec /usr/bin/ssh -F none -l deployer -i $HOSTS/key -o UserKnownHostsFile=$HOSTS/known_hosts -o KexAlgorithms=curve25519-sha256 -o BatchMode=yes \"$@\"\n"
	require.NoError(s.t, os.WriteFile(filepath.Join(s.bed.Dir, "ssh"), []byte(ssh), 0o700))
}

// Try runs commands on the administrator's machine.
func (s *Site) Try(commands ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 4*patience) // a removal with its rotation updates each host five times
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", read(s.t, "../systemd/remote.sh")+strings.Join(commands, "\n"))
	cmd.Dir, cmd.WaitDelay = s.bed.Dir, time.Second
	cmd.Env = []string{"HOSTS=" + s.bed.Dir, "PATH=" + s.bed.Dir + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%q: %w\n%s", commands, err, out)
	}
	return string(out), err
}

// Run is Try for commands that must succeed.
func (s *Site) Run(commands ...string) string {
	s.t.Helper()
	out, err := s.Try(commands...)
	require.NoError(s.t, err)
	return out
}
