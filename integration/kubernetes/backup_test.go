package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-34.
func backupJobs(t *testing.T) {
	r := newRelease(t, "redis-cli")
	// The schedule is 30 February, so only the test starts backups.
	r.run("helm install cache $chart" + development + ",backup.enabled=true,'backup.schedule=0 0 30 2 *' --wait-for-jobs")
	r.until(throughService("cache", "SET state saved"), "^OK$")
	r.until("kubectl get jobs --no-headers", `^cache-backup-bind-\w+ +Complete.*$`)
	const jobIDs = "kubectl get jobs -o jsonpath={.items[*].metadata.uid}"
	before := r.run(jobIDs)
	r.upgrade("'backup.activeDeadlineSeconds=5,backup.upload.image=redis:test-8,backup.upload.command={sleep,1h}' --wait")
	require.Equal(t, before, r.run(jobIDs), "an unrelated change keeps the Job")

	r.run("kubectl create job hung --from cronjob/cache-backup")
	r.until("kubectl get job hung -o jsonpath={.status.conditions[*].reason}", "DeadlineExceeded")
	r.run("kubectl delete pod -l job-name=hung --grace-period=1")

	// Argo CD applies the output of "helm template", in which the release's revision is always 1.
	for _, team := range []string{"shop", "billing"} {
		r.run("helm get values cache -o yaml | helm template cache $chart --values - --show-only templates/backup.yaml --set auth.password=unused,podLabels.team=" + team + " >backup.yaml")
		r.run("kubectl apply -f backup.yaml")
		r.until("kubectl get pods -l team="+team, "Completed")
		r.run("kubectl diff -f backup.yaml")
	}
}

// Each of the two releases also restores a backup of the other.
//
// Rule: M-33.
func upgradeAndRollBack(t *testing.T, commit, number string) {
	r := newRelease(t, "redis-cli")
	r.run(unpackChart(commit))
	r.installChart("./previous", "--set image.tag="+number+",server.image.tag=test-8")
	save := func(state string) {
		r.until(throughService("cache", "SET state "+state), "^OK$")
		r.run(r.guideIn("backup.md", "Back up on Kubernetes") + "mv backup.rdb " + state)
	}
	restore := func(state string) {
		r.until(throughService("cache", "SET state changed"), "^OK$")
		r.run("cp " + state + " backup.rdb; " + r.guideIn("backup.md", "Restore on Kubernetes"))
		r.settle(3)
		require.Equal(t, state, r.run(throughService("cache", "GET state")))
	}
	const version = "kubectl exec cache-server-0 -c server -- /opt/gosentinel/gosentinel version"
	save("old")
	r.scenario("upgrade from "+number, r.withLibrary("helm upgrade cache $chart --reset-then-reuse-values --set image.tag=test"))
	if *kubeconfig == "" { // another cluster may be too old
		require.True(t, r.hasNodeProxies())
	}
	require.NotContains(t, r.run(version), "gosentinel "+number)
	save("new")
	r.scenario("rollback to "+number, r.withLibrary("helm rollback cache"))
	require.Contains(t, r.run(version), "gosentinel "+number)

	r.run("kubectl delete pod writer")
	restore("new")
	r.upgrade("image.tag=test")
	r.settle(3)
	restore("old")
}
