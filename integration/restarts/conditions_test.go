package restarts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// awaitFinding waits until the Sentinels of hosts have a finding that contains want or, for "", none with that code.
func awaitFinding(s *site.Site, hosts []*site.Host, code, want string) (text string) {
	for _, h := range hosts {
		s.Await(func() error {
			rows, err := h.Do(h.SentinelAddr, "admin", "SENTINEL", "FINDINGS")
			text = ""
			for _, row := range rows.Elems {
				finding := reply.FieldsOf(row)
				if finding["code"] == code {
					text += finding["text"]
				}
			}
			if !strings.Contains(text, want) || (want == "" && text != "") {
				return fmt.Errorf("%s on %s is %q instead of %q", code, h.IP, text, want)
			}
			return err
		})
	}
	return text
}

// Rule: M-26.
func TestRejectedReloadIsAFinding(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	s := site.Start(t, fixture.Bed(t), site.Options{})
	h := s.Hosts[0]
	config, password := h.Read("server.conf"), h.Password("app")
	for _, edit := range []struct{ file, text, want string }{
		{"server.conf", config + "maxmemroy 1gb\n", "maxmemroy"},
		{"server.conf", config + password + "\n", "***"},
		{"server.conf", config + "requirepass=" + password + "\n", "***"},
		{"app.pass", "", "app.pass"},
		{"tls.crt", "not a certificate", "TLS certificates"},
	} {
		working := h.Read(edit.file)
		h.Write(edit.file, edit.text)
		text := awaitFinding(s, s.Hosts, "reload-rejected", edit.want)
		require.Contains(t, text, h.ServerAddr)
		require.NotContains(t, strings.ToLower(text), strings.ToLower(password))
		h.Write(edit.file, working)
		awaitFinding(s, s.Hosts, "reload-rejected", "")
	}
}

// Rule: M-26.
func TestPrintedRepairsWork(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, ServerLines: []string{"appendfsync always"}})
		master, replicas := s.Roles()
		for _, h := range s.Hosts {
			h.AwaitInfo("aof_rewrite_scheduled", "0")
			h.AwaitInfo("aof_rewrite_in_progress", "0")
		}
		master.Admin("SET", "k", "v")
		for _, h := range replicas {
			h.Admin("EVAL", "assert(redis.call('GET', KEYS[1]))", "1", "k")
			h.Crash()
		}
		master.Crash()
		failToStart := func(h *site.Host, want string) string {
			require.NoError(t, h.Server.Start())
			require.True(t, h.Server.Wait(patience))
			return awaitFinding(s, s.Hosts, "start-failed", h.ServerAddr+" "+want)
		}
		for _, edit := range []struct{ file, text, want string }{
			{"server.conf", master.Read("server.conf") + "maxmemroy 1\n", "cannot start until its configuration is corrected"},
			{"app.pass", "", "was not started: cannot read a password file"},
		} {
			working := master.Read(edit.file)
			master.Write(edit.file, edit.text)
			failToStart(master, edit.want)
			master.Write(edit.file, working)
		}
		// The master moves its data away, and a replica repairs its file.
		for k, h := range []*site.Host{master, replicas[0]} {
			appendTo(t, lastAppendOnly(t, h.Data), lostBlock+setCommand)
			commands := strings.Split(failToStart(h, "cannot load its damaged file"), "`")
			h.AwaitOutput("cannot load its damaged file", "explain", site.Name)
			require.NotContains(t, h.AwaitOutput("[start-failed]", "status", site.Name), "--force")
			repair := exec.Command("sh", "-c", commands[1+2*k])
			repair.Env = append(os.Environ(), "PATH="+filepath.Dir(server.Redis)+":"+os.Getenv("PATH"))
			repair.Stdin = strings.NewReader("y\n")
			out, err := repair.CombinedOutput()
			require.NoError(t, err, "%s: %s", repair, out)
			require.NoError(t, h.Server.Start())
			awaitFinding(s, s.Hosts, "start-failed", "")
		}
		s.StartMissing()
		s.AwaitHealthy()
		require.Equal(t, "v", master.Admin("GET", "k").Str)
	})
}
