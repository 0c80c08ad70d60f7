package packaging

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const conventionalValues = "backup.enabled=true,backup.serviceAccount.create=true,backup.serviceAccount.annotations.role=upload,backup.podAnnotations.mesh=off," +
	"global.imagePullSecrets[0]=a,global.imagePullSecrets[1].name=b,imagePullSecrets[0].name=a,imagePullSecrets[1]=c,commonAnnotations.owner=shop," +
	"topologySpreadConstraints[0].topologyKey=rack,topologySpreadConstraints[0].maxSkew=2,topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule"

// podsOf returns the pods and pod templates among the objects, by the object's kind and name.
func podsOf(all map[string]map[string]any) map[string]any {
	pods := map[string]any{}
	for name, object := range all {
		switch object["kind"] {
		case "Pod":
			pods[name] = object
		case "CronJob":
			pods[name] = at(object, "spec", "jobTemplate", "spec", "template")
		case "StatefulSet", "Deployment", "DaemonSet", "Job":
			pods[name] = at(object, "spec", "template")
		}
	}
	return pods
}

func requireRefused(t *testing.T, errors map[string]string) {
	for values, want := range errors {
		out, err := helm(t, "template cache", values)
		require.Error(t, err, values)
		require.Contains(t, out, want)
	}
}

// Rule: M-33.
func TestPullSecretsAndAnnotationsReachEveryPod(t *testing.T) {
	all := rendered(t, allFeatures+","+conventionalValues+",service.annotations.internal=only")
	for name, object := range all {
		require.Equal(t, "shop", at(object, "metadata", "annotations", "owner"), name)
	}
	pods := podsOf(all)
	require.Len(t, pods, 7)
	for name, pod := range pods {
		require.Equal(t, "[map[name:a] map[name:b] map[name:c]]", fmt.Sprint(at(pod, "spec", "imagePullSecrets")), name)
		require.Equal(t, "shop", at(pod, "metadata", "annotations", "owner"), name)
	}
	require.Equal(t, "shop", at(all["CronJob/cache-backup"], "spec", "jobTemplate", "metadata", "annotations", "owner"))
	require.Equal(t, "test", at(all["Pod/cache-test"], "metadata", "annotations", "helm.sh/hook"))
	require.Equal(t, "keep", at(all["PersistentVolumeClaim/cache-backup"], "metadata", "annotations", "helm.sh/resource-policy"))
	require.Equal(t, "only", at(all["Service/cache"], "metadata", "annotations", "internal"))
	plain := rendered(t, allFeatures)
	for _, name := range []string{"StatefulSet/cache-server", "StatefulSet/cache-sentinel"} {
		for _, immutable := range []string{"selector", "volumeClaimTemplates"} {
			require.Equal(t, at(plain[name], "spec", immutable), at(all[name], "spec", immutable))
		}
	}
}

func TestImagesTakeARegistryAndADigest(t *testing.T) {
	digest := "sha256:" + strings.Repeat("0", 64)
	values := "backup.enabled=true,metrics.enabled=true,image.repository=old.example/gosentinel"
	for _, image := range []string{"image", "server.image", "metrics.image"} {
		values += fmt.Sprintf(",%s.registry=registry.example:5000,%[1]s.digest=%s", image, digest)
	}
	for global, registry := range map[string]string{"": "registry.example:5000", "mirror.example/hub": "mirror.example/hub"} {
		text := fmt.Sprint(podsOf(rendered(t, values+",global.imageRegistry="+global)))
		for repository, count := range map[string]int{"gosentinel": 7, "redis": 1, "oliver006/redis_exporter": 1} {
			require.Equal(t, count, strings.Count(text, "image:"+registry+"/"+repository+"@"+digest+" "), repository)
		}
	}
}

func TestBackupPodsTakeAnAccountAndAnnotations(t *testing.T) {
	all := rendered(t, conventionalValues)
	require.Equal(t, "upload", at(all["ServiceAccount/cache-backup"], "metadata", "annotations", "role"))
	for name, pod := range podsOf(all) {
		var account, mesh any
		if strings.Contains(name, "backup") {
			account, mesh = "cache-backup", "off"
		}
		require.Equal(t, account, at(pod, "spec", "serviceAccountName"), name)
		require.Equal(t, mesh, at(pod, "metadata", "annotations", "mesh"), name)
	}
	all = rendered(t, "backup.enabled=true,backup.serviceAccount.name=mine")
	require.NotContains(t, all, "ServiceAccount/mine")
	require.Equal(t, "mine", at(podsOf(all)["CronJob/cache-backup"], "spec", "serviceAccountName"))
}

func TestSpreadConstraintsCountTheirComponent(t *testing.T) {
	spread := func(values, workload string) (found []string) {
		for _, c := range at(podsOf(rendered(t, values))[workload], "spec", "topologySpreadConstraints").([]any) {
			found = append(found, fmt.Sprint(at(c, "topologyKey"), " ", at(c, "labelSelector", "matchLabels", "app.kubernetes.io/component")))
		}
		return found
	}
	require.Equal(t, []string{"topology.kubernetes.io/zone server"}, spread("", "StatefulSet/cache-server"))
	require.Equal(t, []string{"rack server"}, spread(conventionalValues, "StatefulSet/cache-server"))
	require.Equal(t, []string{"rack sentinel"}, spread(conventionalValues, "StatefulSet/cache-sentinel"))
	require.Equal(t, []string{"rack proxy", "kubernetes.io/hostname proxy"}, spread(conventionalValues, "Deployment/cache-proxy"))
	const own = ",proxy.topologySpreadConstraints[0]."
	values := conventionalValues + own + "topologyKey=kubernetes.io/hostname" + own + "maxSkew=2" + own + "whenUnsatisfiable=DoNotSchedule" +
		own + `labelSelector.matchLabels.app\.kubernetes\.io/component=mine`
	require.Equal(t, []string{"kubernetes.io/hostname mine"}, spread(values, "Deployment/cache-proxy"))
}

func TestNameOverride(t *testing.T) {
	for values, want := range map[string]string{
		"":                   "cache gosentinel",
		"nameOverride=kv":    "cache-kv kv",
		"nameOverride=cache": "cache cache",
		"nameOverride=kv,fullnameOverride=sessions": "sessions kv",
	} {
		name, label, _ := strings.Cut(want, " ")
		all := rendered(t, values)
		require.Equal(t, label, at(all["Service/"+name], "spec", "selector", "app.kubernetes.io/name"), values)
		require.Equal(t, label, at(all["StatefulSet/"+name+"-server"], "spec", "selector", "matchLabels", "app.kubernetes.io/name"), values)
	}
}

// parentChart returns the directory of a chart that has gosentinel as its subchart.
func parentChart(t *testing.T) string {
	parent := t.TempDir()
	require.NoError(t, os.CopyFS(parent+"/charts/gosentinel", os.DirFS("../"+chart)))
	require.NoError(t, os.WriteFile(parent+"/Chart.yaml", []byte("apiVersion: v2\nname: shop\nversion: 1.0.0\n"), 0o600))
	return parent
}

// Rule: M-33.
func TestSubchartSharesGlobalValues(t *testing.T) {
	out, err := helmOn(t, parentChart(t), "template shop", "gosentinel.image.repository=x,gosentinel.auth.password=secret,gosentinel.nameOverride=kv,global.domain=a,global.imagePullSecrets={pull}")
	require.NoError(t, err, out)
	require.Contains(t, out, `imagePullSecrets: [{"name":"pull"}]`)
	require.Contains(t, out, "redis://shop-kv.")
	for value, want := range map[string]string{"pull": `[{"name":"pull"}]`, "": "[]"} {
		out, err = helmOn(t, parentChart(t), "template shop", "gosentinel.image.repository=x,gosentinel.auth.password=secret,global.imagePullSecrets="+value)
		require.NoError(t, err, out)
		require.Contains(t, out, "imagePullSecrets: "+want)
	}
}

// Rule: M-33.
func TestChartRefusesValuesWithoutEffect(t *testing.T) {
	requireRefused(t, map[string]string{
		"imagePullSecrets=a":                            "imagePullSecrets",
		"image.digest=abc":                              "digest",
		"image.registry=https://registry.example":       "registry",
		"nameOverride=A_b":                              "nameOverride",
		"topologySpreadConstraints[0].maxSkew=1":        "topologyKey",
		"backup.serviceAccount.annotations.role=upload": "needs backup.serviceAccount.create",
	})
}

// The users' Secret can have "user default off".
//
// Rule: M-31.
func TestNoPodNeedsTheDefaultUser(t *testing.T) {
	all := rendered(t, "metrics.enabled=true")
	require.Contains(t, at(all["ConfigMap/cache"], "data", "profile"), "\ninstance-user cache.shop\n")
	require.Contains(t, fmt.Sprint(all["Pod/cache-test"]), " --user=cache.shop ")
	require.Contains(t, fmt.Sprint(all["StatefulSet/cache-server"]), "name:REDIS_USER value:cache.shop]")
}

// Rule: M-33.
func TestModuleDirectoryFollowsTheImage(t *testing.T) {
	for repository, want := range map[string]string{"redis": "/usr/local/lib/redis/modules", "valkey/valkey-bundle": "/usr/lib/valkey"} {
		servers := rendered(t, "server.image.repository="+repository)["StatefulSet/cache-server"]
		require.Contains(t, fmt.Sprint(servers), "name:GOSENTINEL_MODULE_DIR value:"+want+"]")
	}
}
