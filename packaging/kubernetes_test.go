package packaging

import (
	"errors"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// kinds are the packages that define what stands in a manifest, by apiVersion.
var kinds = map[string]string{
	"batch/v1":                 "k8s.io/api/batch/v1",
	"v1":                       "k8s.io/api/core/v1",
	"apps/v1":                  "k8s.io/api/apps/v1",
	"policy/v1":                "k8s.io/api/policy/v1",
	"networking.k8s.io/v1":     "k8s.io/api/networking/v1",
	"monitoring.coreos.com/v1": "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1",
}

// manifests are the objects of all files, by kind and name.
func manifests(t *testing.T) map[string]map[string]any {
	files, err := filepath.Glob("../deploy/kubernetes/*.yaml")
	require.NoError(t, err)
	all := map[string]map[string]any{}
	for _, f := range files {
		d := yaml.NewDecoder(strings.NewReader(read(t, "deploy/kubernetes/"+filepath.Base(f))))
		for {
			var object map[string]any
			if err := d.Decode(&object); errors.Is(err, io.EOF) {
				break
			} else {
				require.NoError(t, err, f) // a key that stands twice is an error too
			}
			all[object["kind"].(string)+"/"+at(object, "metadata", "name").(string)] = object
		}
	}
	return all
}

// at is what stands below these keys, nil if nothing does.
func at(x any, keys ...string) any {
	for _, k := range keys {
		m, _ := x.(map[string]any)
		x = m[k]
	}
	return x
}

// Kubernetes knows every field that the examples have, and takes its value.
//
// Rule: O-97.
func TestKubernetes(t *testing.T) {
	s := newSchema(t, "k8s.io/api", "k8s.io/apimachinery", "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring")
	all := manifests(t)
	require.Len(t, all, 7)
	for name, object := range all {
		pkg, known := kinds[object["apiVersion"].(string)]
		require.True(t, known, "%s: %s", name, object["apiVersion"])
		require.Empty(t, s.check(name, object, pkg, object["kind"].(string)))
	}

	// The guide's preStop hook is part of a container. Package integration/manual runs its command.
	_, hook, _ := strings.Cut(read(t, containerGuide), "# Switch over before a Redis pod stops\n")
	_, hook, _ = strings.Cut(hook, "```yaml\n")
	hook, _, _ = strings.Cut(hook, "```")
	var container map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(hook), &container))
	require.NotNil(t, at(container, "lifecycle", "preStop"))
	require.Empty(t, s.check("preStop", container, kinds["v1"], "Container"))

	// The check itself can fail.
	bad := map[string]any{"spec": map[string]any{"replicas": "3", "template": map[string]any{"spec": map[string]any{"container": 1}}}}
	require.Equal(t, []string{`x.spec.replicas: int32 is not 3`, `x.spec.template.spec: PodSpec has no container`},
		s.check("x", bad, kinds["apps/v1"], "StatefulSet"))
}

// The parts of the examples fit each other.
//
// Rule: O-97.
func TestKubernetesFits(t *testing.T) {
	all := manifests(t)
	set := all["StatefulSet/gosentinel"]
	require.Contains(t, all, "Service/"+at(set, "spec", "serviceName").(string))
	labels := at(set, "spec", "template", "metadata", "labels")
	for _, selector := range []any{
		at(set, "spec", "selector", "matchLabels"), at(all["Service/gosentinel"], "spec", "selector"), at(all["Service/gosentinel-peers"], "spec", "selector"),
		at(all["PodDisruptionBudget/gosentinel"], "spec", "selector", "matchLabels"), at(all["NetworkPolicy/gosentinel"], "spec", "podSelector", "matchLabels"),
	} {
		require.Equal(t, labels, selector)
	}
	// The monitor finds one of the two services.
	monitored := at(all["ServiceMonitor/gosentinel"], "spec", "selector", "matchLabels")
	require.Equal(t, monitored, at(all["Service/gosentinel"], "metadata", "labels"))
	require.NotEqual(t, monitored, at(all["Service/gosentinel-peers"], "metadata", "labels"))

	container := at(set, "spec", "template", "spec", "containers").([]any)[0]
	for probe, path := range map[string]string{"startupProbe": "/livez", "livenessProbe": "/livez", "readinessProbe": "/readyz"} {
		require.Equal(t, path, at(container, probe, "httpGet", "path"))
	}
	file := at(all["ConfigMap/gosentinel"], "data", "sentinel.conf").(string)
	require.Contains(t, file, "#gosentinel http 0.0.0.0:36379\n")
	require.Contains(t, file, "port 26379\n")

	// The volume has exactly the password files that the configuration names.
	volume := at(set, "spec", "template", "spec", "volumes").([]any)[0]
	var mounted []string
	for _, item := range at(at(volume, "projected", "sources").([]any)[1], "secret", "items").([]any) {
		mounted = append(mounted, "/etc/gosentinel/"+at(item, "path").(string))
		require.Contains(t, codeBlock(t, containerGuide, "create secret"), "--from-file="+at(item, "key").(string))
	}
	named := regexp.MustCompile(`/etc/gosentinel/secret/\S+`).FindAllString(file, -1)
	require.ElementsMatch(t, mounted, slices.Compact(named))
}
