package manual

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// dayTwo is the deployment of the security guide with an embedded proxy on every host,
// and an application that writes through all of them.
type dayTwo struct {
	*deployment
	operations page
	writers    *writers
}

// An operator makes every routine change by following the manual, in the packaged layout with
// TLS and ACLs. No acknowledged write is lost, and a crash afterwards still fails over.
//
// Rule: O-60, G-61.
func TestDayTwoOperations(t *testing.T) {
	t.Parallel()
	older, newer := fixture.Server(t, "redis-7.0"), fixture.Server(t, "redis-8")
	embedded := readGuide(t, "security.md").section("Connect the proxy", "conf", 2)[0]
	require.Equal(t, 2, strings.Count(embedded, "\n"))
	d := dayTwo{deployment: startSecured(t, older, embedded), operations: readGuide(t, "operations.md")}
	d.writers = startWriters(d.deployment, oldPassword("app"))
	mainFiles := d.mainFiles()
	step := func(name string, do func()) {
		t.Log(time.Now().Format(time.TimeOnly), name)
		do()
		d.writers.progress()
		d.requireNoDenials()
	}

	fourth := d.newHost("host4")
	step("require signed hellos", func() { d.requireSignedHellos(); mainFiles = d.mainFiles() })
	step("rotate every password", func() {
		d.rotatePasswords(func() { d.writers.use(writeMode{password: newPassword("app")}) })
	})
	step("change down-after", d.changeDownAfter)
	step("add a Sentinel", func() { d.addSentinel(fourth) })
	// The next step overlaps the 30 s for which the Sentinel must be unreachable.
	fourth.stopSentinel()
	step("add a replica", func() { d.addReplica(fourth) })
	step("remove the Sentinel", func() { d.removeSentinel(fourth) })
	step("remove the replica", func() { d.removeReplica(fourth) })
	step("upgrade Redis", func() { d.upgradeRedis(newer) })
	step("restart a Sentinel", d.restartKeepsChanges)
	step("crash the master", d.crashMaster)

	d.writers.verify()
	require.Equal(t, mainFiles, d.mainFiles(), "a Sentinel wrote to its read-only configuration")
	d.requireNoCopiedPasswords()
}

func (d dayTwo) mainFiles() (texts []string) {
	for _, h := range d.hosts {
		texts = append(texts, h.read(sentinelConf), h.read(sentinelUsersFile))
	}
	return texts
}

// requireSignedHellos edits the read-only file and restarts each Sentinel. From then on,
// a mistake in the rotation of the hello secret would isolate the Sentinels.
func (d dayTwo) requireSignedHellos() {
	for _, h := range d.hosts {
		h.run("sed -i 's/hello-auth watch/hello-auth require/' " + sentinelConf)
		h.startSentinel(d.bed.Programs.Ours)
		d.settle()
	}
	d.requireSetting(d.hosts, "--global", "gosentinel-hello-auth", `require\s+config.file`)
}

// requireSetting checks that the Sentinel of each host has a value and its source.
func (d dayTwo) requireSetting(hosts []*host, master, option, pattern string) {
	d.t.Helper()
	for _, h := range hosts {
		require.Regexp(d.t, pattern, h.run(fmt.Sprintf("gosentinel config get %s %s --only", master, option)), h.name)
	}
}

func (d dayTwo) requireDownAfter(hosts ...*host) {
	d.t.Helper()
	for _, h := range hosts {
		require.Contains(d.t, h.run("redis-cli -p 26379 SENTINEL MASTER mymaster"), "\ndown-after-milliseconds\n5000\n", h.name)
	}
	d.requireSetting(hosts, "mymaster", "down-after-milliseconds", `run.?time`)
}

func (d dayTwo) changeDownAfter() {
	d.hosts[0].run(d.operations.block("Change a setting in a self-managed group", "sh"))
	d.requireDownAfter(d.hosts...)
}

// member is a server in the output of status.
type member struct{ Address, Role, State, Version string }

func (h *host) redisAddress() string { return "127.0.0.1:" + h.redisPort }

// awaitMembers waits until the Sentinels report exactly these servers, with eligible replicas.
func (d dayTwo) awaitMembers(hosts ...*host) (members []member) {
	d.t.Helper()
	// The group is degraded while a Sentinel that is being removed is down.
	const orDegraded = " || [ $? = 1 ]"
	out := d.hosts[0].until("gosentinel status mymaster"+orDegraded, fmt.Sprintf(`(ready|degraded).* %d/%[1]d +\d/\d \(\d\) +(peer-down; )?up, ready`, len(hosts)-1))
	var status struct{ Masters []struct{ Members []member } }
	require.NoError(d.t, json.Unmarshal([]byte(d.hosts[0].until("gosentinel status mymaster --json"+orDegraded, "")), &status))
	require.Len(d.t, status.Masters, 1)
	var want, got []string
	for _, h := range hosts {
		want = append(want, h.redisAddress())
	}
	for _, m := range status.Masters[0].Members {
		got = append(got, m.Address)
	}
	require.ElementsMatch(d.t, want, got, out)
	for _, h := range d.hosts {
		require.Contains(d.t, out, "127.0.0.1:"+h.proxyPort, "status lists the proxy endpoints")
	}
	return status.Masters[0].Members
}

func (d dayTwo) addSentinel(h *host) {
	first := d.hosts[0]
	d.sh.run(fmt.Sprintf("mkdir -p %s/etc && cp -R %s/etc/gosentinel %[1]s/etc/", h.dir, first.dir))
	h.writeSecuredSentinel()
	h.run("sed -i 's/hello-auth watch/hello-auth require/' " + sentinelConf)
	h.startSentinel(d.bed.Programs.Ours)
	for _, peer := range append(slices.Clone(d.hosts), h) {
		peer.until(ckquorum, "OK 4 usable")
	}
	// The new Sentinel has the file's down-after, and the guide says how to find and fix that.
	out, err := d.sh.try(first.script("gosentinel config diff"))
	require.Error(d.t, err)
	require.Contains(d.t, out, "down-after-milliseconds")
	d.changeDownAfter()
	d.requireDownAfter(h)
}

func (d dayTwo) removeSentinel(h *host) {
	d.hosts[0].run(strings.Replace(d.operations.block("Remove a Sentinel", "sh"), "10.0.0.4:26379", "127.0.0.1:"+h.sentinelPort, 1))
	for _, peer := range d.hosts {
		require.Contains(d.t, peer.run("redis-cli -p 26379 SENTINEL MASTER mymaster"), "\nnum-other-sentinels\n2\n", peer.name)
		peer.until(ckquorum, allUsable)
	}
}

func (d dayTwo) addReplica(h *host) {
	guide := readGuide(d.t, "security.md")
	current := strings.NewReplacer("example-", "the-rotated-")
	h.write(serverUsersFile, current.Replace(guide.block(serverSection, "acl")))
	h.startServer(true, guide.block("TLS", "conf"), current.Replace(guide.block(serverSection, "conf")))
	for _, peer := range d.hosts {
		peer.until("redis-cli -p 26379 SENTINEL REPLICAS mymaster", h.redisAddress())
	}
	d.awaitMembers(append(slices.Clone(d.hosts), h)...)
}

func (d dayTwo) removeReplica(h *host) {
	require.True(d.t, h.redis.Stop(patience))
	d.forgetReplica(h)
	d.awaitMembers(d.hosts...)
}

func (d dayTwo) upgradeRedis(to testbed.Programs) {
	synchronised := d.operations.block("Upgrade Redis", "sh")
	upgrade := func(h *host) {
		require.True(d.t, h.redis.Stop(patience))
		h.redis = h.start("redis", to.Redis, h.local(redisConf))
		h.until(synchronised, fmt.Sprintf(`%s .* %d\.%d\.`, h.redisAddress(), to.Release.Major, to.Release.Minor))
		d.awaitMembers(d.hosts...)
		d.writers.progress()
	}
	master := d.hosts[0]
	upgrade(d.hosts[1])
	upgrade(d.hosts[2])

	// All servers share one IP address here, so the port stands for the host.
	move := strings.ReplaceAll(d.operations.block("Move all masters off a host", "sh"), "10.0.0.1", master.redisAddress())
	dryRun, _, _ := strings.Cut(move, "\n")
	master.until(dryRun, "")
	master.run(move)
	require.Contains(d.t, master.run(move), "nothing to do")
	upgrade(master)
	for _, m := range d.awaitMembers(d.hosts...) {
		require.Contains(d.t, m.Version, fmt.Sprintf("%d.%d.", to.Release.Major, to.Release.Minor), m.Address)
	}
}

// restartKeepsChanges restarts a Sentinel whose main file names the first master and the old down-after.
func (d dayTwo) restartKeepsChanges() {
	first := d.hosts[0]
	master := d.newMaster(first)
	first.startSentinel(d.bed.Programs.Ours)
	require.Contains(d.t, first.run("redis-cli -p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), master.redisPort)
	d.requireDownAfter(first)
	d.settle()
}

// crashMaster kills the master under load. Replication is asynchronous, so around the crash
// a write counts as acknowledged only once both replicas have it, and with it all earlier writes.
func (d dayTwo) crashMaster() {
	master := d.newMaster(d.hosts[0])
	d.writers.use(writeMode{password: newPassword("app"), replicas: 2})
	master.redis.Kill()
	d.newMaster(master)
	d.writers.use(writeMode{password: newPassword("app")})
}

// requireNoCopiedPasswords searches everything that the Sentinels have written.
func (d dayTwo) requireNoCopiedPasswords() {
	for _, h := range d.hosts {
		paths, err := filepath.Glob(h.local("/var/lib/gosentinel/*"))
		require.NoError(d.t, err)
		require.Contains(d.t, paths, h.local("/var/lib/gosentinel/state.conf"))
		for _, path := range append(paths, h.sentinel.Log) {
			text, err := os.ReadFile(path)
			require.NoError(d.t, err)
			require.NotRegexp(d.t, `(example|the-rotated)-\w+-secret`, string(text), path)
		}
	}
}
