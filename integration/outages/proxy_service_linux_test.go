package outages

import (
	"errors"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// Each proxy has another fault, although the master replies to the Sentinels. None causes a failover.
//
// Rule: O-146.
func TestProxiesThatDoNotServeAreReported(t *testing.T) {
	t.Parallel()
	const maxClients = 4
	s := site.Generate(t, fixture.Bed(t), site.Options{})
	full, frozen, waiting := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	full.Append("sentinel.conf", "#gosentinel proxy app max-clients "+strconv.Itoa(maxClients))
	s.Launch()
	s.AwaitHealthy()
	master, _ := s.Roles()

	var releases []func() error
	s.Await(func() error {
		client, err := full.Connect()
		if err != nil {
			return err
		}
		t.Cleanup(func() { client.Close() })
		releases = append(releases, client.Close)
		if len(releases) < maxClients {
			return errors.New("the proxy is not full yet")
		}
		return nil
	})
	started := regexp.MustCompile(`process (\d+) serves`).FindStringSubmatch(frozen.Sentinel.Tail(1 << 20))
	require.NotNil(t, started)
	pid, err := strconv.Atoi(started[1])
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	defer syscall.Kill(pid, syscall.SIGCONT)
	writer, err := waiting.Connect()
	require.NoError(t, err)
	defer writer.Close()
	_, err = writer.Do("SET", "key", "before")
	require.NoError(t, err)
	master.Admin("CLIENT", "PAUSE", "600000", "WRITE")
	require.NoError(t, writer.Send("SET", "key", "during"))

	for h, cause := range map[*site.Host]string{full: "max-clients of 4", frozen: "does not respond", waiting: "CLIENT PAUSE"} {
		output := h.AwaitOutput(cause, "status", "--sentinel", h.SentinelAddr)
		require.Contains(t, output, "[proxy-error]")
		var exit *exec.ExitError
		require.ErrorAs(t, h.Command("status", "--sentinel", h.SentinelAddr).Run(), &exit)
		require.Equal(t, 1, exit.ExitCode())
	}

	master.Admin("CLIENT", "UNPAUSE")
	require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
	for _, release := range releases {
		require.NoError(t, release())
	}
	for _, h := range s.Hosts {
		s.Await(func() error {
			output, _ := h.Command("status", "--sentinel", h.SentinelAddr).CombinedOutput() // the text decides
			if strings.Contains(string(output), "proxy-error") || !strings.Contains(string(output), "masters ready: 1 of 1") {
				return errors.New(string(output))
			}
			return nil
		})
		require.NotContains(t, h.Sentinel.Tail(1<<24), "+switch-master")
	}
}
