package packaging

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

const (
	chart       = "deploy/helm/gosentinel"
	allFeatures = "tls.enabled=true,tls.certManager.issuerRef.name=ca,auth.existingSecret=mine,networkPolicy.enabled=true,persistence.storageClass=fast," +
		"metrics.serviceMonitor.enabled=true,metrics.serviceMonitor.labels.a=b,metrics.prometheusRule.enabled=true,server.resources.limits.memory=1.5Gi"
)

// helm runs a command that contacts no cluster.
func helm(t *testing.T, command, values string) (string, error) {
	program, err := exec.Command("../.ci/tool", "helm", "kubernetes-helm=4.2.0").Output()
	if err != nil {
		t.Skip("skipped for want of helm")
	}
	args := append(strings.Fields(command), "../"+chart, "--kube-version", "1.34.0", "--set", "image.repository=gosentinel,"+values)
	out, err := exec.Command(strings.TrimSpace(string(program)), args...).CombinedOutput()
	return string(out), err
}

// rendered returns the chart's objects by kind and name.
func rendered(t *testing.T, values string) map[string]map[string]any {
	out, err := helm(t, "template cache --namespace shop", values)
	require.NoError(t, err, out)
	all := map[string]map[string]any{}
	for decoder := yaml.NewDecoder(strings.NewReader(out)); ; {
		var object map[string]any
		err := decoder.Decode(&object)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err)
		all[object["kind"].(string)+"/"+at(object, "metadata", "name").(string)] = object
	}
}

// Rule: M-30, M-31.
func TestChartIsValid(t *testing.T) {
	s := newSchema(t, "k8s.io/api", "k8s.io/apimachinery", "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring")
	for _, values := range []string{"", allFeatures, "persistence.enabled=false,podAntiAffinityPreset=soft,syncReplicas=0,server.replicaCount=2"} {
		out, err := helm(t, "lint --strict", values)
		require.NoError(t, err, out)
		for name, object := range rendered(t, values) {
			if object["kind"] == "Certificate" {
				require.Subset(t, at(object, "spec", "dnsNames"), []string{"cache", "cache-server-2.shop.svc.cluster.local"})
				continue
			}
			require.Empty(t, s.check(name, object, kinds[object["apiVersion"].(string)], object["kind"].(string)))
		}
	}
	all := rendered(t, allFeatures)
	require.NotContains(t, all, "Secret/cache")
	require.Contains(t, at(all["ConfigMap/cache"], "data", "server.conf"), "\nmaxmemory 805306368\n")
	version := regexp.MustCompile(`const number = "([\d.]+)`).FindStringSubmatch(read(t, "internal/daemon/version.go"))[1]
	require.Contains(t, read(t, chart+"/Chart.yaml"), "\nversion: "+version+"\nappVersion: "+version+"\n")
}

// Rule: M-31.
func TestScalingRestartsOnlyTheSentinels(t *testing.T) {
	before, after := rendered(t, ""), rendered(t, "server.replicaCount=5")
	for _, name := range []string{"StatefulSet/cache-server", "Deployment/cache-proxy"} {
		require.Equal(t, at(before[name], "spec", "template"), at(after[name], "spec", "template"))
	}
	require.NotEqual(t, before["StatefulSet/cache-sentinel"], after["StatefulSet/cache-sentinel"])
	require.Contains(t, after, "Service/cache-server-4")
}

// Rule: M-32.
func TestChartRefusesUnsafeValues(t *testing.T) {
	for values, want := range map[string]string{
		"image.repository=":                     "image.repository is required",
		"server.replicaCount=2":                 "at least 3",
		"syncReplicas=2":                        "at least 5",
		"sentinel.replicaCount=2":               "replicaCount",
		"server.replicas=5":                     "replicas",
		"tls.enabled=true":                      "exactly one of",
		"tls.existingSecret=a":                  "tls.enabled=true",
		"auth.password=a,auth.existingSecret=b": "cannot be combined",
		"auth.password=a\n":                     "line break",
		"server.extraConfig=REPLICAOF a 1":      "must not set REPLICAOF",
		"server.resources.limits=null":          "maxmemory is derived",
		"fullnameOverride=1a":                   "cannot name the Services",
	} {
		out, err := helm(t, "template cache", values)
		require.Error(t, err, values)
		require.Contains(t, out, want)
	}
}

func TestChartAlertsSelectTheirRelease(t *testing.T) {
	require.Equal(t, read(t, "deploy/prometheus/gosentinel.rules.yml"), read(t, chart+"/files/gosentinel.rules.yml"), "copy the rules into the chart")
	spec := rendered(t, allFeatures)["PrometheusRule/cache"]["spec"]
	for _, group := range at(spec, "groups").([]any) {
		for _, rule := range at(group, "rules").([]any) {
			require.Contains(t, at(rule, "expr"), `job="shop/cache-sentinel"`)
		}
	}
	text, err := yaml.Marshal(spec)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "rules.yml")
	require.NoError(t, os.WriteFile(path, text, 0o600))
	out, err := exec.Command("promtool", "check", "rules", path).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip("skipped for want of promtool")
	}
	require.NoError(t, err, string(out))
}

// Rule: M-46.
func TestChartSchedulesBackups(t *testing.T) {
	const backup = "backup.enabled=true,backup.upload.image=rclone/rclone,backup.upload.args={copy,/backups,remote:bucket},metrics.serviceMonitor.enabled=true,metrics.prometheusRule.enabled=true"
	require.NotContains(t, fmt.Sprint(rendered(t, "")), "CronJob")
	text := fmt.Sprint(rendered(t, backup))
	require.Contains(t, text, "initContainers:[map[args:[backup mymaster /backups --keep=7]")
	require.Contains(t, text, "containers:[map[args:[copy /backups remote:bucket]")
	require.Contains(t, text, "SentinelBackupOverdue")
	require.Contains(t, fmt.Sprint(rendered(t, "backup.enabled=true")), " containers:[map[args:[backup mymaster")
}
