package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// A shell passes the name in an alert's command as one argument, with its original bytes.
//
// Rule: O-98, O-26a.
func TestAlertCommandsQuoteNames(t *testing.T) {
	needs(t, "promtool", "bash")
	names := []struct{ label, quoted, arguments string }{
		{"drx/m1", `drx/m1`, "[drx/m1]"},
		{"a b;$(c)`d`*", "'a b;$(c)`d`*'", "[a b;$(c)`d`*]"},
		{`it's\n`, `'it'\''s\n'`, `[it's\n]`},
		{`caf\xe9`, `'caf'$'\xe9'''`, "[caf\xe9]"},
		{`caf\x5cxe9`, `'caf'$'\x5c''xe9'`, `[caf\xe9]`},
		{"--help", `-- --help`, "[--][--help]"},
	}
	for _, name := range names {
		require.Equal(t, name.arguments, output(t, "bash", "-c", "printf '[%s]' "+name.quoted))
	}

	// Each command that depends on labels is expanded in an alert that always fires.
	type object = map[string]any
	var alerts, checks []object
	for _, g := range alertRules(t).Groups {
		for _, r := range g.Rules {
			command := r.Annotations["command"]
			if !strings.Contains(command, "{{") {
				continue
			}
			for k, name := range names {
				alert := fmt.Sprint(r.Alert, k)
				labels := object{"master_name": name.label, "cluster_name": name.label}
				alerts = append(alerts, object{
					"alert": alert, "annotations": object{"command": command},
					"expr": fmt.Sprintf(`label_replace(label_replace(vector(1), "master_name", %q, "", ""), "cluster_name", "$1", "master_name", "(.*)")`, name.label),
				})
				want := object{"exp_labels": labels, "exp_annotations": object{"command": "gosentinel explain " + name.quoted}}
				checks = append(checks, object{"alertname": alert, "eval_time": "0s", "exp_alerts": []object{want}})
			}
		}
	}
	require.NotEmpty(t, alerts)
	dir := t.TempDir()
	for file, content := range map[string]object{
		"rules.yml": {"groups": []object{{"name": "commands", "rules": alerts}}},
		"test.yml":  {"rule_files": []string{"rules.yml"}, "tests": []object{{"interval": "1m", "alert_rule_test": checks}}},
	} {
		text, err := yaml.Marshal(content)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), text, 0o600))
	}
	output(t, "promtool", "test", "rules", filepath.Join(dir, "test.yml"))
}
