package packaging

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gosentinel/internal/testkit/tier"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

var reduceCharts = flag.String("reduce-charts", "", "the `directory` of a release's rendered charts, for TestReduceRecordedCharts")

// stableSpecFields are, by kind, the fields that Kubernetes refuses to update or that clients rely on.
var stableSpecFields = map[string][]string{
	"StatefulSet": {"selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates", "revisionHistoryLimit", "ordinals", "persistentVolumeClaimRetentionPolicy"},
	"Deployment":  {"selector"},
	"Service":     {"selector", "type", "clusterIP"},
	"Certificate": {"secretName"},
	"Secret":      {},
	"ConfigMap":   {},
}

// storageLine matches the directives that say where on its volume a process finds its data.
var storageLine = regexp.MustCompile(`(?m)^(dir|appendonly|appenddirname|appendfilename|dbfilename|sentinel state-config-file) .*$`)

// stableFacts are the properties of an installation that an upgrade must keep, by their description.
type stableFacts map[string]any

func stableFactsOf(t *testing.T, manifest string) stableFacts {
	facts := stableFacts{}
	decoder := yaml.NewDecoder(strings.NewReader(manifest))
	for {
		var object map[string]any
		err := decoder.Decode(&object)
		if errors.Is(err, io.EOF) {
			return facts
		}
		require.NoError(t, err)
		facts.addObject(object)
	}
}

func (f stableFacts) addObject(object map[string]any) {
	kind := object["kind"].(string)
	fields, isStable := stableSpecFields[kind]
	if !isStable {
		return
	}
	name := fmt.Sprint(kind, "/", at(object, "metadata", "name"))
	f[name+" namespace"] = at(object, "metadata", "namespace")
	f[name+" type"] = object["type"]
	for _, field := range fields {
		f[name+" spec."+field] = at(object, "spec", field)
	}
	for _, port := range listAt(object, "spec", "ports") {
		f[fmt.Sprint(name, " port ", at(port, "port"))] = port
	}
	data, _ := object["data"].(map[string]any)
	for key, value := range data {
		if kind == "ConfigMap" {
			value = storageLine.FindAllString(value.(string), -1)
		}
		f[name+" data."+key] = value
	}
	f.addPod(name, at(object, "spec", "template", "spec"))
}

func (f stableFacts) addPod(owner string, pod any) {
	for _, container := range listAt(pod, "containers") {
		for _, mount := range listAt(container, "volumeMounts") {
			f[fmt.Sprint(owner, " container ", at(container, "name"), " mount ", at(mount, "mountPath"))] = mount
		}
	}
	for _, volume := range listAt(pod, "volumes") {
		for _, source := range listAt(volume, "projected", "sources") {
			for _, item := range listAt(source, "secret", "items") {
				f[fmt.Sprint(owner, " Secret ", at(source, "secret", "name"), " key ", at(item, "key"))] = at(item, "path")
			}
		}
	}
}

func listAt(x any, keys ...string) []any {
	list, _ := at(x, keys...).([]any)
	return list
}

// lines returns the facts in the recorded form: a description, a colon and the value as JSON.
func (f stableFacts) lines(t *testing.T) (lines []string) {
	for fact, value := range f {
		text, err := json.Marshal(value)
		require.NoError(t, err)
		lines = append(lines, fact+": "+string(text))
	}
	slices.Sort(lines)
	return lines
}

// testdata/releases/record runs this to replace the manifests that it has rendered with their stable facts.
func TestReduceRecordedCharts(t *testing.T) {
	tier.OnRequest(t)
	if *reduceCharts == "" {
		t.Skip("needs -reduce-charts")
	}
	paths, err := filepath.Glob(filepath.Join(*reduceCharts, "*/rendered.yaml"))
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		manifest, err := os.ReadFile(path)
		require.NoError(t, err)
		text := strings.Join(stableFactsOf(t, string(manifest)).lines(t), "\n") + "\n"
		require.NoError(t, os.WriteFile(filepath.Join(path, "../facts"), []byte(text), 0o644))
		require.NoError(t, os.Remove(path))
	}
}

// Rule: M-30.
func TestChartUpgradesReleases(t *testing.T) {
	paths, err := filepath.Glob("../testdata/releases/*/chart/*/facts")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		recorded, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NotEmpty(t, recorded, path)
		own := filepath.Join(path, "../values.yaml")
		defaults := filepath.Join(path, "../../values.yaml")
		// Users keep either only their own values, or an edited copy of the release's values.yaml.
		for _, files := range []string{own, defaults + "," + own} {
			out, err := helmOn(t, "../"+chart, "template cache --namespace shop --values "+files, "")
			require.NoError(t, err, out)
			got := stableFactsOf(t, out)
			for line := range strings.Lines(string(recorded)) {
				fact, want, found := strings.Cut(line, ": ")
				require.True(t, found, "%s: %q", path, line)
				value, err := json.Marshal(got[fact])
				require.NoError(t, err)
				assert.JSONEq(t, want, string(value), "%s, with %s", fact, files)
			}
		}
	}
}
