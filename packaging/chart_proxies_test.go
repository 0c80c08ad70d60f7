package packaging

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// Rule: M-33.
func TestWhenEachNodeGetsAProxy(t *testing.T) {
	const released = " --values ../testdata/releases/50f8d707/chart/values.yaml" // what --reuse-values keeps
	for _, c := range []struct {
		flags, values string
		perNode       bool
		replicas      any
	}{
		{"", "", true, 2},
		{"--kube-version v1.34.0-vendor.1", "", true, 2},
		{"--kube-version 1.33.5", "", false, 2},
		{"", "proxy.perNode=false", false, 2},
		{"", "proxy.replicaCount=2", false, 2},
		{"", "proxy.affinity.podAntiAffinity.a=b", false, 2},
		{"", "proxy.affinity.nodeAffinity.a=b", true, 2},
		{"", "proxy.perNode=true,proxy.replicaCount=3", true, 3},
		{"", "proxy.perNode=true,proxy.replicaCount=0", true, nil},
		{"--values " + tempFile(t, "proxy: {perNode: true, replicaCount: 0}"), "", true, nil},
		{released, "", false, 2},
		{released, "proxy.perNode=true", true, 2},
	} {
		out, err := helm(t, "template cache "+c.flags, c.values)
		require.NoError(t, err, out)
		all := objectsIn(t, out)
		require.Equal(t, c.perNode, all["DaemonSet/cache-proxy"] != nil, c)
		require.Equal(t, c.replicas, at(all["Deployment/cache-proxy"], "spec", "replicas"), c)
		require.Equal(t, c.replicas != nil, all["PodDisruptionBudget/cache-proxy"] != nil, c)
		for name, object := range all {
			var want any
			if c.perNode && (name == "Service/cache" || name == "Service/cache-read-only") {
				want = "PreferSameNode"
			}
			require.Equal(t, want, at(object, "spec", "trafficDistribution"), name, c)
		}
	}
	out, err := helm(t, "template cache --kube-version 1.33.5", "proxy.perNode=true")
	require.Error(t, err)
	require.Contains(t, out, "proxy.perNode needs Kubernetes 1.34")
	requireRefused(t, map[string]string{"proxy.replicaCount=0": "needs proxy.perNode=true"})
}

// Rule: M-33.
func TestPerNodeProxiesDoNotUseUpAQuota(t *testing.T) {
	const dir, values = "../" + chart, "image: {repository: x}\n"
	with := mustDeploy(t, dir, nil, values)
	without := mustDeploy(t, dir, nil, values+"proxy: {perNode: false}")
	for _, c := range []struct {
		installed        objects
		resource, values string
		perNode          bool
	}{
		{without, "limits.memory", "", false},
		{without, "pods", "", false},
		{without, "requests.storage", "", true},
		{without, "pods", "proxy: {perNode: true}", true},
		{with, "pods", "", true},
	} {
		c.installed["ResourceQuota/team"] = map[string]any{"apiVersion": "v1", "kind": "ResourceQuota",
			"spec": map[string]any{"hard": map[string]any{c.resource: "20"}}}
		all := mustDeploy(t, dir, c.installed, values+c.values)
		require.Equal(t, c.perNode, all["DaemonSet/cache-proxy"] != nil, c.resource, c.values)
	}
}

// Rule: M-33.
func TestOnlyAQuotaThatCountsTheProxiesTurnsThemOff(t *testing.T) {
	const (
		gke      = `{metadata: {name: gke-resource-quotas}, spec: {hard: {pods: "1500", services: "500", count/jobs.batch: 5k}}}`
		affinity = "proxy: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: a, namespaces: [b]}]}}}"
	)
	team := func(scopes string) string {
		return `{metadata: {name: team}, spec: {hard: {pods: "20"}, ` + scopes + "}}"
	}
	selector := func(expression string) string { return "scopeSelector: {matchExpressions: [{" + expression + "}]}" }
	class := func(rest string) string { return selector("scopeName: PriorityClass, operator: " + rest) }
	for _, c := range []struct {
		quotas, values string
		perNode        bool
	}{
		{gke, "", true},
		{gke + "," + team(""), "", false},
		{team("scopes: [Terminating]"), "", true},
		{team("scopes: [NotTerminating, NotBestEffort]"), "", false},
		{team(selector("scopeName: Terminating, operator: Exists")), "", true},
		{team("scopes: [BestEffort]"), "", true},
		{team("scopes: [BestEffort]"), "proxy: {resources: {limits: null}}", false},
		{team("scopes: [CrossNamespacePodAffinity]"), "", true},
		{team("scopes: [CrossNamespacePodAffinity]"), affinity, false},
		{team("scopes: [PriorityClass]"), "", true},
		{team(class("Exists")), "priorityClassName: high", false},
		{team(class("DoesNotExist")), "", false},
		{team(class("DoesNotExist")), "priorityClassName: high", true},
		{team(class("In, values: [high]")), "priorityClassName: high", false},
		{team(class("In, values: [high]")), "priorityClassName: high\nproxy: {priorityClassName: low}", true},
		{team(class("NotIn, values: [high]")), "", false},
		{team(class("NotIn, values: [high]")), "priorityClassName: high", true},
		{team("scopes: [NotTerminating], " + class("In, values: [high]")), "", true},
	} {
		var quotas []map[string]any
		require.NoError(t, yaml.Unmarshal([]byte("["+c.quotas+"]"), &quotas))
		installed := objects{}
		for _, quota := range quotas {
			installed[fmt.Sprint("ResourceQuota/", at(quota, "metadata", "name"))] = quota
		}
		all := mustDeploy(t, "../"+chart, installed, "image: {repository: x}\n"+c.values)
		assert.Equal(t, c.perNode, all["DaemonSet/cache-proxy"] != nil, c)
	}
}

// Rule: M-33.
func TestOpenShiftGetsNoNewPerNodeProxies(t *testing.T) {
	const openShift, values = " --api-versions config.openshift.io/v1", "image: {repository: x}\n"
	for _, c := range []struct {
		installed objects
		values    string
		perNode   bool
	}{
		{objects{}, "", false},
		{objects{}, "proxy: {perNode: true}", true},
		{mustDeploy(t, "../"+chart, nil, values+"proxy: {perNode: false}"), "", false},
		{mustDeploy(t, "../"+chart, nil, values), "", true},
	} {
		c.installed["ClusterVersion/version"] = map[string]any{}
		all := mustDeploy(t, "../"+chart, c.installed, values+c.values)
		require.Equal(t, c.perNode, all["DaemonSet/cache-proxy"] != nil, c.values)
		require.Equal(t, c.perNode, at(all["Service/cache"], "spec", "trafficDistribution") != nil, c.values)
	}
	// Only helm install prints the notes, and only helm template has --api-versions, so a copy renders them as an object.
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("../"+chart)))
	notes := `{{ define "notes" }}` + read(t, chart+"/templates/NOTES.txt") + `{{ end }}notes: {{ include "notes" . | quote }}`
	require.NoError(t, os.WriteFile(dir+"/templates/notes.yaml", []byte(notes), 0o600))
	for _, values := range []string{"", "proxy.perNode=true"} {
		out, err := helmOn(t, dir, "template cache --show-only templates/notes.yaml"+openShift, "auth.password=secret,"+values)
		require.NoError(t, err, out)
		require.Regexp(t, "(?s)OpenShift.*hang for 15 minutes.*sidecar", out)
		require.NotContains(t, out, "perNode=true")
	}
}

// A node's shutdown, and an eviction of all its pods, stop the applications and the proxies concurrently.
//
// Rule: M-33.
func TestProxiesOutliveApplicationsThatStopWithThem(t *testing.T) {
	const defaultGraceSeconds, drainSeconds = 30, 5 + 2 // P-7
	pods := podsOf(rendered(t, ""))
	for _, name := range []string{"DaemonSet/cache-proxy", "Deployment/cache-proxy"} {
		sleep := at(at(pods[name], "spec", "containers").([]any)[0], "lifecycle", "preStop", "sleep", "seconds").(int)
		require.Greater(t, sleep, defaultGraceSeconds, name)
		require.Greater(t, at(pods[name], "spec", "terminationGracePeriodSeconds"), sleep+drainSeconds, name)
	}
}

func TestNotesHaveAConnectionStringForDotNet(t *testing.T) {
	const want = " cache.shop.svc.cluster.local:6379,password=PASSWORD,syncTimeout=12000,asyncTimeout=12000"
	for values, end := range map[string]string{"": "\n", "tls.enabled=true,tls.existingSecret=mine": ",ssl=true\n"} {
		out, err := helm(t, "install cache --namespace shop --dry-run=client", values)
		require.NoError(t, err, out)
		_, notes, _ := strings.Cut(out, "\nNOTES:\n")
		require.Contains(t, notes, want+end)
	}
}

// Rule: M-33.
func TestPerNodeReplacesNoPod(t *testing.T) {
	plain, all := rendered(t, "proxy.perNode=false"), rendered(t, "")
	for _, name := range []string{"StatefulSet/cache-server", "StatefulSet/cache-sentinel", "Deployment/cache-proxy"} {
		require.Equal(t, plain[name], all[name])
	}
	daemon, deployed := podsOf(all)["DaemonSet/cache-proxy"], podsOf(all)["Deployment/cache-proxy"]
	require.Equal(t, at(deployed, "metadata"), at(daemon, "metadata"))
	require.Equal(t, at(deployed, "spec", "volumes"), at(daemon, "spec", "volumes"))
	require.Nil(t, at(daemon, "spec", "topologySpreadConstraints"))
	require.Equal(t, "[map[key:pod-template-hash operator:Exists]]", fmt.Sprint(at(all["PodDisruptionBudget/cache-proxy"], "spec", "selector", "matchExpressions")))
}

// Rule: M-33.
func TestNodeProxiesFitOnAFullNode(t *testing.T) {
	for values, want := range map[string][2]string{
		"":                                 {"cpu:0 memory:0", "cpu:100m memory:64Mi"},
		"proxy.resources.requests=null":    {"cpu:0 memory:0", "cpu:100m memory:64Mi"},
		"proxy.resources.requests.cpu=20m": {"cpu:20m memory:0", "cpu:20m memory:64Mi"},
		"proxy.resources.requests.cpu=0":   {"cpu:0 memory:0", "cpu:0 memory:64Mi"},
	} {
		all := rendered(t, values)
		for i, name := range []string{"DaemonSet/cache-proxy", "Deployment/cache-proxy"} {
			require.Contains(t, fmt.Sprint(all[name]), "resources:map[limits:map[memory:512Mi] requests:map["+want[i]+"]]", values)
		}
		require.Equal(t, "map[maxSurge:100% maxUnavailable:0]", fmt.Sprint(at(all["DaemonSet/cache-proxy"], "spec", "updateStrategy", "rollingUpdate")))
	}
}

func TestNotesWarnOfClientsWithoutALocalProxy(t *testing.T) {
	for values, warns := range map[string]bool{"": false, "proxy.perNode=false": true, "nodeSelector.pool=data": true, "proxy.nodeSelector.pool=data": true} {
		out, err := helm(t, "install cache --dry-run=client", values)
		require.NoError(t, err, out)
		require.Equal(t, warns, strings.Contains(out, "hang for 15 minutes"), values)
	}
}

func TestPrintedOptionLetsProxiesLeaveTheServersNodes(t *testing.T) {
	for dir, prefix := range map[string]string{"../" + chart: "", parentChart(t): "gosentinel."} {
		values := fmt.Sprintf("%[1]simage.repository=x,%[1]sauth.password=secret,%[1]snodeSelector.pool=data", prefix)
		const install = "install cache --dry-run=client --render-subchart-notes "
		before, err := helmOn(t, dir, install, values)
		require.NoError(t, err, before)
		option := regexp.MustCompile(`add this to helm upgrade: (\S+) '(\S+)'`).FindStringSubmatch(before)
		require.NotNil(t, option, before)
		after, err := helmOn(t, dir, install+option[1]+" "+option[2], values)
		require.NoError(t, err, after)
		const selector = `nodeSelector: {"pool":"data"}`
		require.Equal(t, 5, strings.Count(before, selector))
		require.Equal(t, 3, strings.Count(after, selector), "the servers, the Sentinels and the test")
		require.NotContains(t, after, "hang for 15 minutes")
	}
}
