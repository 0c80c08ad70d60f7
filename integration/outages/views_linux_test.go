package outages

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/page"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

var screenshots = flag.String("screenshots", "", "save the dashboard of each condition in this `directory`")

const alertRules = "../../deploy/prometheus/gosentinel.rules.yml"

// views are the four views of one deployment, as the user viewer has them.
type views struct {
	t                  *testing.T
	sentinel, password string
	caFile             string // "" without TLS
	browser            context.Context
	prometheus         *fixture.Prometheus
}

// verdict is what the views must show. The zero value is a healthy deployment.
type verdict struct {
	finding string // its code
	doctor  string // a part of doctor's output
	alerts  []string
}

// openViews takes the HTTP addresses of all Sentinels. The first is that of sentinel.
func openViews(t *testing.T, bed *testbed.Bed, rules, sentinel, password string, targets []string) *views {
	return openTLSViews(t, bed, rules, sentinel, password, "", targets)
}

// openTLSViews is openViews for a deployment that uses TLS if caFile is not "".
func openTLSViews(t *testing.T, bed *testbed.Bed, rules, sentinel, password, caFile string, targets []string) *views {
	scheme := "http"
	if caFile != "" {
		scheme = "https"
	}
	list, err := json.Marshal(targets)
	require.NoError(t, err)
	job := fmt.Sprintf("[{job_name: gosentinel, scheme: %s, tls_config: {ca_file: %q}, basic_auth: {username: viewer, password: %q}, static_configs: [{targets: %s}]}]",
		scheme, caFile, password, list)
	prometheus := fixture.StartPrometheus(t, bed, rules, job)

	ip, _, _ := net.SplitHostPort(targets[0])
	browser, stop, err := page.StartChromium(ip)
	fixture.Needs(t, !errors.Is(err, exec.ErrNotFound), "chromium")
	require.NoError(t, err)
	t.Cleanup(stop)
	logIn := chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		headers := network.Headers{"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte("viewer:"+password))}
		_, err := cdp.Call(ctx, tab, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: headers})
		if err != nil {
			return err
		}
		// The browser does not know the group's CA. Prometheus and the commands verify the certificates.
		_, err = cdp.Call(ctx, tab, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
		return err
	})
	// Chromium aborts its pending requests when another test adds a network interface.
	fixture.Until(t, site.Patience, func() error {
		err := chromedp.Do(browser, logIn, chromedp.Navigate(scheme+"://"+targets[0]))
		if err != nil {
			return err
		}
		rendered, err := chromedp.Run(browser, chromedp.Evaluate[bool](`document.body.innerText.trim() !== ''`))
		if !rendered {
			return errors.Join(errors.New("the dashboard's scripts have not loaded"), err)
		}
		return nil
	})
	return &views{t: t, sentinel: sentinel, password: password, caFile: caFile, browser: browser, prometheus: prometheus}
}

func (v *views) run(args ...string) (exit int, output string) {
	if v.caFile != "" {
		args = append(args, "--tls", "--cacert", v.caFile)
	}
	cmd := exec.Command(fixture.Programs.Ours, append(args, "--profile", "none", "--sentinel", v.sentinel, "--user", "viewer")...)
	cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+v.password)
	out, _ := cmd.CombinedOutput() // the exit status has the result
	return cmd.ProcessState.ExitCode(), string(out)
}

func (v *views) await(want verdict, checks ...func(verdict) error) {
	v.t.Helper()
	for _, check := range checks {
		fixture.Until(v.t, site.Patience, func() error {
			err := check(want)
			if err != nil {
				time.Sleep(500 * time.Millisecond) // some checks start a process
			}
			return err
		})
	}
}

// expect waits until all four views show a verdict.
func (v *views) expect(want verdict) {
	v.t.Helper()
	v.await(want, v.checkStatus, v.checkDoctor, v.checkDashboard, v.checkAlerts)
	v.saveScreenshot(want.finding)
}

func (v *views) saveScreenshot(name string) {
	if *screenshots == "" || name == "" {
		return
	}
	require.NoError(v.t, chromedp.Do(v.browser, chromedp.EmulateViewport(1280, 900)))
	picture, err := chromedp.Run(v.browser, chromedp.CaptureScreenshot())
	require.NoError(v.t, err)
	require.NoError(v.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), picture, 0o600))
}

func (v *views) checkStatus(want verdict) error {
	exit, out := v.run("status")
	if want.finding == "" && exit == 0 {
		return nil
	}
	if exit == 1 && strings.Contains(out, "["+want.finding+"]") {
		return nil
	}
	return fmt.Errorf("status exits with %d, want %+v:\n%s", exit, want, out)
}

func (v *views) checkDoctor(want verdict) error {
	if want.finding == "" {
		// Other checks advise on the design, such as a third host.
		exit, out := v.run("doctor", "--fail-on", "warning", "--check", "sentinel-findings,server-unreachable,backup-overdue,sync-state")
		if exit != 0 {
			return errors.New(out)
		}
		return nil
	}
	exit, out := v.run("doctor", "--fail-on", "warning")
	if exit != 1 || !strings.Contains(out, want.doctor) {
		return fmt.Errorf("doctor exits with %d, want %+v:\n%s", exit, want, out)
	}
	return nil
}

func (v *views) checkDashboard(want verdict) error {
	// The first row is the least healthy master.
	text, err := chromedp.Run(v.browser, chromedp.Evaluate[string](`document.querySelector('.row')?.click(); document.body.innerText.replace(/\s+/g, ' ')`))
	if err != nil {
		return err
	}
	isGreen := !strings.Contains(text, "Next step:")
	if want.finding == "" && isGreen && strings.Contains(text, "Ready to fail over") {
		return nil
	}
	if want.finding != "" && !isGreen && strings.Contains(text, want.finding) {
		return nil
	}
	return fmt.Errorf("the dashboard does not show %+v: %s", want, text)
}

// relevantAlerts omits notices, and the alerts that an overloaded test machine causes.
const relevantAlerts = `severity!="info",alertname!~"LoopLate|Tilt"`

// checkAlerts counts pending alerts too. promtool's tests cover how long each stays pending.
func (v *views) checkAlerts(want verdict) error {
	scraped, err := v.query(`count(count_over_time(gosentinel_master_odown[1h]) > 2)`)
	if len(scraped) == 0 {
		return fmt.Errorf("the rules have not seen a scrape: %v", err)
	}
	active, err := v.query("ALERTS{" + relevantAlerts + "}")
	if !slices.Equal(active, want.alerts) {
		return fmt.Errorf("the active alerts are %q, want %+v", active, want)
	}
	return err
}

// query returns the distinct alert names of a result, each with its code.
func (v *views) query(expr string) ([]string, error) { return v.labels(expr, "alertname", "code") }

// labels returns the distinct values of some labels in a result, joined by spaces.
func (v *views) labels(expr string, keys ...string) (names []string, err error) {
	var data struct {
		Result []struct{ Metric map[string]string }
	}
	err = v.prometheus.Get("query?query="+url.QueryEscape(expr), &data)
	for _, sample := range data.Result {
		var values []string
		for _, key := range keys {
			values = append(values, sample.Metric[key])
		}
		names = append(names, strings.TrimSpace(strings.Join(values, " ")))
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func (v *views) expectNoAlertHasFired() {
	fired, err := v.query(`count_over_time(ALERTS{alertstate="firing",` + relevantAlerts + `}[1h])`)
	require.NoError(v.t, err)
	require.Empty(v.t, fired)
}
