package outages

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

func (h *faultyHost) changePassword() {
	c, err := testbed.Dial(h.address, "")
	require.NoError(h.t, err)
	defer c.Close()
	for _, command := range [][]string{{"CONFIG", "SET", "requirepass", "other"}, {"CLIENT", "KILL", "TYPE", "normal"}} {
		_, err = c.Do(command...)
		require.NoError(h.t, err)
	}
	h.undo = func() {
		_, err := testbed.Do(h.address, "other", "CONFIG", "SET", "requirepass", "")
		require.NoError(h.t, err)
	}
}

func (h *faultyHost) blockSnapshot() {
	obstacle := filepath.Join(h.dataDir, "dump.rdb")
	require.NoError(h.t, os.RemoveAll(obstacle))
	require.NoError(h.t, os.Mkdir(obstacle, 0o700))
	h.admin("BGSAVE")
	h.undo = func() {
		require.NoError(h.t, os.Remove(obstacle))
		h.admin("SAVE")
	}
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
	h.undo = func() {
		h.disk.Free()
		// A server whose file was damaged sets it aside and exits, and its service manager starts it again.
		fixture.Until(h.t, site.Patience, func() error {
			h.controlProcesses("start", serverUnit)
			info, err := h.do("INFO")
			if !strings.Contains(info.Str, "master_link_status:up") && !h.isMaster() {
				return errors.Join(err, errors.New("the server does not replicate"))
			}
			return nil
		})
	}
}

func (h *faultyHost) killMasterInMaintenance() {
	g := h.group
	// The restart would lose a write after the snapshot, which is a second fault.
	g.writing.Lock()
	defer g.writing.Unlock()
	h.admin("SAVE")
	require.NoError(g.t, g.runAsAdmin("maintenance on --force "+site.Name)) // that snapshot is its only persistence
	h.killServer()
	g.afterRepair = func() { require.NoError(g.t, g.runAsAdmin("maintenance off "+site.Name)) }
}

// restartEmpty restarts all servers without their data.
func (h *faultyHost) restartEmpty() {
	g := h.group
	h.admin("EVAL", "for i = 1, 100 do redis.call('SET', i, i) end", "0")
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

func (h *faultyHost) isolate() {
	network := h.group.machines.Network
	require.NoError(h.t, network.Split([]*netns.Host{h.stack}, network.Rest(h.stack)))
	h.undo = func() { require.NoError(h.t, network.Heal()) }
}

func (h *faultyHost) loseNeededReplica() {
	g := h.group
	g.hosts[0].admin("CONFIG", "SET", "min-replicas-to-write", "2")
	h.killServer()
	g.afterRepair = func() { g.hosts[0].admin("CONFIG", "SET", "min-replicas-to-write", "0") }
}

func (h *faultyHost) exhaustMemory() {
	h.admin("CONFIG", "SET", "maxmemory", "1")
	h.undo = func() { h.admin("CONFIG", "SET", "maxmemory", "1gb") }
}

// processID returns the ID of the server or Sentinel at an address, as the host's shell knows it.
func (h *faultyHost) processID(address string) int64 {
	info, err := h.doAt(address, "INFO", "server")
	require.NoError(h.t, err)
	pid := reply.InfoFields(info.Str).Number("process_id")
	require.Positive(h.t, pid)
	return pid
}

func (h *faultyHost) hangServer() { h.shell(fmt.Sprint("kill -STOP ", h.processID(h.address))) }

// freezeProxy stops the Sentinel's only child.
func (h *faultyHost) freezeProxy() {
	children := strings.Fields(h.shell(fmt.Sprintf("cat /proc/%d/task/*/children", h.processID(h.sentinelAddress))))
	require.Len(h.t, children, 1)
	h.shell("kill -STOP " + children[0])
}

// fillProxy connects as many clients as a small proxy accepts.
func (h *faultyHost) fillProxy() {
	h.mu.Lock()
	defer h.mu.Unlock()
	fixture.Until(h.t, site.Patience, func() error {
		for len(h.clients) < smallProxyClients {
			c, err := h.dial(h.proxyAddress, "app", writeTimeout)
			if err != nil {
				return err
			}
			h.clients = append(h.clients, c)
		}
		return nil
	})
	h.undo = func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, c := range h.clients {
			c.Close()
		}
		h.clients = nil
	}
	h.t.Cleanup(h.undo)
}

// occupyProxyPort takes the proxy's port during a restart of the Sentinel.
func (h *faultyHost) occupyProxyPort() {
	h.systemctl("stop", sentinelUnit)
	var listener net.Listener
	fixture.Until(h.t, site.Patience, func() (err error) {
		require.NoError(h.t, h.stack.Within(func() { listener, err = net.Listen("tcp", h.proxyAddress) }))
		return err
	})
	h.undo = func() { listener.Close() }
	h.t.Cleanup(h.undo)
	h.systemctl("start", sentinelUnit)
}

// reachMaxClients makes the server refuse every new connection.
func (h *faultyHost) reachMaxClients() { h.limitClients() }

// loseConnectionsAtMaxClients also makes the proxies need new connections.
func (h *faultyHost) loseConnectionsAtMaxClients() {
	_, err := h.limitClients().Do("CLIENT", "KILL", "USER", "app")
	require.NoError(h.t, err)
}

// limitClients returns the connection that has set the limit.
func (h *faultyHost) limitClients() *testbed.Client {
	c, err := h.dial(h.address, "admin", adminTimeout)
	require.NoError(h.t, err)
	h.t.Cleanup(func() { c.Close() })
	limit := func(clients string) {
		_, err := c.Do("CONFIG", "SET", "maxclients", clients)
		require.NoError(h.t, err)
	}
	limit("1")
	h.undo = func() { limit("1000") }
	return c
}

func (h *faultyHost) pauseWrites() {
	h.admin("CLIENT", "PAUSE", "3600000", "WRITE")
	h.undo = func() { h.admin("CLIENT", "UNPAUSE") }
}

// expireCertificate stands in for the passing of time. Package production runs the commands that renew it.
func (h *faultyHost) expireCertificate() {
	install := func(certificate string) {
		h.shell(fmt.Sprintf("cd %s && cp -p tls.crt draft && echo %s | base64 -d >draft && mv draft tls.crt", h.configDir, base64.StdEncoding.EncodeToString([]byte(certificate))))
	}
	valid := h.generated("tls.crt")
	install(certificateUntil(h.t, h.generatedDir, time.Now().Add(-time.Minute)))
	h.undo = func() { install(valid) }
}

// advanceClock sets the Sentinel's wall clock an hour ahead. The server and certificate checks keep the machine's time.
func (h *faultyHost) advanceClock() {
	file := filepath.Join(h.stateDir, fixture.ClockOffsetFile)
	h.shell("printf 3600 >" + file + " && chmod a+r " + file)
	h.undo = func() { h.shell("rm " + file) }
}

// protectState makes the Sentinel's directory immutable, because root ignores permissions.
func (h *faultyHost) protectState() {
	h.shell("chattr +i " + h.stateDir + " " + h.stateDir + "/state.conf")
	h.undo = func() { h.shell("chattr -i " + h.stateDir + " " + h.stateDir + "/state.conf") }
}

// failSave is protectState followed by an attempt to save.
func (h *faultyHost) failSave() {
	h.protectState()
	_, err := h.doAt(h.sentinelAddress, "SENTINEL", "FLUSHCONFIG")
	require.Error(h.t, err)
}
