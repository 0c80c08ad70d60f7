package packaging

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// objects are Kubernetes objects by kind and name.
type objects = map[string]map[string]any

// servedKinds are the kinds that the stand-in for the Kubernetes API knows, by API version.
var servedKinds = map[string][]string{
	"v1":        {"Secret", "ConfigMap", "Service", "Pod", "PersistentVolumeClaim", "ResourceQuota"},
	"apps/v1":   {"StatefulSet", "Deployment", "DaemonSet"},
	"policy/v1": {"PodDisruptionBudget"},
}

// apiPages returns the replies of a cluster whose namespace "shop" has these objects, by path.
func apiPages(installed objects) map[string]any {
	type fields = map[string]any
	pages := fields{"/version": fields{"gitVersion": "v1.34.0"}, "/api": fields{"versions": []string{"v1"}}}
	var groups []fields
	served := maps.Clone(servedKinds)
	if installed["ClusterVersion/version"] != nil {
		served["config.openshift.io/v1"] = []string{"ClusterVersion"}
	}
	for version, kinds := range served {
		root := "/api/v1"
		if group, _, isNamed := strings.Cut(version, "/"); isNamed {
			root = "/apis/" + version
			groups = append(groups, fields{"name": group, "versions": []fields{{"groupVersion": version, "version": "v1"}}})
		}
		var resources []fields
		for _, kind := range kinds {
			plural := strings.ToLower(kind) + "s"
			resources = append(resources, fields{"name": plural, "kind": kind, "namespaced": true, "verbs": []string{"get", "list"}})
			path, items := root+"/namespaces/shop/"+plural, []fields{}
			for key, object := range installed {
				if name, isKind := strings.CutPrefix(key, kind+"/"); isKind {
					pages[path+"/"+name] = object
					items = append(items, object)
				}
			}
			pages[path] = fields{"apiVersion": version, "kind": kind + "List", "items": items}
		}
		pages[root] = fields{"groupVersion": version, "resources": resources}
	}
	pages["/apis"] = fields{"groups": groups}
	return pages
}

// serveAPI starts a read-only stand-in for the Kubernetes API, and returns the path of its kubeconfig.
func serveAPI(t *testing.T, installed objects) string {
	pages := apiPages(installed)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page, found := pages[r.URL.Path]
		if !found {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(page) // Helm reports a broken reply
	}))
	t.Cleanup(server.Close)
	const config = `{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q}}]}`
	return tempFile(t, fmt.Sprintf(config, server.URL))
}

func tempFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// deploy renders the release "cache" as helm upgrade would, or as helm install would if nothing is
// installed. The values are YAML. It returns the new objects, or else Helm's error message.
func deploy(t *testing.T, dir string, installed objects, values string) (deployed objects, refusal string) {
	command := "template cache --namespace shop --skip-tests --dry-run=server --disable-openapi-validation --take-ownership" +
		" --kubeconfig " + serveAPI(t, installed) + " --values " + tempFile(t, values)
	if len(installed) > 0 {
		command += " --is-upgrade"
	}
	out, err := helmOn(t, dir, command, "")
	if err != nil {
		return nil, out
	}
	deployed = objectsIn(t, out)
	for _, object := range deployed {
		object["metadata"].(map[string]any)["annotations"] = map[string]any{"meta.helm.sh/release-name": "cache"}
	}
	return deployed, ""
}

func mustDeploy(t *testing.T, dir string, installed objects, values string) objects {
	t.Helper()
	deployed, refusal := deploy(t, dir, installed, values)
	require.Empty(t, refusal, values)
	return deployed
}

// requireOutcome expects a refusal that contains want, or success if want is empty.
func requireOutcome(t *testing.T, dir string, installed objects, values, want string) {
	t.Helper()
	_, refusal := deploy(t, dir, installed, values)
	if want == "" {
		require.Empty(t, refusal, values)
	}
	require.Contains(t, refusal, want, values)
}
