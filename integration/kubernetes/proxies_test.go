package kubernetes

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
)

const proxyPods = ownPods + ",app.kubernetes.io/component=proxy"

// useSidecar replaces the application with one that has the guide's sidecar, and no other route to the master.
func (r *release) useSidecar() {
	sidecar := strings.Replace(r.block("kubernetes.md", "Run the proxy as a sidecar", "yaml"), "IMAGE", "gosentinel:test", 1)
	require.NoError(r.t, os.WriteFile(r.dir+"/sidecar.yaml", []byte(sidecar), 0o600))
	r.check()
	// A container can outlive its pod's deletion by a moment, unless the pod has a grace period.
	r.run("kubectl delete pod writer --grace-period 1")
	r.run(query(r.master(), "FLUSHDB")) // the new application expects no keys
	r.run(`kubectl patch --local -f $repo/integration/kubernetes/testdata/writer.yaml --patch-file sidecar.yaml -o yaml |
kubectl patch --local -f - -o yaml -p '{"spec": {"hostAliases": [{"ip": "127.0.0.1", "hostnames": ["cache"]}],
  "containers": [{"name": "writer", "env": [{"name": "CACHE_SERVICE_HOST", "value": "127.0.0.1"}]}]}}' | kubectl create -f -
kubectl wait --for=condition=Ready pod/writer --timeout 2m`)
	r.check()
}

// upgradeWithFullNode replaces all proxies while the application's node has no CPU left to request.
//
// Rule: M-33.
func (r *release) upgradeWithFullNode() {
	node := r.nodeOf("writer")
	// A Deployment's proxy would free its request during the upgrade.
	r.run("kubectl cordon " + node + "; kubectl delete pod --field-selector spec.nodeName=" + node + proxyPods + ",pod-template-hash; kubectl uncordon " + node)
	var cores, requested int
	_, err := fmt.Sscanf(r.run("kubectl get node "+node+" -o 'jsonpath={.status.allocatable.cpu} '; kubectl describe node "+node+
		` | awk '$1 == "cpu" {print $2 ~ /m$/ ? $2 + 0 : $2 * 1000}'`), "%d %d", &cores, &requested)
	require.NoError(r.t, err)
	r.run(fmt.Sprintf(`kubectl patch --local -f $repo/integration/kubernetes/testdata/writer.yaml -o yaml -p '{"metadata": {"name": "filler"},
  "spec": {"nodeName": %q, "containers": [{"name": "writer", "image": "redis:test-8", "command": ["sleep", "1h"], "readinessProbe": null,
  "resources": {"requests": {"cpu": "%dm"}}}]}}' | kubectl create -f -
kubectl wait --for=condition=Ready pod/filler`, node, cores*1000-requested))
	r.upgrade("proxy.podLabels.rollout=full --wait --timeout 2m")
	r.run("kubectl delete pod filler")
	require.Len(r.t, strings.Fields(r.run("kubectl get pods -o name"+proxyPods+",rollout=full")), 5)
}

// breakProxies gives the proxies a value with which they cannot become ready. Every old proxy must stay.
//
// Rule: M-33.
func (r *release) breakProxies() {
	before := strings.Fields(r.run("kubectl get pods -o jsonpath={.items[*].metadata.name}" + proxyPods))
	r.upgrade("'proxy.sidecars[0].name=missing,proxy.sidecars[0].image=missing:test,proxy.sidecars[0].imagePullPolicy=Never," +
		"proxy.sidecars[0].securityContext.allowPrivilegeEscalation=false,proxy.sidecars[0].securityContext.capabilities.drop={ALL}'")
	// One on each node fails, and one of the Deployment.
	r.until("kubectl get pods --no-headers"+proxyPods+" | grep -c ErrImageNeverPull", "^4$")
	r.awaitEndpoints(before...)
	r.t.Log("beside proxies that cannot start:", r.check())
	r.run("helm rollback cache")
}

// followNotes uses the option that the notes print when nodeSelector keeps the proxies off some nodes.
func (r *release) followNotes() {
	const upgrade = "helm upgrade cache $chart --reuse-values --dry-run=server --set nodeSelector.pool=data "
	option := regexp.MustCompile("add this to helm upgrade: (.*)").FindStringSubmatch(r.run(upgrade))
	require.NotNil(r.t, option)
	require.NotContains(r.t, r.run(upgrade+option[1]), "no local proxy")
}
