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

// helm runs a command that contacts no cluster. It supplies the password that the chart then needs.
func helm(t *testing.T, command, values string) (string, error) {
	if !strings.Contains(values, "auth.existingSecret") {
		values = "auth.password=secret," + values
	}
	return helmOn(t, "../"+chart, command, values)
}

func helmOn(t *testing.T, dir, command, values string) (string, error) {
	program, err := exec.Command("../.ci/tool", "helm", "kubernetes-helm=4.2.0").Output()
	if err != nil {
		t.Skip("skipped for want of helm")
	}
	args := append(strings.Fields(command), dir, "--set", "image.repository=gosentinel,"+values)
	if args[0] != "install" && !strings.Contains(command, "--kube-version") { // install lacks this flag
		args = append(args, "--kube-version", "1.34.0")
	}
	out, err := exec.Command(strings.TrimSpace(string(program)), args...).CombinedOutput()
	return string(out), err
}

// rendered returns the chart's objects by kind and name.
func rendered(t *testing.T, values string) map[string]map[string]any {
	out, err := helm(t, "template cache --namespace shop", values)
	require.NoError(t, err, out)
	return objectsIn(t, out)
}

func objectsIn(t *testing.T, out string) map[string]map[string]any {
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
	for _, values := range []string{"", conventionalValues, "proxy.perNode=false", allFeatures + "," + platformValues, "persistence.enabled=false,podAntiAffinityPreset=soft,syncReplicas=0,server.replicaCount=2"} {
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
	require.Contains(t, at(all["ConfigMap/cache"], "data", "sentinel.conf"), "\nclient-query-buffer-limit 1mb\n")
	version := regexp.MustCompile(`const number = "([\d.]+)`).FindStringSubmatch(read(t, "internal/daemon/version.go"))[1]
	require.Contains(t, read(t, chart+"/Chart.yaml"), "\nversion: "+version+"\nappVersion: "+version+"\n")
}

// Rule: M-31.
func TestScalingRestartsOnlyTheSentinels(t *testing.T) {
	before, after := rendered(t, ""), rendered(t, "server.replicaCount=5")
	for _, name := range []string{"StatefulSet/cache-server", "Deployment/cache-proxy", "DaemonSet/cache-proxy"} {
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
		"sentinel.replicaCount=1":               "only for development",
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

// A replica blocks while it resolves its master's name. Other pods keep the resolver's timeouts.
func TestChartShortensTheServersLookups(t *testing.T) {
	objects := rendered(t, "")
	for name, want := range map[string]string{
		"StatefulSet/cache-server":   "[map[name:ndots value:2] map[name:timeout value:1] map[name:attempts value:1]]",
		"StatefulSet/cache-sentinel": "[map[name:ndots value:2]]",
	} {
		require.Equal(t, want, fmt.Sprint(at(objects[name], "spec", "template", "spec", "dnsConfig", "options")), name)
	}
}

// Rule: G-54.
func TestChartSetsUnreachableAfter(t *testing.T) {
	setting := regexp.MustCompile(`#gosentinel unreachable-after mymaster (\w+)|$`)
	for values, want := range map[string]string{
		"":                                    "1s",
		"syncReplicas=0":                      "",
		"sentinel.downAfterMilliseconds=1000": "",
		"sentinel.unreachableAfterMilliseconds=0":                   "0ms",
		"sentinel.unreachableAfterMilliseconds=2000,syncReplicas=0": "2000ms",
	} {
		require.Equal(t, want, setting.FindStringSubmatch(fmt.Sprint(rendered(t, values)))[1], values)
	}
}

func TestChartAlertsSelectTheirRelease(t *testing.T) {
	require.Equal(t, read(t, "deploy/prometheus/gosentinel.rules.yml"), read(t, chart+"/files/gosentinel.rules.yml"), "copy the rules into the chart")
	spec := rendered(t, allFeatures)["PrometheusRule/cache"]["spec"]
	for _, group := range at(spec, "groups").([]any) {
		for _, rule := range at(group, "rules").([]any) {
			require.Contains(t, at(rule, "expr"), `job="shop/cache-sentinel"`)
			require.NotContains(t, at(rule, "expr"), `job=~`)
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

// Rule: M-34.
func TestBackupHasADeadline(t *testing.T) {
	for value, want := range map[string]int{"null": 21600, "600": 600} {
		cronJob := rendered(t, "backup.enabled=true,backup.activeDeadlineSeconds="+value)["CronJob/cache-backup"]
		require.Equal(t, want, at(cronJob, "spec", "jobTemplate", "spec", "activeDeadlineSeconds"))
	}
}

// Rule: M-34.
func TestBindJobStaysUntilItsPodChanges(t *testing.T) {
	jobName := func(values string) string {
		for _, object := range rendered(t, "backup.enabled=true,"+values) {
			if object["kind"] == "Job" {
				require.NotContains(t, object["spec"], "ttlSecondsAfterFinished")
				return at(object, "metadata", "name").(string)
			}
		}
		require.FailNow(t, "the chart has no Job")
		return ""
	}
	name := jobName("")
	require.Equal(t, name, jobName("backup.keep=3,server.replicaCount=5"))
	for _, values := range []string{"image.tag=next", "commonLabels.team=shop", "nodeSelector.disk=fast"} {
		require.NotEqual(t, name, jobName(values), values)
	}
	require.LessOrEqual(t, len(jobName("fullnameOverride="+strings.Repeat("a", 40))), 63, "the name becomes a label")
}

const platformValues = "global.imageRegistry=mirror.test/hub,global.storageClass=shared,commonLabels.team=shop,priorityClassName=high," +
	"service.type=LoadBalancer,service.annotations.internal=only,pdb.create=false,metrics.enabled=true,auth.acl.existingSecret=users"

// Rule: M-33.
func TestChartTakesPlatformValues(t *testing.T) {
	all := rendered(t, platformValues+",image.repository=other.test/team/gosentinel")
	for name, object := range all {
		require.Equal(t, "shop", at(object, "metadata", "labels", "team"), name)
		require.NotContains(t, name, "PodDisruptionBudget")
	}
	require.Equal(t, "LoadBalancer", at(all["Service/cache"], "spec", "type"))
	require.Nil(t, at(all["Service/cache-sentinel"], "spec", "type"))
	for _, want := range []string{"image:mirror.test/hub/team/gosentinel:", "image:mirror.test/hub/redis:", "hub/oliver006/redis_exporter",
		"storageClassName:shared", "priorityClassName:high", "include /etc/gosentinel/users.acl"} {
		require.Contains(t, fmt.Sprint(all["StatefulSet/cache-server"]), want)
	}
	own := strings.Fields("podLabels.a priorityClassName affinity.nodeAffinity.a tolerations[0].key extraEnvVars[0].name extraVolumes[0].name extraVolumeMounts[0].name sidecars[0].name")
	for component, kind := range map[string]string{"server": "StatefulSet", "sentinel": "StatefulSet", "proxy": "Deployment"} {
		all = rendered(t, "proxy.perNode=false,"+component+"."+strings.Join(own, "=marker,"+component+".")+"=marker")
		text := fmt.Sprint(all[kind+"/cache-"+component])
		require.Equal(t, len(own), strings.Count(text, "marker"))
		require.Equal(t, len(own), strings.Count(fmt.Sprint(all), "marker"))
		require.Contains(t, text, "podAntiAffinity")
	}
	for _, example := range []string{"cache", "development"} {
		out, err := helm(t, "lint --strict --values ../"+chart+"/examples/"+example+".yaml", "")
		require.NoError(t, err, out)
	}
}

// Rule: M-33.
func TestSubchartLeavesTheReleaseNameToItsParent(t *testing.T) {
	parent := t.TempDir()
	require.NoError(t, os.CopyFS(parent+"/charts/gosentinel", os.DirFS("../"+chart)))
	const header = "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
	require.NoError(t, os.WriteFile(parent+"/Chart.yaml", []byte(header), 0o600))
	out, err := helmOn(t, parent, "template shop", "gosentinel.image.repository=x,gosentinel.auth.password=secret,gosentinel.networkPolicy.enabled=true")
	require.NoError(t, err, out)
	require.NotContains(t, out, `name: "shop"`)
	require.Contains(t, out, "redis://shop-gosentinel.")
	require.Contains(t, out, `name: "shop-server"`, "the volumes depend on this name")

	const aliases = "dependencies: [{name: gosentinel, version: '*', alias: a}, {name: gosentinel, version: '*', alias: b}]\n"
	require.NoError(t, os.WriteFile(parent+"/Chart.yaml", []byte(header+aliases), 0o600))
	out, _ = helmOn(t, parent, "template shop", "a.image.repository=x,b.image.repository=x")
	require.Contains(t, out, "give each its own fullnameOverride")
}
