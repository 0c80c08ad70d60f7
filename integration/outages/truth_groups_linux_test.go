package outages

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// faultyGroup has three hosts with a server and a Sentinel each. The views are those of the first.
type faultyGroup struct {
	*views
	hosts         []*faultyHost
	machines      *site.Machines      // nil if it is self-managed
	sentinels     []*testbed.Sentinel // only if it is self-managed
	afterRepair   func()              // undoes the set-up of a fault; nil if there is none
	adminPassword string
	designChecks  string // further checks of doctor to skip, each after a comma
	write         func() error
	writing       sync.Mutex // held during each write of a self-managed group's background client
}

type faultyHost struct {
	t                    *testing.T
	group                *faultyGroup
	ip, address, dataDir string
	server, sentinel     *testbed.Process
	disk                 *disk.Disk
	do                   func(command ...string) (resp.Value, error)
	killServer           func()
}

const selfManagedPassword = "secret"

func startSelfManaged(t *testing.T) *faultyGroup {
	bed := fixture.Bed(t)
	g := &faultyGroup{adminPassword: selfManagedPassword, designChecks: ",few-sentinels,no-candidate,even-sentinels,quorum-setting"}
	var servers []*testbed.Redis
	var targets []string
	port := bed.Port()
	for k := range 3 {
		options := testbed.RedisOptions{Host: bed.IP(k + 1), Lines: []string{"replica-announce-ip " + bed.IP(k+1)}}
		if k > 0 {
			options.Master = servers[0]
		}
		server, err := bed.Redis(fmt.Sprint("redis", k), options)
		require.NoError(t, err)
		servers, targets = append(servers, server), append(targets, fmt.Sprint(server.Host, ":", port))
		sentinel, err := bed.Sentinel(fmt.Sprint("sentinel", k), testbed.SentinelOptions{Host: server.Host, Lines: []string{
			fmt.Sprintf("sentinel monitor %s %s %d 2", site.Name, servers[0].Host, servers[0].Port), "sentinel down-after-milliseconds " + site.Name + " 3000",
			"sentinel announce-ip " + server.Host, "#gosentinel http " + targets[k],
			"user viewer on >" + selfManagedPassword + " +@all &*", "user admin on >" + selfManagedPassword + " +@all &*",
		}})
		require.NoError(t, err)
		g.sentinels = append(g.sentinels, sentinel)
		_, err = sentinel.Do("SENTINEL", "DEBUG", "info-period", "1000")
		require.NoError(t, err)
		g.hosts = append(g.hosts, &faultyHost{
			t: t, group: g, ip: server.Host, address: server.Addr(), dataDir: filepath.Dir(server.Conf), server: server.Process, sentinel: sentinel.Process, do: server.Do, killServer: server.Kill,
		})
	}
	g.write = func() error {
		address, err := g.sentinels[0].Master(site.Name)
		if err == nil {
			_, err = testbed.Do(address, "", "INCR", "counter")
		}
		return err
	}
	// A Sentinel learns of some rejections only while clients write.
	go func() {
		for t.Context().Err() == nil {
			g.writing.Lock()
			_ = g.write()
			g.writing.Unlock()
			time.Sleep(200 * time.Millisecond)
		}
	}()
	g.views = openViews(t, bed, fixture.WithoutDelays(t, alertRules), g.sentinels[0].Addr(), selfManagedPassword, targets)
	return g
}

func startFromInit(t *testing.T) *faultyGroup {
	m := start(t, site.Options{NoTLS: true}, site.Hardware{FileSystem: disk.Ext4})
	first := m.Hosts[0]
	g := &faultyGroup{machines: m, adminPassword: first.Password("admin")}
	var targets []string
	for _, h := range m.Hosts {
		targets = append(targets, fmt.Sprint(h.IP, ":", h.SentinelHTTPPort))
		g.hosts = append(g.hosts, &faultyHost{
			t: t, group: g, ip: h.IP, address: h.ServerAddr, server: h.Server, sentinel: h.Sentinel, disk: m.Disks[h], killServer: h.Crash,
			do: func(command ...string) (resp.Value, error) { return h.Do(h.ServerAddr, "admin", command...) },
		})
	}
	g.write = func() error {
		c, err := first.Dial(first.ProxyAddr, "app", 2*time.Second)
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Do("SET", "padding", strings.Repeat("x", 9000))
		return err
	}
	g.views = openViews(t, m.Bed, fixture.WithoutDelays(t, alertRules), first.SentinelAddr, first.Password("viewer"), targets)
	return g
}

// runPrinted runs the arguments of a printed command through a shell, as an operator would paste them.
func (g *faultyGroup) runPrinted(arguments string) error {
	cmd := exec.Command("sh", "-c", `"$0" `+arguments, fixture.Programs.Ours)
	cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+g.adminPassword)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", arguments, err, out)
	}
	return nil
}

func (g *faultyGroup) runAsAdmin(arguments string) error {
	return g.runPrinted(arguments + " --profile none --user admin --sentinel " + g.sentinel)
}

func (h *faultyHost) isMaster() bool {
	info, err := h.do("INFO", "replication")
	return err == nil && strings.Contains(info.Str, "role:master")
}

// masterHost first moves the master to the host whose views are open, which stays reachable.
func (g *faultyGroup) masterHost() []*faultyHost {
	fixture.Until(g.t, site.Patience, func() error {
		if g.hosts[0].isMaster() && !g.hosts[1].isMaster() && !g.hosts[2].isMaster() {
			return nil
		}
		err := g.runAsAdmin("failover " + site.Name + " --coordinated --yes --to " + g.hosts[0].address)
		return errors.Join(err, errors.New("the master is on another host"))
	})
	g.await(verdict{}, g.checkStatus)
	return g.hosts[:1]
}

func (g *faultyGroup) bothReplicas() []*faultyHost {
	g.masterHost()
	return g.hosts[1:]
}

func (g *faultyGroup) oneReplica() []*faultyHost { return g.bothReplicas()[1:] }

func (h *faultyHost) admin(command ...string) {
	_, err := h.do(command...)
	require.NoError(h.t, err)
}

func (h *faultyHost) killSentinel() { h.sentinel.Kill() }

func (h *faultyHost) kill() {
	h.killServer()
	h.killSentinel()
}

func (h *faultyHost) start() {
	for _, p := range []*testbed.Process{h.sentinel, h.server} {
		if !p.Running() {
			require.NoError(h.t, p.Start())
		}
	}
}

func (h *faultyHost) changePassword() {
	c, err := testbed.Dial(h.address, "")
	require.NoError(h.t, err)
	defer c.Close()
	for _, command := range [][]string{{"CONFIG", "SET", "requirepass", "other"}, {"CLIENT", "KILL", "TYPE", "normal"}} {
		_, err = c.Do(command...)
		require.NoError(h.t, err)
	}
}

func (h *faultyHost) resetPassword() {
	_, err := testbed.Do(h.address, "other", "CONFIG", "SET", "requirepass", "")
	require.NoError(h.t, err)
}

func (h *faultyHost) blockSnapshot() {
	obstacle := filepath.Join(h.dataDir, "dump.rdb")
	require.NoError(h.t, os.RemoveAll(obstacle))
	require.NoError(h.t, os.Mkdir(obstacle, 0o700))
	h.admin("BGSAVE")
}

// fillDisk writes until a master has failed to append to its file, or until a replica has exited for that reason.
func (h *faultyHost) fillDisk() {
	isMaster := h.isMaster()
	fixture.Until(h.t, site.Patience, func() error {
		h.disk.Fill()
		_ = h.group.write() // the master's disk may be the full one
		info, _ := h.do("INFO", "persistence")
		hasFailed := isMaster && strings.Contains(info.Str, "aof_last_write_status:err")
		if h.server.Running() && !hasFailed {
			return errors.New("the server can still write")
		}
		return nil
	})
}

func (g *faultyGroup) killMasterInMaintenance() []*faultyHost {
	master := g.masterHost()
	// The restart would lose a write after the snapshot, which is a second fault.
	g.writing.Lock()
	defer g.writing.Unlock()
	master[0].admin("SAVE")
	require.NoError(g.t, g.runAsAdmin("maintenance on "+site.Name))
	master[0].killServer()
	g.afterRepair = func() { require.NoError(g.t, g.runAsAdmin("maintenance off "+site.Name)) }
	return master
}

// restartEmpty restarts all servers without their data.
func (g *faultyGroup) restartEmpty() []*faultyHost {
	master := g.masterHost()
	master[0].admin("EVAL", "for i = 1, 100 do redis.call('SET', i, i) end", "0")
	written := time.Now()
	for _, sentinel := range g.sentinels {
		fixture.Until(g.t, site.Patience, func() error { return infoIsNewer(sentinel, written) })
	}
	for _, h := range slices.Backward(g.hosts) {
		h.killServer()
		require.NoError(g.t, os.RemoveAll(filepath.Join(h.dataDir, "dump.rdb")))
	}
	for _, h := range g.hosts {
		h.start()
	}
	return master
}

// infoIsNewer reports an error until a Sentinel has an INFO of the master from after a time.
func infoIsNewer(sentinel *testbed.Sentinel, than time.Time) error {
	elapsed := time.Since(than)
	state, err := sentinel.State(site.Name)
	age, _ := time.ParseDuration(state["info-refresh"] + "ms")
	if err == nil && age >= elapsed {
		return errors.New("the Sentinel's INFO is older")
	}
	return err
}

func (g *faultyGroup) isolateReplica() []*faultyHost {
	replica, m := g.oneReplica(), g.machines
	require.NoError(g.t, m.Network.Split(m.Stacks(m.Hosts[2]), m.Stacks(m.Hosts[:2]...)))
	return replica
}

func (g *faultyGroup) loseNeededReplica() []*faultyHost {
	replica := g.oneReplica()
	g.hosts[0].admin("CONFIG", "SET", "min-replicas-to-write", "2")
	replica[0].killServer()
	g.afterRepair = func() { g.hosts[0].admin("CONFIG", "SET", "min-replicas-to-write", "0") }
	return replica
}
