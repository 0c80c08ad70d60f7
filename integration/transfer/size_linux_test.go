package transfer

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// measure prints a command's time, and its own peak memory without that of a temporary server.
func measure(b *testing.B, name string, cmd *exec.Cmd) {
	begin, peak := time.Now(), ""
	cmd.Stderr = b.Output()
	require.NoError(b, cmd.Start())
	for {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		_, rest, running := strings.Cut(string(status), "VmHWM:")
		if !running {
			break
		}
		peak = strings.Fields(rest)[0]
		time.Sleep(10 * time.Millisecond)
	}
	require.NoError(b, cmd.Wait())
	fmt.Printf("| %s | %s | %.1f s | %s kB |\n", b.Name(), name, time.Since(begin).Seconds(), peak)
}

// BenchmarkTransfer uses values of 1 kB without compression, so that the file has the size of the data.
func BenchmarkTransfer(b *testing.B) {
	for _, megabytes := range []int{100, 1000} {
		b.Run(fmt.Sprint(megabytes, "MB"), func(b *testing.B) {
			g := group{site.Start(b, fixture.Bed(b), site.Options{ServerLines: []string{"rdbcompression no", "repl-diskless-sync-delay 0"}}), b}
			source := g.server("source", "rdbcompression no")
			for n := range megabytes / 10 {
				do(b, source, "DEBUG", "POPULATE", "10000", fmt.Sprint(n), "1000")
			}
			_, replicas := g.Roles()
			h, url := replicas[0], "redis://:other@"+source.Addr()
			measure(b, "import", h.Command("import", site.Name, url, "--yes"))
			measure(b, "import --finish", h.Command("import", site.Name, url, "--yes", "--finish"))
			source.Kill()
			measure(b, "backup", h.Command("backup", site.Name, g.path("backup.rdb")))
			host, port, _ := net.SplitHostPort(h.ServerAddr)
			measure(b, "redis-cli --rdb", exec.Command(g.Bed.Programs.CLI, "-h", host, "-p", port, "--tls", "--cacert", h.Path("ca.crt"),
				"--cert", h.Path("tls.crt"), "--key", h.Path("tls.key"), "--user", "admin", "--pass", h.Password("admin"), "--rdb", g.path("peer.rdb")))
			require.NoError(b, os.Remove(g.path("peer.rdb")))
			measure(b, "restore", h.Command("restore", site.Name, g.path("backup.rdb"), "--yes"))
		})
	}
}

// Rule: M-40, M-41.
func TestNoCommandFillsAServersDisk(t *testing.T) {
	t.Parallel()
	g := group{site.Generate(t, fixture.Bed(t), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: []string{"rdbcompression no"}}), t}
	h := g.Hosts[0]
	err := syscall.Mount("tmpfs", h.Data, "tmpfs", 0, "size=8m")
	fixture.Needs(t, err == nil, "permission to mount a small file system")
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(h.Data, syscall.MNT_DETACH)) })
	g.Launch()
	g.AwaitHealthy()
	file := filepath.Join(h.Data, "backup.rdb")
	g.run("backup", site.Name, file)
	h.Admin("SETRANGE", "large", "5000000", "x")
	g.fails("too little disk space", "backup", site.Name, file)
	g.run("backup", site.Name, g.path("large.rdb"))
	g.fails("too little disk space", "restore", site.Name, g.path("large.rdb"), "--yes")
	g.fails("cannot back up the present data", "restore", site.Name, file, "--yes")
	require.EqualValues(t, 1, h.Admin("DEL", "large").Int)
	require.Contains(t, g.run("restore", site.Name, file, "--yes"), "Restored 0 keys", "the failed backup has kept the earlier file")
}
