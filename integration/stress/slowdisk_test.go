package stress

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// slowFsync is what each fsync of a slow disk takes. A write of the
// configuration is two: of the file and of its directory.
const (
	slowFsync = 200 * time.Millisecond
	slowWrite = 2 * slowFsync
)

// noise is what two failovers on a busy machine may differ by.
const noise = slowFsync

// quietStart is how long a Sentinel that did not know its peers stands for no
// election.
//
// Rule: E-18.
const quietStart = 6 * time.Second

// slowDisk builds our daemon with a disk whose fsyncs take slowFsync, and gives
// the programs with it.
func slowDisk(t *testing.T) testbed.Programs {
	dir := t.TempDir()
	path, err := filepath.Abs("../../internal/sys/safefile/disk.go")
	require.NoError(t, err)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	slow := string(text)
	for _, change := range [][2]string{
		{"import (\n", "import (\n\t\"time\"\n"},
		{"a File that is not nil\n\t}\n\treturn f, nil\n", "a File that is not nil\n\t}\n\treturn slowFile{f}, nil\n"},
		{"err = d.Sync()\n", "err = slowFile{d}.Sync()\n"},
	} {
		require.Equal(t, 1, strings.Count(slow, change[0]), "disk.go has %q", change[0])
		slow = strings.Replace(slow, change[0], change[1], 1)
	}
	slow += fmt.Sprintf(`
type slowFile struct{ *os.File }

func (f slowFile) Sync() error {
	time.Sleep(%d * time.Millisecond)
	return f.File.Sync()
}
`, slowFsync.Milliseconds())
	changed := filepath.Join(dir, "disk.go")
	require.NoError(t, os.WriteFile(changed, []byte(slow), 0o644))
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	require.NoError(t, err)
	file := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(file, overlay, 0o644))
	with := fixture.Programs
	with.Ours = filepath.Join(dir, "redis-sentinel")
	require.NoError(t, fixture.Build(with.Ours, "-overlay", file))
	return with
}

// A disk with a slow fsync delays a failover by at most three writes: asking for
// votes waits for none, so that the replica takes writes after one.
//
// Rule: L-6, E-41.
func TestSlowDisk(t *testing.T) {
	tier.OnRequest(t)
	fixture.NeedsRedis(t)
	fail := func(with testbed.Programs) testbed.Takeover {
		bed := fixture.BedOf(t, with)
		c, err := bed.Cluster(testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter})
		t.Cleanup(c.Events.Close)
		require.NoError(t, err)
		<-time.After(quietStart)
		m, err := c.Master()
		require.NoError(t, err)
		var replicas []testbed.Target
		for _, r := range c.Others(m) {
			replicas = append(replicas, testbed.Target{Addr: r.Addr()})
		}
		took, err := testbed.Measure(c.Name, m.Addr(), replicas, c.Sentinels, time.Minute, func() error { m.Kill(); return nil })
		require.NoError(t, err)
		return took
	}
	fast, slow := fail(fixture.Programs), fail(slowDisk(t))
	say(t, "writable after %s ms, with a slow disk %s; known to all after %s, with a slow disk %s",
		ms(fast.Writable), ms(slow.Writable), ms(fast.Named), ms(slow.Named))
	atMost(t, slow.Writable-fast.Writable, slowWrite+noise, "until it takes writes")
	atMost(t, slow.Named-fast.Named, 3*slowWrite+noise, "until all name it")
}

// Every master is replaced when all fail together, also with slow disks. The time depends on the
// machine, so it is only reported.
//
// Rule: L-6, E-19, E-40.
func TestSlowDiskMass(t *testing.T) {
	tier.OnRequest(t)
	const downAfter = 5 * time.Second
	masters := short(100, 1000)
	// A subtest stops its fleet before the next starts. Two full fleets need 21,000 file descriptors,
	// and the first would take CPU time from the second.
	fail := func(name string, with testbed.Programs) (took time.Duration) {
		passed := t.Run(name, func(t *testing.T) {
			f := newFleet(t, with, masters, 1, downAfter)
			<-time.After(quietStart)
			took = f.massFailover(f.masters) - downAfter
		})
		require.True(t, passed)
		return took
	}
	fast := fail("fast", fixture.Programs)
	slow := fail("slow", slowDisk(t))
	say(t, "%d masters die together: the last replica is promoted %s ms beyond down-after, with a slow disk %s", masters, ms(fast), ms(slow))
}
