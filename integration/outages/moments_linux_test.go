package outages

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/testkit/workload"
)

var momentCount = flag.Int("moments", 7, "how many seconds TestSeededMoments restores")

// moment is a second at whose end the group served, with the master's digest.
type moment struct {
	at, digest, after string
	master            *site.Host
}

type journaled struct {
	*site.Machines
	t       *testing.T
	data    *workload.Data
	moments []moment
}

func startJournaled(t *testing.T, server testbed.Programs, async bool) *journaled {
	netns.Needs(t)
	options := site.Options{NoTLS: true, Async: async, ServerLines: []string{"enable-debug-command yes", "auto-aof-rewrite-min-size 256kb"}}
	return &journaled{Machines: site.StartMachines(t, fixture.BedOf(t, server), options, site.Hardware{Megabytes: 2048}), t: t, data: workload.New()}
}

func (j *journaled) write(n int) {
	j.Await(func() error {
		c, err := j.Hosts[0].Connect()
		if err != nil {
			return err
		}
		defer c.Close()
		return j.data.Run(c, n)
	})
}

// postponeExpiries keeps the digest valid until the end of the test. Unlike KEYS, SCAN deletes the expired keys, which a digest includes.
func postponeExpiries(master *site.Host) {
	master.Admin("EVAL", "for _, k in ipairs(redis.call('SCAN', 0, 'COUNT', 1000000)[2]) do redis.call('EXPIRE', k, 86400, 'XX') end", "0")
}

// mark writes in a second and immediately after it, so that a cut in either neighbour has another digest.
func (j *journaled) mark(after string) moment {
	j.write(2 * workload.Round)
	master, _ := j.Roles()
	postponeExpiries(master)
	now := time.Now()
	m := moment{at: now.UTC().Format(time.RFC3339), digest: master.Admin("DEBUG", "DIGEST").Str, after: after, master: master}
	time.Sleep(time.Until(now.Truncate(time.Second).Add(time.Second)))
	j.write(workload.Round)
	return m
}

func (j *journaled) backUp(h *site.Host, at string, options ...string) (string, error) {
	out, err := h.Command(append([]string{"backup", site.Name, filepath.Join(j.Bed.Dir, "moment.rdb"), "--at", at, "--utc"}, options...)...).CombinedOutput()
	return string(out), err
}

func (j *journaled) requireDigest(reader *testbed.Redis, h *site.Host, m moment, options ...string) {
	out, err := j.backUp(h, m.at, options...)
	require.NoError(j.t, err, "after %s: %s", m.after, out)
	require.Contains(j.t, out, m.at)
	require.NoError(j.t, os.Rename(filepath.Join(j.Bed.Dir, "moment.rdb"), filepath.Join(filepath.Dir(reader.Conf), "dump.rdb")))
	_, err = reader.Do("DEBUG", "RELOAD", "NOSAVE")
	require.NoError(j.t, err)
	digest, err := reader.Do("DEBUG", "DIGEST")
	require.NoError(j.t, err)
	require.Equal(j.t, m.digest, digest.Str, "%s, after %s", m.at, m.after)
}

func (j *journaled) newReader() *testbed.Redis {
	reader, err := j.Bed.Redis("reader", testbed.RedisOptions{Lines: []string{"enable-debug-command yes"}})
	require.NoError(j.t, err)
	return reader
}

var journalFaults = []string{"a rewrite", "a switchover", "a crash", "a restart", "a restart of all", "a power cut", "a restore"}

func (j *journaled) inject(fault string, random *rand.Rand) {
	j.AwaitHealthy()
	master, _ := j.Roles()
	switch fault {
	case "a rewrite":
		master.Admin("BGREWRITEAOF")
	case "a switchover":
		j.Await(func() error { return master.Command("failover", site.Name, "--yes").Run() })
	case "a crash":
		master.Crash()
	case "a restart":
		master.Server.Signal(syscall.SIGTERM)
		require.True(j.t, master.Server.Wait(site.Patience))
	case "a restart of all":
		j.StopServers()
	case "a power cut":
		time.Sleep(workload.EverysecLoss)
		j.write(workload.Round) // the cut loses some of these
		j.PowerOff(j.Hosts...)
		j.PowerOn(j.Hosts...)
	case "a restore":
		m := j.moments[random.IntN(len(j.moments))]
		out, err := m.master.Command("restore", site.Name, "--at", m.at, "--yes").CombinedOutput()
		require.NoError(j.t, err, "%s", out)
		for _, h := range j.Hosts {
			require.Equal(j.t, m.digest, h.Admin("DEBUG", "DIGEST").Str)
		}
	}
	j.StartMissing()
}

// Rule: M-80, M-81, M-83.
func TestSeededMoments(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // it writes no timestamps
		}
		t.Log("seed", *seed)
		random := rand.New(rand.NewPCG(uint64(*seed), 0))
		j := startJournaled(t, server, false)
		j.moments = append(j.moments, j.mark("the start"))
		var order []int
		for k := range *momentCount {
			if k%len(journalFaults) == 0 {
				order = random.Perm(len(journalFaults))
			}
			fault := journalFaults[order[k%len(order)]]
			j.inject(fault, random)
			j.moments = append(j.moments, j.mark(fault))
		}
		reader := j.newReader()
		for _, m := range j.moments {
			j.requireDigest(reader, m.master, m)
		}
	})
}

// Rule: M-82, M-85.
func TestOnlyTheGroupsMasterIsExact(t *testing.T) {
	t.Parallel()
	j := startJournaled(t, fixture.Server(t, "valkey"), true)
	refuses := func(h *site.Host, at string, reasons ...string) {
		j.Await(func() error {
			out, err := j.backUp(h, at)
			require.Error(t, err, out)
			if slices.ContainsFunc(reasons, func(reason string) bool { return !strings.Contains(out, reason) }) {
				return fmt.Errorf("want %q: %s", reasons, out)
			}
			return nil
		})
	}
	old, replicas := j.Roles()
	j.write(workload.Round)
	// Quiet seconds make the replica's copy equal to the master's.
	postponeExpiries(old)
	quiet := moment{digest: old.Admin("DEBUG", "DIGEST").Str}
	j.Await(func() error {
		quiet.at = time.Now().Add(time.Second).UTC().Format(time.RFC3339)
		time.Sleep(time.Second)
		_, err := j.backUp(replicas[0], quiet.at, "--approximate")
		return err
	})
	refuses(replicas[0], quiet.at, "was a replica", "on the host of "+old.ServerAddr)
	j.requireDigest(j.newReader(), replicas[0], quiet, "--approximate")
	// The hosts can bind each other's addresses, and must not take those for their own.
	for _, h := range replicas {
		require.Contains(t, h.AwaitOutput("keeps", "journal", site.Name), "The journal of "+h.ServerAddr)
	}
	refuses(old, "1h", "does not have", "its first second after that")

	require.NoError(t, j.Network.Split(j.Stacks(old), j.Stacks(replicas...)))
	j.Await(func() error {
		_, err := replicas[0].Do(replicas[0].ProxyAddr, "app", "SET", "kept", "1")
		return err
	})
	time.Sleep(time.Second)
	deposed := time.Now().Format(time.RFC3339)
	old.AwaitOutput("did not confirm", "backup", site.Name, filepath.Join(j.Bed.Dir, "never.rdb"), "--at", deposed)
	require.NoError(t, j.Network.Heal())
	master, _ := j.Roles()
	refuses(old, deposed, "did not confirm", "on the host of "+master.ServerAddr)
	out, err := j.backUp(master, deposed)
	require.NoError(t, err, out)
}
