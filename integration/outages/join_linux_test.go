package outages

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// Rule: M-56, M-57.
func TestHostWithoutStateRecordsNoFailover(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Generate(t, fixture.Bed(t), site.Options{NoTLS: true})
	for _, h := range s.Hosts {
		h.Write("record", "#!/bin/sh\necho \"$*\" >> "+h.Path("calls")+"\n")
		require.NoError(t, os.Chmod(h.Path("record"), 0o700))
		h.Append("sentinel.conf", "sentinel notification-script mymaster "+h.Path("record"), "sentinel client-reconfig-script mymaster "+h.Path("record"))
	}
	s.Launch()
	s.AwaitHealthy()
	switchTo(s, s.Hosts[1])
	added := s.Hosts[2]
	stopHost(t, added)
	for _, h := range s.Hosts[:2] {
		awaitScripts(s, h)
	}
	for _, path := range []string{added.Data, added.Path("state.conf")} {
		files, err := filepath.Glob(path + "*")
		require.NoError(t, err)
		for _, file := range files {
			require.NoError(t, os.RemoveAll(file))
		}
	}
	require.NoError(t, os.Mkdir(added.Data, 0o700))
	for _, h := range s.Hosts {
		h.Write("calls", "")
	}

	s.StartMissing()
	s.AwaitHealthy()
	for _, h := range s.Hosts {
		awaitScripts(s, h)
		for call := range strings.Lines(h.Read("calls")) {
			assert.Regexp(t, "^.sdown (slave|sentinel) ", call, "only the host's absence is an event on %s", h.IP)
		}
	}
	history, err := added.Do(added.SentinelAddr, "admin", "SENTINEL", "HISTORY", site.Name)
	require.NoError(t, err)
	assert.NotContains(t, fmt.Sprint(history), "switched")
	const lastSwitch = `(?m)^gosentinel_master_last_switch_timestamp_seconds\S* [1-9].*`
	require.Empty(t, regexp.MustCompile(lastSwitch).FindString(scrapeSentinel(t, added)))

	switchTo(s, s.Hosts[0])
	for _, h := range s.Hosts {
		s.Await(func() error {
			calls := h.Read("calls")
			if !strings.Contains(calls, "+switch-master") || !strings.Contains(calls, " start ") {
				return fmt.Errorf("%s has not run both scripts: %s", h.IP, calls)
			}
			return nil
		})
	}
}

func awaitScripts(s *site.Site, h *site.Host) {
	s.Await(func() error {
		info, err := h.Do(h.SentinelAddr, "admin", "INFO")
		if !strings.Contains(info.Str, "sentinel_scripts_queue_length:0") {
			return errors.Join(errors.New("scripts are queued"), err)
		}
		return nil
	})
}

func scrapeSentinel(t *testing.T, h *site.Host) string {
	response, err := http.Get(fmt.Sprintf("http://viewer:%s@127.0.0.1:%d/metrics", h.Password("viewer"), h.SentinelHTTPPort))
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode)
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(text)
}
