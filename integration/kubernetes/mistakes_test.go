package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// firstChart is release 0.3.0. A subchart that it has installed keeps the names of its volumes and its Secret.
	firstChart  = "f2ff3428"
	development = " --wait --values $chart/examples/development.yaml" + testValues + "--set server.image.tag=test-8"
)

// unpackChart returns a script that writes the chart of a commit to ./previous.
func unpackChart(commit string) string {
	return "mkdir previous; git -C $repo archive " + commit + ":deploy/helm/gosentinel | tar -xC previous"
}

func (r *release) fails(reason, script string) {
	r.t.Helper()
	_, err := r.try(script)
	require.ErrorContains(r.t, err, reason)
}

// throughService returns a script that sends a command as an application does.
func throughService(service, command string) string {
	return strings.Replace(query("cache-server-0", command), "-s /opt/gosentinel/server.sock", "-h "+service, 1)
}

// Rule: M-33.
func mistakes(t *testing.T) {
	r := newRelease(t, "redis-cli")
	r.install("--set server.image.tag=test-8,podAntiAffinityPreset=hard")
	r.settle(3)
	r.until("kubectl exec cache-sentinel-0 -- gosentinel doctor --fail-on info", `(?m)^0 findings`)
	for _, sentinel := range []string{"cache-sentinel", "cache-sentinel-1"} {
		require.Regexp(t, `^cache\.`, r.run(throughService(sentinel+" -p 26379", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")), "applications get the proxies")
	}
	r.upgrade("global.storageClass=ignored") // it applies only at installation
	r.fails("set fullnameOverride=cache", "helm upgrade cache $chart --reuse-values --set fullnameOverride=other")
	r.fails("persistence.enabled cannot change", "helm upgrade cache $chart --reuse-values --set persistence.enabled=false")
	r.run("helm install cache $chart --namespace $ns-missing --create-namespace --dry-run=server" + testValues) // it generates a password
	require.Equal(t, "from the module", r.run(throughService("cache", "EXAMPLE.HELLO")))
	r.scenario("grow the volumes", func() {
		const pods = "kubectl get pods -o jsonpath={..metadata.uid}" + ownPods + ",app.kubernetes.io/component!=server"
		before := r.run(pods)
		r.run(strings.ReplaceAll(r.guide("Grow the volumes"), "deploy/helm/gosentinel", "$chart"))
		r.settle(3)
		require.Equal(t, before, r.run(pods))
		require.Contains(t, r.run("kubectl get pod cache-server-0 -o json"), "--journal-size=2684354560")
	})
	r.scenario("bad configuration", func() {
		r.upgrade("'server.extraConfig=maxmemory-policy allkeys_lru'")
		r.until("kubectl logs cache-server-2 -c server", "allkeys_lru")
		r.run("kubectl annotate pod --all refresh=1") // the kubelet then refreshes the volumes
		t.Log("stalled rollout:", r.check())
		r.crash(r.replicaOtherThan("cache-server-2"), kill)
		t.Log("crash of a second server:", r.check())
		r.run("helm rollback cache")
	})
	r.scenario("upgrade while degraded", r.upgradeWhileDegraded)
	r.scenario("rollback during a rollout", func() {
		r.upgrade("'server.extraConfig=timeout 400'")
		r.run("kubectl wait --for=condition=Ready=false pod/cache-server-1 --timeout 2m; helm rollback cache")
	})
	if *kubeconfig == "" {
		r.scenario("upgrade with a full node", r.upgradeWithFullNode)
		r.scenario("bad value for the proxies", r.breakProxies)
		r.scenario("follow the notes", r.followNotes)
	}
	r.scenario("other Secret", r.useOtherSecret) // after the upgrades, which would conflict with its patch
	if *kubeconfig == "" {
		r.scenario("lost node", r.replaceNode)
	}
}

func (r *release) replicaOtherThan(pod string) string {
	for n := 0; ; n++ {
		other := fmt.Sprint("cache-server-", n)
		if other != pod && strings.HasPrefix(r.run(query(other, "ROLE")), "slave") {
			return other
		}
	}
}

func (r *release) upgradeWhileDegraded() {
	node := r.nodeOf("cache-server-0")
	r.run("kubectl cordon " + node + "; kubectl delete pod cache-server-0")
	defer r.run("kubectl uncordon " + node)
	r.fails("would stop a second pod", "helm upgrade cache $chart --reuse-values --set 'server.extraConfig=timeout 300'")
	r.run("kubectl rollout restart statefulset/cache-server")
	r.until("kubectl logs cache-server-2 -c server", "stops when another replica is in sync")
	r.t.Log("while a needed server terminates:", r.check())
}

func (r *release) useOtherSecret() {
	r.run("kubectl create secret generic own --from-literal=password=second --from-literal=accepted=second")
	r.fails("must start with the password", "helm upgrade cache $chart --reuse-values --set auth.existingSecret=own")
	// A tool that runs "helm template" gets past that check.
	r.run(`kubectl patch deployment cache-proxy --type json -p '[{"op": "replace", "path": "/spec/template/spec/volumes/0/projected/sources/1/secret/name", "value": "own"}]'`)
	r.fails("timed out", "kubectl rollout status deployment/cache-proxy --timeout 15s")
	r.t.Log("beside a proxy that cannot log in:", r.check())
	r.run("kubectl rollout undo deployment/cache-proxy")
}

func (r *release) replaceNode() {
	node := r.masterNode()
	number := strings.TrimPrefix(node, "node")
	podOn := func(component string) string {
		return r.run("kubectl get pods -o jsonpath={.items[0].metadata.name} --field-selector spec.nodeName=" + node + ownPods + ",app.kubernetes.io/component=" + component)
	}
	variables := fmt.Sprintf("NODE=%s SERVER=%s SENTINEL=%s\n", node, podOn("server"), podOn("sentinel"))
	mustRun(r.t, clusterScript, "crash", number)
	r.run(variables + r.guide("Replace a lost node"))
	r.until(variables+"kubectl get pvc data-$SERVER data-$SENTINEL", "(?s)Pending.*Pending")
	mustRun(r.t, clusterScript, "boot", number)
}

// crashWithoutPersistence may lose all data, but must not load the file of an earlier full sync.
func (r *release) crashWithoutPersistence() {
	r.run("kubectl delete pod writer")
	r.until(throughService("cache", "SET deleted 1"), "OK")
	r.run("kubectl delete pod cache-server-2")
	r.settle(3)
	r.until(throughService("cache", "DEL deleted"), "^[01]$")
	r.run("for n in 0 1 2; do kubectl exec cache-server-$n -c server -- " + kill + " & done; wait")
	r.until(throughService("cache", "SET other 1"), "OK")
	require.Equal(r.t, "0", r.run(throughService("cache", "EXISTS deleted")))
}

// Rule: M-33, M-41, M-43, M-46.
func transfers(t *testing.T) {
	r := newRelease(t, "redis-cli")
	r.run("kubectl create secret generic users '--from-literal=users.acl=user billing on >secret ~* +ping +set\nuser default off'")
	r.fails("four times maxmemory", "helm install cache $chart"+development+",persistence.size=200Mi")
	r.run("helm install cache $chart" + development + ",auth.acl.existingSecret=users," +
		"metrics.enabled=true,metrics.image.repository=exporter,metrics.image.tag=test,backup.enabled=true")
	r.until(throughService("cache", "AUTH billing secret"), "^OK$") // a node learns of a ready pod later than Helm does
	r.until("kubectl get --raw /api/v1/namespaces/$ns/pods/cache-server-0:9121/proxy/metrics", "\nredis_up 1")
	require.Contains(t, r.run(throughService("cache", "--user billing --pass secret SET state saved")), "OK")
	require.Contains(t, r.run("helm test cache --logs; kubectl delete pod cache-test"), "Wrote and read")
	r.run("kubectl create job now --from cronjob/cache-backup; kubectl wait --for=condition=Complete job/now --timeout 2m; kubectl delete job now")
	r.run("helm uninstall cache --wait; kubectl delete pvc data-cache-server-0 data-cache-sentinel-0")

	r.run("helm install cache $chart --wait" + testValues + "--set server.image.tag=test-8")
	r.run(strings.ReplaceAll(r.guideIn("backup.md", "Fetch a scheduled backup"), "busybox", "redis:test-8"))
	restore := r.guideIn("backup.md", "Restore on Kubernetes")
	r.run(restore)
	r.fails("The data is unchanged", "truncate -s -20 backup.rdb; "+restore)
	require.Equal(t, "saved", r.run(throughService("cache", "GET state")))

	r.apply("testdata/redis.yaml")
	const source = "kubectl exec redis -- redis-cli -a secret -h redis SET state "
	const start = "kubectl exec cache-server-1 -c server -- /opt/gosentinel/gosentinel import mymaster redis://:secret@redis --yes "
	r.until(source+"early", "OK")
	r.until(start+"--replace --dry-run", "") // each node learns of the source's Service at its own time
	r.run(start + "--replace; " + source + "late; " + start + "--finish")
	require.Contains(t, r.run(source+"forgotten"), "NOREPLICAS")
	require.Equal(t, "late", r.run(throughService("cache", "GET state")))
	r.settle(3)
}

// Rule: M-33.
func upgradeSubchart(t *testing.T) {
	r := newRelease(t, "redis-cli")
	r.run(unpackChart(firstChart) + `; mkdir -p shop/charts; mv previous shop/charts/gosentinel
printf 'apiVersion: v2\nname: shop\nversion: 1.0.0\n' >shop/Chart.yaml
echo 'gosentinel: {image: {repository: gosentinel, tag: test}, server: {image: {tag: test-8}, resources: {requests: {memory: 128Mi}}}}' >shop/values.yaml
helm install cache ./shop --wait`)
	r.until(throughService("cache", "SET state kept"), "OK")
	const identity = "kubectl get secret cache -o jsonpath={.data.password}; kubectl get pvc -o name"
	before := r.run(identity)
	r.run("rm -r shop/charts/gosentinel; cp -r $chart shop/charts; helm upgrade cache ./shop")
	r.settle(3)
	require.Equal(t, before, r.run(identity))
	require.Equal(t, "kept", r.run(throughService("cache-gosentinel", "GET state")))
	r.fails("not found", "kubectl get service cache")
}
