package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// What the alerts and the dashboard of deploy ask Prometheus, which has scraped a
// Sentinel through a failover: each question is understood, and what is drawn of a master
// that is watched has something to show.
//
// Rule: O-24, O-98, O-99.
func TestPrometheusKnowsWhatDeployAsks(t *testing.T) {
	t.Parallel()
	prometheus, err := exec.LookPath("prometheus")
	fixture.Needs(t, err == nil, "prometheus")
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{})
	master := must(c.Master())
	door, port := bed.Port(), bed.Port()
	must(bed.Sentinel("watched", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds mm 1000", fmt.Sprintf("#gosentinel http %d", door),
	}}))
	config := filepath.Join(t.TempDir(), "prometheus.yml")
	rules, err := filepath.Abs("../deploy/prometheus/gosentinel.rules.yml")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `
global: {scrape_interval: 200ms, evaluation_interval: 1s}
rule_files: [%s]
scrape_configs:
  - job_name: gosentinel
    static_configs: [{targets: ["127.0.0.1:%d"]}]
`, rules, door), 0o644))
	must(bed.Program("prometheus", prometheus, "--config.file="+config, "--storage.tsdb.path="+filepath.Join(t.TempDir(), "data"), fmt.Sprintf("--web.listen-address=127.0.0.1:%d", port)))
	ask := func(question string) (int, error) { return query(port, question) }
	shows := func(question string) func() error {
		return func() error {
			n, err := ask(question)
			if err == nil && n == 0 {
				err = fmt.Errorf("nothing is known of %s", question)
			}
			return err
		}
	}
	fixture.Until(t, 60*time.Second, shows(`gosentinel_master_failover_ready{master_name="mm"} == 1`))
	master.Kill()
	next := must(c.Agree(master, 30*time.Second))
	fixture.Until(t, 60*time.Second, shows(`redis_sentinel_master_status{master_address="`+next.Addr()+`"}`))

	fixture.Until(t, 60*time.Second, func() error { return alertsAreWell(port) }) // it has asked these itself
	asked, drawn := 0, 0
	variables := strings.NewReplacer("$job", "gosentinel", "$instance", ".*", "$master", "mm", "$__rate_interval", "1m", "$__range", "1h", "$__interval", "10s")
	text, err := os.ReadFile("../deploy/grafana/gosentinel.json")
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(`"expr": ("(?:[^"\\]|\\.)*")`).FindAllSubmatch(text, -1) {
		var question string
		require.NoError(t, json.Unmarshal(m[1], &question))
		n, err := ask(variables.Replace(question))
		require.NoError(t, err, question)
		asked++
		if n > 0 {
			drawn++
		} else {
			t.Log("nothing yet: " + question)
		}
	}
	require.Greater(t, asked, 20)
	require.Greater(t, drawn, 15)
	t.Logf("%d questions, %d with an answer", asked, drawn)
}

// query is how many series answer a question to Prometheus.
func query(port int, question string) (found int, err error) {
	answer, err := http.PostForm(fmt.Sprintf("http://127.0.0.1:%d/api/v1/query", port), url.Values{"query": {question}})
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	var said struct {
		Status, Error string
		Data          struct{ Result []any }
	}
	if err := json.NewDecoder(answer.Body).Decode(&said); err != nil {
		return 0, err
	}
	if said.Status != "success" {
		return 0, errors.New(said.Error)
	}
	return len(said.Data.Result), nil
}

// alertsAreWell reports by nil that all alerts of deploy could be worked out.
func alertsAreWell(port int) error {
	answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/rules", port))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if well := strings.Count(string(text), `"health":"ok"`); err == nil && well < 20 {
		err = fmt.Errorf("%d alerts are well: %s", well, text)
	}
	return err
}
