package kubernetes

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

const (
	patience = 3 * time.Minute
	// testValues let five servers run on three small nodes.
	testValues = " --set image.repository=gosentinel,image.tag=test,podAntiAffinityPreset=soft,server.resources.requests.memory=128Mi "
	ownPods    = " -l app.kubernetes.io/instance=cache"
)

// release is the release "cache" in a namespace of its own.
type release struct {
	t          *testing.T
	namespace  string
	dir        string
	repository string
	cli        string // redis-cli or valkey-cli
}

func newRelease(t *testing.T, cli string) *release {
	repository, err := filepath.Abs("../..")
	require.NoError(t, err)
	r := &release{t: t, namespace: "test-" + strings.ToLower(rand.Text()[:6]), dir: t.TempDir(), repository: repository, cli: cli}
	r.run("kubectl create namespace $ns; kubectl label namespace $ns pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() {
			r.saveLogs("failure")
			state, _ := r.try("kubectl get pods -o wide; kubectl exec cache-sentinel-0 -- gosentinel explain mymaster")
			t.Log(state)
		}
		r.run("kubectl delete namespace $ns --wait=false; kubectl wait --for=delete pod --all --timeout 3m")
	})
	return r
}

func (r *release) try(script string) (string, error) {
	const prelude = `cd %q; ns=%s; repo=%q; chart=$repo/deploy/helm/gosentinel; export HELM_NAMESPACE=$ns; kubectl() { command kubectl -n $ns "$@"; }` + "\n"
	return inCluster(fmt.Sprintf(prelude, r.dir, r.namespace, r.repository) + strings.ReplaceAll(script, "redis-cli", r.cli))
}

func (r *release) run(script string) string {
	r.t.Helper()
	out, err := r.try(script)
	require.NoError(r.t, err)
	return out
}

// until repeats a script until it succeeds and its output matches. It polls slowly, because each
// kubectl takes CPU time from the cluster.
func (r *release) until(script, pattern string) (out string) {
	r.t.Helper()
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	fixture.Until(r.t, patience, func() (err error) {
		out, err = r.try(script)
		if err == nil && regexp.MustCompile(pattern).MatchString(out) {
			return nil
		}
		<-pace.C
		return errors.Join(err, fmt.Errorf("%s: want %s, got %s", script, pattern, out))
	})
	return out
}

func (r *release) install(values string) { r.installChart("$chart", values) }

func (r *release) installChart(chart, values string) {
	begin := time.Now()
	r.run("helm install cache " + chart + " --wait --timeout 3m" + testValues + values)
	r.t.Log("installed in", time.Since(begin).Round(time.Second))
	require.Contains(r.t, r.run("helm test cache --logs; kubectl delete pod cache-test"), "Wrote and read")
	r.apply("testdata/writer.yaml")
	r.run("kubectl wait --for=condition=Ready pod/writer")
}

func (r *release) apply(path string) { r.run("kubectl apply -f $repo/integration/kubernetes/" + path) }

func (r *release) upgrade(values string) {
	r.t.Helper()
	r.run("helm upgrade cache $chart --reuse-values --set " + values)
}

// hasNodeProxies reports whether the release has a proxy on each node.
func (r *release) hasNodeProxies() bool { return r.run("kubectl get daemonset -o name"+ownPods) != "" }

// pods returns the number of pods, with three Sentinels and the proxies.
func (r *release) pods(servers int) int {
	const others = 3 + 2
	if !r.hasNodeProxies() {
		return servers + others
	}
	if *kubeconfig == "" {
		return servers + others + 3 // the DaemonSet omits a node that has only just returned
	}
	nodes, err := strconv.Atoi(r.run("kubectl get daemonset cache-proxy -o jsonpath={.status.desiredNumberScheduled}"))
	require.NoError(r.t, err)
	return servers + others + nodes
}

// settle waits until all pods are current and ready, and the Sentinels know exactly that many servers.
func (r *release) settle(servers int) {
	r.t.Helper()
	r.run("for w in $(kubectl get statefulset,deployment,daemonset -o name" + ownPods + "); do kubectl rollout status $w --timeout 3m; done")
	r.until("kubectl get pods --no-headers"+ownPods, fmt.Sprintf(`^(\S+ +1/1 +Running.*\n?){%d}$`, r.pods(servers)))
	r.until("kubectl exec cache-sentinel-0 -- gosentinel status", fmt.Sprintf(`ready .* %[1]d/%[1]d +3/3 .* active k=1 %[2]d/%[2]d`, servers-1, servers))
}

// check waits until the application can write, and verifies all its acknowledged writes.
func (r *release) check() string {
	r.t.Helper()
	return r.askWriter("check")
}

// askWriter repeats a request to the application until it has a result, which must be a success.
func (r *release) askWriter(path string) string {
	r.t.Helper()
	result := r.until("kubectl get --raw /api/v1/namespaces/$ns/pods/writer:8080/proxy/"+path, "^(ok|failed)")
	require.Regexp(r.t, "^ok", result)
	return result
}

func (r *release) scenario(name string, operation func()) {
	r.t.Helper()
	if !regexp.MustCompile(*only).MatchString(name) {
		return
	}
	r.check()
	begin := time.Now()
	operation()
	r.settle(3)
	r.t.Logf("%s (%s, %s): %s", name, begin.Format(time.TimeOnly), time.Since(begin).Round(time.Second), r.check())
	r.saveLogs(name)
}

func (r *release) saveLogs(name string) {
	if *logDir == "" {
		return
	}
	logs, _ := r.try("kubectl logs --prefix --timestamps --tail 500 --ignore-errors" + ownPods)
	require.NoError(r.t, os.MkdirAll(*logDir, 0o755))
	file := strings.ReplaceAll(filepath.Base(r.t.Name())+" "+name+".log", " ", "-")
	require.NoError(r.t, os.WriteFile(filepath.Join(*logDir, file), []byte(logs), 0o644))
}

// master returns the name of the master's pod.
func (r *release) master() string {
	const row = `mymaster +(?:ready|degraded) +(cache-server-\d)`
	return regexp.MustCompile(row).FindStringSubmatch(r.until("kubectl exec cache-sentinel-0 -- gosentinel status -o wide || [ $? = 1 ]", row))[1]
}

func (r *release) moveMasterTo(pod string) {
	if r.master() != pod {
		r.run("kubectl exec cache-sentinel-0 -- gosentinel failover mymaster --coordinated --yes --to " + pod + ".$ns.svc.cluster.local:6379")
	}
}

func (r *release) nodeOf(pod string) string {
	return r.run("kubectl get pod " + pod + " -o jsonpath={.spec.nodeName}")
}

// masterNode returns the master's node, after moving the master off the application's node. On the
// test's own cluster, that node also has a DNS pod.
func (r *release) masterNode() string {
	avoid := []string{r.nodeOf("writer")}
	if *kubeconfig == "" {
		avoid = append(avoid, nodeWithoutDNS)
	}
	for n := 0; slices.Contains(avoid, r.nodeOf(r.master())); n++ {
		r.moveMasterTo(fmt.Sprint("cache-server-", n))
	}
	r.check()
	return r.nodeOf(r.master())
}

// replicaNode returns the node of a replica that shares it with neither the master nor the application.
func (r *release) replicaNode() string {
	avoid := []string{r.masterNode(), r.nodeOf("writer")}
	nodes := strings.Fields(r.run("kubectl get pods -o jsonpath={..nodeName}" + ownPods + ",app.kubernetes.io/component=server"))
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return slices.Contains(avoid, node) })
	require.NotEmpty(r.t, nodes)
	return nodes[0]
}

// query returns a script that sends a command to the server in a pod.
func query(pod, command string) string {
	return "kubectl exec " + pod + " -c server -- sh -c 'REDISCLI_AUTH=$(head -1 /etc/gosentinel/password) redis-cli -s /opt/gosentinel/server.sock " + command + "'"
}

// guide returns the shell block under a heading of the Kubernetes guide.
func (r *release) guide(heading string) string { return r.guideIn("kubernetes.md", heading) }

func (r *release) guideIn(file, heading string) string { return r.block(file, heading, "sh") }

// block returns the first code block in a language under a heading of a guide.
func (r *release) block(file, heading, language string) string {
	text, err := os.ReadFile("../../docs/guides/" + file)
	require.NoError(r.t, err)
	block := regexp.MustCompile("(?s)\n###? " + heading + "\n.*?```" + language + "\n(.*?)```").FindSubmatch(text)
	require.NotNil(r.t, block, heading)
	return string(block[1])
}
