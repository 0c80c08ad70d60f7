package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// httpShows returns an error unless a GET on a new connection has the status and all the texts.
func httpShows(url string, status int, texts ...string) error {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		return fmt.Errorf("GET %s: status %d (error: %v): %s", url, response.StatusCode, err, body)
	}
	for _, text := range texts {
		if !strings.Contains(string(body), text) {
			return fmt.Errorf("GET %s: no %q in %s", url, text, body)
		}
	}
	return nil
}

func awaitHTTP(t *testing.T, url string, status int, texts ...string) {
	t.Helper()
	fixture.Until(t, patience, func() error { return httpShows(url, status, texts...) })
}

// Rule: P-114.
func TestProbesAndMetrics(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	web := address(l.bed)
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--drain", longest, "--http", web)
	awaitHTTP(t, web+"/livez", 200)
	awaitHTTP(t, web+"/readyz", 503, "[-]server no master is known", "[-]lease ")
	require.NoError(t, httpShows(web+"/api/v1/masters", 404))
	master := l.up(t)
	awaitHTTP(t, web+"/readyz?verbose", 200, "[+]server ok", "[+]lease ok") // although no client has written

	c := d.client(t)
	text(t, c, "SET", "key", "value")
	_, err := c.Do("INCR", "key")
	require.Error(t, err)
	awaitHTTP(t, web+"/metrics", 200, "\ngosentinel_proxy_requests_total 3\n", // with the fixture's QUIT
		"\ngosentinel_proxy_errors_total{source=\"server\"} 1\n", "\ngosentinel_proxy_client_connections{endpoint=\"main\"} 1\n",
		"\ngosentinel_proxy_topology_sources 1\n", "\ngosentinel_proxy_request_duration_seconds_bucket{le=\"0.001\"} ", "\ngo_goroutines ")

	master.Signal(syscall.SIGSTOP)
	awaitHTTP(t, web+"/readyz", 503, "[-]server master "+master.Addr()+" is unavailable")
	master.Signal(syscall.SIGCONT)
	l.sentinel.Kill()
	awaitHTTP(t, web+"/readyz", 503, "[-]lease ")
	awaitHTTP(t, web+"/readyz?exclude=lease", 200)

	text(t, c, "WATCH", "key") // keeps the proxy draining
	d.Signal(syscall.SIGTERM)
	awaitHTTP(t, web+"/readyz?exclude=lease", 503, "[-]stopping ")
	awaitHTTP(t, web+"/livez", 200)
}

// No HTTP request fails during a hot restart.
//
// Rule: P-112, P-114.
func TestProbesInClusterModeAndThroughHotRestart(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes, web := shards(t, bed, 0), address(bed)
	d := openCluster(t, bed, "--cluster", nodes[0].Addr(), "--http", web, "--control", controlSocket(bed))
	awaitHTTP(t, web+"/readyz?verbose", 200, "[+]cluster ok", "[+]server ok")
	stop, result := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			select {
			case <-stop:
				result <- nil
				return
			default:
				err = httpShows(web+"/livez?exclude=loop", 200)
			}
		}
		result <- err
	}()
	d.restartAs(t, bed, bed.Programs.Ours, "second")
	close(stop)
	require.NoError(t, <-result)
	awaitHTTP(t, web+"/metrics", 200, "\ngosentinel_proxy_topology_sources 3\n")
	nodes[1].Kill()
	nodes[2].Kill()
	awaitHTTP(t, web+"/readyz", 503, "[-]cluster no master accepts writes")
}

// Rule: P-14, P-114.
func TestNotReadyInFrontOfTheWrongServer(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	master, web := l.up(t), address(l.bed)
	wrong, err := l.bed.Redis("wrong", testbed.RedisOptions{})
	require.NoError(t, err)
	open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--map", master.Addr(), wrong.Addr(), "--http", web)
	awaitHTTP(t, web+"/readyz", 503, "another run ID")
}
