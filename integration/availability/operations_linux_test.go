package availability

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// Rule: M-50.
func TestSupervisorReloadsItsConfiguration(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := site.Start(t, fixture.BedOf(t, server), site.Options{IPs: []string{"127.0.0.1"}})
		h := s.Hosts[0]
		original, pid := h.Read("server.conf"), h.Number("process_id")
		for bad, reason := range map[string]string{"requirpass hunter2": "requirpass: ", "user x on hunter2": "user: "} {
			h.Write("server.conf", original+"maxmemory 320mb\n"+bad+"\n")
			fixture.Logged(t, h.Server, reason)
			require.Zero(t, h.Number("maxmemory"))
			require.NotContains(t, h.Server.Tail(1000), "hunter2")
		}
		h.Write("server.conf", original+"maxmemory 320mb\ndatabases 20\nuser billing on >secret +ping\n")
		fixture.Logged(t, h.Server, "only after a restart\" settings=databases")
		require.EqualValues(t, 20<<20, h.Number("repl_backlog_size"))
		h.Admin("AUTH", "billing", "secret")
		h.Write("server.conf", original)
		h.AwaitInfo("maxmemory", "0")

		socket := filepath.Join(s.Bed.Dir, "0.sock")
		require.NoError(t, os.Chtimes(socket, time.Unix(1, 0), time.Unix(1, 0)))
		require.Eventually(t, func() bool {
			info, err := os.Stat(socket)
			return err == nil && info.ModTime().Unix() > 1
		}, site.Patience, pace, "a cleaner would delete the socket")
		require.NotContains(t, testbed.Texts(h.Admin("ACL", "USERS")), "billing")
		require.Equal(t, pid, h.Number("process_id"))
		require.NoError(t, os.Remove(socket))
		h.AwaitOutput("has been deleted", "ready")
	})
}

// get requests a route of a host's Sentinel over HTTPS as the user viewer.
func get(t *testing.T, h *site.Host, route, password string) (int, string) {
	address := regexp.MustCompile(`#gosentinel http (\S+)`).FindStringSubmatch(h.Read("sentinel.conf"))[1]
	client := http.Client{Transport: &http.Transport{TLSClientConfig: h.TLS(), DisableKeepAlives: true}}
	response, err := client.Get("https://viewer:" + password + "@" + address + route)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(body)
}

// Rule: M-53, M-54.
func TestMonitoringSeesTheServers(t *testing.T) {
	t.Parallel()
	s := site.Start(t, fixture.Bed(t), site.Options{ServerLines: []string{"maxmemory 8mb"}})
	longDownAfter := strconv.FormatInt(fixture.LongDownAfter.Milliseconds(), 10)
	for _, each := range s.Hosts {
		require.NotContains(t, each.Sentinel.Tail(1000), "-failover-abort-no-good-slave", "the first start")
		_, err := each.Do(each.SentinelAddr, "admin", "SENTINEL", "SET", site.Name, "down-after-milliseconds", longDownAfter)
		require.NoError(t, err)
	}
	h, _ := s.Roles()
	status, _ := get(t, h, "/api/v1/proxies", "wrong")
	require.Equal(t, http.StatusUnauthorized, status)
	status, _ = get(t, h, "/api/v1/proxies", h.Password("viewer"))
	require.Equal(t, http.StatusOK, status)
	_, err := h.Do(h.ProxyAddr, "app", "CLIENT", "LIST") // an RQ worker starts with this
	require.NoError(t, err)

	h.Admin("EVAL", "for i = 1, 9000 do redis.call('SET', i, string.rep('x', 1000)) end", "0")
	h.AwaitOutput("has reached maxmemory", "status")
	require.Error(t, h.Command("status").Run())
	h.AwaitOutput("has reached maxmemory", "doctor", "--check", "memory")
	s.Await(func() error {
		_, metrics := get(t, h, "/metrics", h.Password("viewer"))
		if !strings.Contains(metrics, `gosentinel_master_out_of_memory{master_name="mymaster"} 1`) {
			return errors.New("the metric is not set")
		}
		return nil
	})
	h.Admin("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	require.Contains(t, h.AwaitOutput("has evicted", "status", site.Name), "of 8 MiB")
	s.Await(func() error { return h.Command("status").Run() })
	h.AwaitOutput("maxmemory-policy is", "doctor", "--check", "server-drift")
}

// Rule: R-8.
func TestSentinelWithAFullDiskRepliesToDiagnostics(t *testing.T) {
	t.Parallel()
	s := site.Generate(t, fixture.Bed(t), site.Options{NoTLS: true})
	full, disk := s.Hosts[0], t.TempDir()
	err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=256k,mode=700")
	fixture.Needs(t, err == nil, "permission to mount a small file system")
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(disk, syscall.MNT_DETACH)) })
	full.Write("sentinel.conf", strings.Replace(full.Read("sentinel.conf"), full.Path("state.conf"), disk+"/state.conf", 1))
	// A directory in its place leaves the Sentinel without the reserve that lets it save on a full disk.
	require.NoError(t, os.Mkdir(disk+"/state.conf.gosentinel-reserve", 0o700))
	s.Launch()
	s.AwaitHealthy()
	master, _ := s.Roles()
	// A write that is running may free a block again.
	s.Await(func() error {
		require.Error(t, os.WriteFile(disk+"/fill", make([]byte, 1<<20), 0o600))
		_, err := full.Do(full.SentinelAddr, "admin", "SENTINEL", "FLUSHCONFIG")
		if err == nil {
			return errors.New("the disk is not full")
		}
		return nil
	})
	full.AwaitOutput("replaced", "failover", site.Name, "--yes")
	master.AwaitInfo("role", "slave")
	require.NotContains(t, full.AwaitOutput("cannot be written", "explain", site.Name, "--only", "--sentinel", full.SentinelAddr), "voted")
	require.Contains(t, full.AwaitOutput("space left", "status"), "masters ready")
}
