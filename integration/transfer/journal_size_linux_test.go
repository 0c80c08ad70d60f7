package transfer

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

func startSingleHost(b *testing.B, journal string) (group, *site.Host) {
	lines := []string{"rdbcompression no", "busy-reply-threshold 60000"}
	g := group{site.Generate(b, fixture.Bed(b), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: lines}), b}
	g.Hosts[0].Append("supervisor.conf", "journal "+journal)
	g.Launch()
	g.AwaitHealthy()
	return g, g.Hosts[0]
}

// BenchmarkUndo uses the values of BenchmarkTransfer.
func BenchmarkUndo(b *testing.B) {
	for _, megabytes := range []int{100, 1000} {
		b.Run(fmt.Sprint(megabytes, "MB"), func(b *testing.B) {
			g, h := startSingleHost(b, "24h")
			for n := range megabytes / 10 {
				h.Admin("EVAL", "local v = string.rep('x', 1000) for i = 1, 10000 do redis.call('SET', ARGV[1] .. ':' .. i, v) end", "0", fmt.Sprint(n))
			}
			endSecond()
			h.AwaitInfo("aof_rewrite_in_progress", "0")
			at, file := endSecond(), g.path("moment.rdb")
			measureOwnLoadAndSave(b, g)
			measure(b, "backup --at", h.Command("backup", site.Name, file, "--at", at))
			measure(b, "journal --keys", h.Command("journal", site.Name, "--keys", "1:*"))
			h.Admin("FLUSHDB")
			measure(b, "restore --at --keys, all", h.Command("restore", site.Name, "--at", at, "--keys", "*", "--yes"))
			g.StopServers()
			require.NoError(b, os.RemoveAll(h.Data))

			three := startCluster(b, fixture.Programs, nil, "rdbcompression no")
			measure(b, "restore, one master into three shards", three.command("restore", file, "--yes"))
			measure(b, "backup of three shards", three.command("backup", three.bed.Dir))
			fmt.Printf("| %s | its pause | %d ms |\n", b.Name(), three.backUp().PauseMS)
		})
	}
}

func measureOwnLoadAndSave(b *testing.B, g group) {
	peer, err := g.Bed.PrepareRedis("peer", testbed.RedisOptions{Lines: []string{"appendonly yes", "rdbcompression no"}})
	require.NoError(b, err)
	dir := filepath.Dir(peer.Conf)
	require.NoError(b, os.CopyFS(filepath.Join(dir, "appendonlydir"), os.DirFS(filepath.Join(g.Hosts[0].Data, "appendonlydir"))))
	begin := time.Now()
	require.NoError(b, peer.Start())
	fixture.Until(b, site.Patience, func() error {
		return exec.Command(g.Bed.Programs.CLI, "-e", "-u", "redis://"+peer.Addr(), "SAVE").Run()
	})
	fmt.Printf("| %s | the server's own load and save | %.1f s |\n", b.Name(), time.Since(begin).Seconds())
	peer.Kill()
	require.NoError(b, os.RemoveAll(dir))
}

// BenchmarkJournalOverhead alternates between two servers, and prints the ratios of their SET rates.
func BenchmarkJournalOverhead(b *testing.B) {
	rate := func(h *site.Host) float64 {
		_, port, _ := net.SplitHostPort(h.ServerAddr)
		out, err := exec.Command("redis-benchmark", "-p", port, "--user", "admin", "-a", h.Password("admin"), "-t", "set", "-n", "100000", "-r", "100000", "-d", "100", "--csv").Output()
		require.NoError(b, err)
		perSecond, err := strconv.ParseFloat(string(regexp.MustCompile(`"SET","([\d.]+)`).FindSubmatch(out)[1]), 64)
		require.NoError(b, err)
		return perSecond
	}
	_, on := startSingleHost(b, "24h")
	_, off := startSingleHost(b, "no")
	var ratios []float64
	for range 15 {
		ratios = append(ratios, rate(on)/rate(off))
	}
	slices.Sort(ratios)
	fmt.Printf("with the journal / without: median %.3f, from %.2f to %.2f\n", ratios[len(ratios)/2], ratios[0], ratios[len(ratios)-1])
}
