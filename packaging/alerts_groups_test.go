package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"gosentinel/internal/ops/bootstrap"
)

// scrapeJob creates a group below dir and returns its job, with paths that start at dir.
func scrapeJob(t *testing.T, dir, name string) map[string]any {
	group := bootstrap.Group{Name: name, ServerPort: 6379, ProxyPort: 6380, SentinelPort: 26379, ProbePort: 16379}
	_, err := bootstrap.Create(filepath.Join(dir, name), group, []string{"a." + name + ".test", "b." + name + ".test", "c." + name + ".test"}, time.Now())
	require.NoError(t, err)
	clients := filepath.Join(name, "clients")
	text, err := os.ReadFile(filepath.Join(dir, clients, "prometheus.yml"))
	require.NoError(t, err)
	var file map[string][]map[string]any
	require.NoError(t, yaml.Unmarshal(text, &file))
	job := file["scrape_configs"][0]
	for section, key := range map[string]string{"tls_config": "ca_file", "basic_auth": "password_file"} {
		settings := job[section].(map[string]any)
		settings[key] = filepath.Join(clients, settings[key].(string))
	}
	return job
}

// Rule: O-98.
func TestTwoGroupsShareOnePrometheus(t *testing.T) {
	needs(t, "promtool")
	type object = map[string]any
	dir := t.TempDir()
	write := func(name string, content object) string {
		text, err := yaml.Marshal(content)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
		return filepath.Join(dir, name)
	}
	rules, err := filepath.Abs("../deploy/prometheus/gosentinel.rules.yml")
	require.NoError(t, err)
	jobs := []object{scrapeJob(t, dir, "cache"), scrapeJob(t, dir, "queue"), {"job_name": "gosentinel"}} // the last is from 0.7.0
	output(t, "promtool", "check", "config", write("prometheus.yml", object{"rule_files": []string{rules}, "scrape_configs": jobs}))

	// Each job in turn cannot scrape a Sentinel, while the others scrape one that its peers cannot reach.
	var tests []object
	for _, dead := range jobs {
		var series, alerts []object
		for _, job := range jobs {
			name, up, alert := job["job_name"], "1x10", "Degraded"
			if name == dead["job_name"] {
				up, alert = "0x10", "SentinelDown"
			}
			series = append(series,
				object{"series": fmt.Sprintf(`up{job=%q,instance="c"}`, name), "values": up},
				object{"series": fmt.Sprintf(`redis_sentinel_master_sentinels{job=%q,instance="a",master_name="m"}`, name), "values": "3x10"},
				object{"series": fmt.Sprintf(`gosentinel_problem{job=%q,instance="a",master_name="m",code="peer-down"}`, name), "values": "1x10"},
				object{"series": fmt.Sprintf(`gosentinel_diagnosis{job=%q,instance="a",master_name="m",code="peer-down"}`, name), "values": "1x10"})
			alerts = append(alerts, object{"labels": fmt.Sprintf(`{job=%q,alertname=%q}`, name, alert), "value": 1})
		}
		firing := object{"expr": `count by (job, alertname) (ALERTS{alertstate="firing"})`, "eval_time": "10m", "exp_samples": alerts}
		tests = append(tests, object{"interval": "1m", "input_series": series, "promql_expr_test": []object{firing}})
	}
	output(t, "promtool", "test", "rules", write("test.yml", object{"rule_files": []string{rules}, "tests": tests}))
}
