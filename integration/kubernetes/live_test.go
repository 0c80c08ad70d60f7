package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gosentinel/integration/fixture"

	"github.com/stretchr/testify/require"
)

// changesWithoutRestart runs the scenarios that all containers and servers must survive.
//
// Rule: M-33.
func changesWithoutRestart(t *testing.T) {
	r := newRelease(t, "redis-cli")
	r.setOnlyUser("billing")
	r.install("--set server.image.tag=test-8,auth.acl.existingSecret=users")
	before := r.processIDs()
	if *kubeconfig == "" {
		r.scenario("partition a proxy", r.partitionProxy)
		r.scenario("follow the advice", r.followAdvice)
	}
	r.scenario("edit the users", r.replaceUser)
	require.Equal(t, before, r.processIDs())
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

// followAdvice runs the command that status prints for an unreachable replica.
//
// Rule: O-111, O-142.
func (r *release) followAdvice() {
	const gosentinel = "kubectl exec cache-sentinel-0 -- gosentinel "
	require.Contains(r.t, r.run(gosentinel+"config set mymaster parallel-syncs 1 --dry-run 2>&1"), "change the Helm chart's values")
	r.moveMasterTo("cache-server-0")
	const replica = "cache-server-1"
	number := strings.TrimPrefix(r.nodeOf(replica), "node")
	mustRun(r.t, clusterScript, "isolate", number, r.run("kubectl get pod "+replica+" -o jsonpath={.status.podIP}"))
	// One Sentinel may share the replica's node, where the isolation does not apply.
	anyStatus := "for n in 0 1 2; do kubectl exec cache-sentinel-$n -- gosentinel status || true; done | tr -s '[:space:]' ' '"
	advice := fixture.PrintedCommands(r.until(anyStatus, "`kubectl describe pod "+replica))
	// A Sentinel that has not noticed the fault yet can print other steps first.
	describe := slices.IndexFunc(advice, func(command string) bool { return strings.HasPrefix(command, "kubectl describe pod "+replica) })
	require.Regexp(r.t, "^Name: +"+replica, r.run(advice[describe]))
	mustRun(r.t, clusterScript, "rejoin", number)
	r.until(gosentinel+"status", "masters ready: 1 of 1")
}

// partitionProxy isolates one pod, not its node: Kubernetes removes the pods of an unreachable node
// from their Services regardless of their probes.
func (r *release) partitionProxy() {
	proxies := strings.Fields(r.run("kubectl get pods -o jsonpath={.items[*].metadata.name}" + ownPods + ",app.kubernetes.io/component=proxy"))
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
