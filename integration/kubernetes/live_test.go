package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gosentinel/integration/fixture"

	"github.com/stretchr/testify/require"
)

// changesWithoutRestart runs the scenarios that all containers and servers must survive, and then the
// advice that replaces a pod. The release has no per-node proxies, so the application then gets a sidecar.
//
// Rule: M-33.
func changesWithoutRestart(t *testing.T) {
	r := newRelease(t, "redis-cli")
	r.setOnlyUser("billing")
	r.install("--set server.image.tag=test-8,auth.acl.existingSecret=users,proxy.replicaCount=2")
	before := r.processIDs()
	if *kubeconfig == "" {
		r.scenario("partition a proxy", r.partitionProxy)
		r.scenario("follow the advice", r.followAdvice)
	}
	r.scenario("edit the users", r.replaceUser)
	require.Equal(t, before, r.processIDs())
	r.scenario("follow the advice for a hung server", r.replaceHungReplica)
	r.useSidecar()
	if *kubeconfig == "" {
		r.scenario("network partition with a sidecar", func() { r.failNode(r.masterNode(), "cut", "heal") })
	}
}

// processIDs returns the IDs of the containers and the run IDs of the servers in them.
func (r *release) processIDs() []string {
	ids := strings.Fields(r.run("kubectl get pods -o jsonpath={..containerStatuses[*].containerID}" + ownPods))
	require.NotEmpty(r.t, ids)
	for n := range 3 {
		ids = append(ids, r.run(query(fmt.Sprint("cache-server-", n), "INFO server")+" | grep run_id"))
	}
	return ids
}

func (r *release) setOnlyUser(name string) {
	r.run("kubectl create secret generic users '--from-literal=users.acl=user " + name + " on >secret ~* +@all' --dry-run=client -o yaml | kubectl apply -f -")
}

func (r *release) replaceUser() {
	r.until(throughService("cache", "AUTH billing secret"), "^OK$")
	r.setOnlyUser("shipping")
	r.run("kubectl annotate pod --all refresh=1") // the kubelet then refreshes the volumes
	for _, service := range []string{"cache-server-0", "cache-server-1", "cache-server-2", "cache", "cache-read-only"} {
		r.until(throughService(service, "AUTH shipping secret"), "^OK$")
		r.until(throughService(service, "AUTH billing secret"), "WRONGPASS")
	}
	require.Equal(r.t, "OK", r.run(throughService("cache", "--user shipping --pass secret SET parcel sent")))
}

// followAdvice runs the commands that status prints for an unreachable replica and for a failed snapshot.
//
// Rule: O-111, O-142.
func (r *release) followAdvice() {
	const gosentinel = "kubectl exec cache-sentinel-0 -- gosentinel "
	require.Contains(r.t, r.run(gosentinel+"config set mymaster parallel-syncs 9 --dry-run --force 2>&1"), "Change the Helm chart's values")
	r.moveMasterTo("cache-server-0")
	const replica = "cache-server-1"
	number := strings.TrimPrefix(r.nodeOf(replica), "node")
	mustRun(r.t, clusterScript, "isolate", number, r.run("kubectl get pod "+replica+" -o jsonpath={.status.podIP}"))
	require.Regexp(r.t, "^Name: +"+replica, r.runAdvice("kubectl describe pod "+replica))
	mustRun(r.t, clusterScript, "rejoin", number)
	r.until(gosentinel+"status", "masters ready: 1 of 1")

	// The server cannot rename its snapshot over a directory.
	inReplica := "kubectl exec " + replica + " -c server -- "
	r.run(inReplica + "sh -c 'rm -f /data/dump.rdb; busybox mkdir /data/dump.rdb'")
	r.until(query(replica, "BGSAVE"), "started")
	require.Contains(r.t, r.runAdvice("kubectl logs "+replica), "Is a directory")
	r.run(inReplica + "rm -r /data/dump.rdb")
	r.until(query(replica, "BGSAVE"), "started")
	r.until(gosentinel+"status", "masters ready: 1 of 1")
}

// replaceHungReplica runs the command that status prints for a server that does not reply.
//
// Rule: O-142.
func (r *release) replaceHungReplica() {
	r.moveMasterTo("cache-server-0")
	const replica = "cache-server-1"
	const uid = "kubectl get pod " + replica + " -o jsonpath={.metadata.uid}"
	before := r.run(uid)
	const signal = "kubectl exec " + replica + " -c server -- killall "
	r.run(signal + "-STOP redis-server")
	// After a failure, a stopped server would delay the namespace's deletion for its whole grace period.
	defer func() { _, _ = r.try(signal + "-CONT redis-server") }()
	r.runAdvice("kubectl delete --grace-period 1 pod " + replica)
	require.NotEqual(r.t, before, r.until(uid, "."))
	r.until("kubectl exec cache-sentinel-0 -- gosentinel status", "masters ready: 1 of 1")
}

// runAdvice waits until status prints a command with a prefix, runs it, and returns its output.
func (r *release) runAdvice(prefix string) string {
	r.t.Helper()
	// One Sentinel may share an isolated pod's node, where the isolation does not apply.
	const anyStatus = "for n in 0 1 2; do kubectl exec cache-sentinel-$n -- gosentinel status || true; done | tr -s '[:space:]' ' '"
	advice := fixture.PrintedCommands(r.until(anyStatus, "`"+prefix))
	// A Sentinel that has not noticed the fault yet can print other steps first.
	printed := advice[slices.IndexFunc(advice, func(command string) bool { return strings.HasPrefix(command, prefix) })]
	r.t.Log("running", printed)
	return r.run("unset -f kubectl; " + printed) // the function would supply a missing namespace
}

// partitionProxy isolates one pod, not its node: Kubernetes removes the pods of an unreachable node
// from their Services regardless of their probes.
func (r *release) partitionProxy() {
	proxies := strings.Fields(r.run("kubectl get pods -o jsonpath={.items[*].metadata.name}" + proxyPods))
	require.Len(r.t, proxies, 2)
	r.awaitEndpoints(proxies...)

	isolated, healthy := proxies[0], proxies[1]
	number := strings.TrimPrefix(r.nodeOf(isolated), "node")
	ip := r.run("kubectl get pod " + isolated + " -o jsonpath={.status.podIP}")
	mustRun(r.t, clusterScript, "isolate", number, ip)
	r.awaitEndpoints(healthy)
	// The proxy must have replied to the probe; a timeout would also remove it.
	r.until("kubectl get events --sort-by .lastTimestamp --field-selector reason=Unhealthy,involvedObject.name="+isolated, "statuscode: 503$")
	r.t.Log("with one proxy isolated:", r.check())

	mustRun(r.t, clusterScript, "rejoin", number)
	r.awaitEndpoints(proxies...)
	r.until(throughService(ip, "SET proxy returned"), "^OK$")
}

// awaitEndpoints waits until both client Services route to exactly these pods, given in sorted order.
func (r *release) awaitEndpoints(pods ...string) {
	r.t.Helper()
	const readyPods = ` -o 'jsonpath={range .items[*].endpoints[?(@.conditions.ready==true)]}{.targetRef.name}{"\n"}{end}' | sort`
	for _, service := range []string{"cache", "cache-read-only"} {
		r.until("kubectl get endpointslices -l kubernetes.io/service-name="+service+readyPods, "^"+strings.Join(pods, "\n")+"$")
	}
}
