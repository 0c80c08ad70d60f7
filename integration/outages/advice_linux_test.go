package outages

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
)

// Each kind of group from init gives advice that fits it, and following the advice ends the finding.
//
// Rule: O-142, O-143, O-144.
func TestAdviceInAGroupFromInit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		options site.Options
		effect  string // of a dead host
	}{
		"synchronous": {site.Options{}, "the loss of one more server would stop the group"},
		// The line is doctor's advice for this group.
		"asynchronous": {site.Options{Async: true, ServerLines: []string{"min-replicas-to-write 1"}}, "a failover is still possible"},
		"witness":      {site.Options{Witness: true}, "no replica can be promoted"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixture.NeedsRedis(t)
			s := site.Start(t, fixture.Bed(t), tc.options)
			expectCleanStart(t, s)
			stopAndStartHost(t, s, tc.effect)
			expireAndRenew(t, s)
		})
	}
}

// awaitSuccess repeats a command on the first host until it exits with 0, and returns its output.
func awaitSuccess(s *site.Site, args ...string) (text string) {
	s.Await(func() error {
		out, err := s.Hosts[0].Command(args...).CombinedOutput()
		text = string(out)
		if err != nil {
			return fmt.Errorf("%q: %w: %s", args, err, out)
		}
		return nil
	})
	return text
}

func expectCleanStart(t *testing.T, s *site.Site) {
	// The skipped checks depend on the load of the machine, or on sharing one host.
	require.NotContains(t, awaitSuccess(s, "doctor", "--fail-on", "warning", "--skip", "tilt,clock,one-host"), "replicaof")
	require.Contains(t, awaitSuccess(s, "history", "-o", "json"), `"startup"`)
	lines := func(format string) int { return strings.Count(awaitSuccess(s, "history", "-o", format), "\n") }
	require.Less(t, lines("table"), lines("wide"))
}

func stopAndStartHost(t *testing.T, s *site.Site, effect string) {
	master, replicas := s.Roles()
	dead := replicas[0]
	dead.Sentinel.Signal(syscall.SIGKILL)
	dead.Crash()
	out := master.AwaitOutput("replica "+dead.ServerAddr+" and Sentinel "+dead.SentinelAddr+" are down: Connection refused [replica-down] [peer-down] Effect: "+effect, "status")
	require.Contains(t, out, "`gosentinel init mymaster --remove "+dead.IP+"`")
	require.NotContains(t, strings.ToLower(out), "forget")
	require.NotContains(t, out, "cannot connect to replica "+dead.ServerAddr)
	master.AwaitOutput(`"code": "peer-down"`, "status", "-o", "json")
	s.StartMissing()
	awaitSuccess(s, "status")
}

func expireAndRenew(t *testing.T, s *site.Site) {
	first, peer := s.Hosts[0], s.Hosts[1]
	root := filepath.Dir(first.Dir)
	setExpiry(t, peer, time.Now().Add(time.Hour))
	out := first.AwaitOutput(peer.SentinelAddr+": the TLS certificate expires on", "status")
	require.Error(t, first.Command("status").Run())
	s.Await(func() error {
		if !strings.Contains(scrape(t, peer), `code="tls-expiry"`) {
			return errors.New("the metrics and the dashboard lack the finding")
		}
		return nil
	})

	setExpiry(t, peer, time.Now().Add(-time.Minute))
	expired := first.AwaitOutput("certificate has expired", "status", "--sentinel", peer.SentinelAddr)
	require.Contains(t, expired, "--renew")
	require.NotContains(t, expired, "--cacert")

	renew := fixture.PrintedCommands(out)
	require.Equal(t, []string{"gosentinel init mymaster --renew", "gosentinel apply mymaster"}, renew, out)
	awaitSuccess(s, append(strings.Fields(renew[0])[1:], "--dir", root)...)
	// This stands in for apply, which needs ssh and systemd. Package production runs both commands.
	for _, file := range []string{"tls.key", "tls.crt"} {
		paths, err := filepath.Glob(filepath.Join(root, "renewed", "*", filepath.Base(peer.Dir), file))
		require.NoError(t, err)
		require.Len(t, paths, 1)
		text, err := os.ReadFile(paths[0])
		require.NoError(t, err)
		peer.Write(file, string(text))
	}
	peer.ReissueCertificate(root) // init knows the host by another address
	awaitSuccess(s, "status", "--sentinel", peer.SentinelAddr)
}

func setExpiry(t *testing.T, h *site.Host, end time.Time) {
	h.Write("tls.crt", certificateUntil(t, h.Dir, end))
}

// certificateUntil reissues the certificate in a host's directory from init as one that was valid for a year.
func certificateUntil(t *testing.T, dir string, end time.Time) string {
	ca, err := tls.LoadX509KeyPair(filepath.Join(dir, "ca.crt"), filepath.Join(filepath.Dir(dir), "private", "ca.key"))
	require.NoError(t, err)
	own, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	require.NoError(t, err)
	own.Leaf.NotBefore, own.Leaf.NotAfter = end.AddDate(-1, 0, 0), end
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// scrape returns the metrics of a host's Sentinel.
func scrape(t *testing.T, h *site.Host) string {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: h.TLS(), DisableKeepAlives: true}, Timeout: site.Patience}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprint("https://127.0.0.1:", h.SentinelHTTPPort, "/metrics"), nil)
	require.NoError(t, err)
	request.SetBasicAuth("viewer", h.Password("viewer"))
	response, err := client.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(text)
}
