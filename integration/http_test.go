package integration

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// httpCheck requests url on a new connection and fails unless the response has that status and contains text.
func httpCheck(config *tls.Config, url string, status int, text string) (body string, err error) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	r, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	data, err := io.ReadAll(r.Body)
	if body = string(data); err == nil && (r.StatusCode != status || !strings.Contains(body, text)) {
		err = fmt.Errorf("%s: got %d %q, want %d with %q", url, r.StatusCode, body, status, text)
	}
	return body, err
}

func awaitHTTP(t *testing.T, config *tls.Config, url string, status int, text string) (body string) {
	t.Helper()
	fixture.Until(t, time.Minute, func() (err error) {
		body, err = httpCheck(config, url, status, text)
		return err
	})
	return body
}

// Rule: O-16, O-19, O-25.
func TestOnlyProbesNeedNoClientCertificate(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	ca := must(testbed.Issue(t.TempDir(), testbed.CATemplate("ca"), nil))
	own := must(testbed.Issue(t.TempDir(), x509.Certificate{}, ca))
	untrusted := must(testbed.Issue(t.TempDir(), x509.Certificate{}, must(testbed.Issue(t.TempDir(), testbed.CATemplate("ca"), nil))))
	port := bed.Port()
	must(bed.Sentinel("s", testbed.SentinelOptions{Lines: []string{
		fmt.Sprint("tls-port ", bed.Port()), "tls-cert-file " + own.CertFile, "tls-key-file " + own.KeyFile, "tls-ca-cert-file " + ca.CertFile,
		fmt.Sprintf("sentinel monitor orders 127.0.0.1 %d 2", bed.Port()), "sentinel down-after-milliseconds orders 200", fmt.Sprint("#gosentinel http ", port),
	}}))
	url, kubelet := fmt.Sprint("https://127.0.0.1:", port), &tls.Config{InsecureSkipVerify: true}
	awaitHTTP(t, kubelet, url+"/livez", 200, "ok")
	awaitHTTP(t, kubelet, url+"/readyz", 200, "ok")
	require.NotContains(t, awaitHTTP(t, kubelet, url+"/healthz", 503, "[-]masters"), "orders")
	awaitHTTP(t, own.Client(), url+"/healthz", 503, "[-]masters orders")
	for _, path := range []string{"/", "/assets/x", "/metrics", "/master/orders", "/replica/orders", "/api/v1/", "/api/v1/masters", "/api/v1/events", "/livez/x"} {
		must(httpCheck(kubelet, url+path, 403, "client certificate is required"))
	}
	_, err := httpCheck(untrusted.Client(), url+"/metrics", 200, "")
	require.ErrorContains(t, err, "Get ", "the handshake must fail")

	promtool, err := exec.LookPath("promtool")
	fixture.Needs(t, err == nil, "promtool")
	check := exec.Command(promtool, "check", "metrics")
	check.Stdin = strings.NewReader(awaitHTTP(t, own.Client(), url+"/metrics", 200, `expiry_timestamp_seconds{use="client"}`))
	out, _ := check.CombinedOutput() // it exits with 3 for the one name that is redis_exporter's
	require.Regexp(t, `^(redis_sentinel_master_setting_down_after_milliseconds .*\n)+$`, string(out))
}

// A Sentinel with the wrong password is never ready, and leaves the others ready. So does an outage.
//
// Rule: O-19.
func TestReadinessStopsAtARejectedPassword(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	master := must(bed.Redis("master", testbed.RedisOptions{}))
	start := func(name, pass string) (*testbed.Sentinel, string) {
		port := bed.Port()
		return must(bed.Sentinel(name, testbed.SentinelOptions{Pass: pass, Lines: []string{
			fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds mm 1000", fmt.Sprint("#gosentinel http ", port),
		}})), fmt.Sprintf("http://127.0.0.1:%d/readyz", port)
	}
	first, firstURL := start("first", "old")
	awaitHTTP(t, nil, firstURL, 200, "ok")
	second, secondURL := start("second", "old")
	awaitHTTP(t, nil, firstURL+"?quorum", 200, "ok")
	_, changedURL := start("changed", "new")
	awaitHTTP(t, nil, changedURL, 503, "[-]peers mm: this Sentinel's credentials are rejected by 2 of 3")
	awaitHTTP(t, nil, changedURL+"?exclude=peers", 200, "ok")
	fixture.Logged(t, first.Process, "NOAUTH")
	awaitHTTP(t, nil, secondURL, 200, "ok")

	second.Kill()
	awaitHTTP(t, nil, firstURL+"?quorum", 503, "NOQUORUM 1")
	awaitHTTP(t, nil, firstURL, 200, "ok")
	first.Kill()
	awaitHTTP(t, nil, changedURL, 200, "ok")
}

// Checks find servers by IP although the Sentinel announces names, accept a current
// replica of a busy master, and reject a frozen one.
//
// Rule: O-20, O-21, O-22.
func TestBalancerChecksWithHostNamesUnderLoad(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	master := must(bed.Redis("master", testbed.RedisOptions{Lines: []string{"repl-diskless-sync-delay 0"}}))
	replica := must(bed.Redis("replica", testbed.RedisOptions{Master: master}))
	port := bed.Port()
	s := must(bed.Sentinel("s", testbed.SentinelOptions{Lines: []string{
		"sentinel resolve-hostnames yes", "sentinel announce-hostnames yes", fmt.Sprintf("sentinel monitor mm localhost %d 1", master.Port),
		"sentinel down-after-milliseconds mm 120000", fmt.Sprint("#gosentinel http ", port),
	}}))
	must(s.Do("SENTINEL", "DEBUG", "INFO-PERIOD", "500"))
	url := fmt.Sprint("http://127.0.0.1:", port)
	for _, host := range []string{"127.0.0.1", "localhost"} {
		awaitHTTP(t, nil, fmt.Sprintf("%s/master/mm?addr=%s:%d", url, host, master.Port), 200, "localhost")
		awaitHTTP(t, nil, fmt.Sprintf("%s/read-only/mm?addr=%s:%d", url, host, master.Port), 200, "")
		awaitHTTP(t, nil, fmt.Sprintf("%s/replica/mm?addr=%s:%d", url, host, replica.Port), 200, "")
		awaitHTTP(t, nil, fmt.Sprintf("%s/master/mm?addr=%s:%d", url, host, replica.Port), 503, "is not the master")
	}
	value := strings.Repeat("x", 100_000)
	underLoad := func(status int, text string, lasting time.Duration) {
		since := time.Now()
		fixture.Until(t, time.Minute, func() error {
			_, _ = master.Do("SET", "k", value) // a write that times out on a busy machine is only less load
			if _, err := httpCheck(nil, url+"/replica/mm?lag=50kb&addr="+replica.Addr(), status, text); err != nil {
				since = time.Now()
				return err
			}
			if time.Since(since) < lasting {
				return fmt.Errorf("status %d has not lasted for %v", status, lasting)
			}
			return nil
		})
	}
	underLoad(200, "", 2*time.Second)
	replica.Signal(syscall.SIGSTOP)
	underLoad(503, "replication lag of", 0)
	replica.Signal(syscall.SIGCONT)
	underLoad(200, "", 0)
}
