package packaging

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-151.
func TestSentinelClientsAreSentToTheProxies(t *testing.T) {
	all := rendered(t, "networkPolicy.enabled=true")
	config := at(all["ConfigMap/cache"], "data", "sentinel.conf")
	for _, line := range []string{
		"external-address cache-server-2.shop.svc.cluster.local:6379 cache.shop.svc.cluster.local:6379",
		"external-replica-address cache-read-only.shop.svc.cluster.local:6379",
		"external-address cache-sentinel-2.shop.svc.cluster.local:26379 cache-sentinel-2.shop.svc.cluster.local:26380",
		"translate-for-user default",
		"sign-hellos-with /etc/gosentinel/password",
	} {
		require.Contains(t, config, "\n#gosentinel "+line+"\n")
	}
	require.Contains(t, fmt.Sprint(all["Service/cache-sentinel"]), "targetPort:sentinel")
	require.Contains(t, fmt.Sprint(all["StatefulSet/cache-sentinel"]), "containerPort:26380 name:sentinel")
	require.Contains(t, fmt.Sprint(all["Service/cache-sentinel-2"]), "port:26380")
	require.Contains(t, fmt.Sprint(all["NetworkPolicy/cache"]), "port:26380")

	asynchronous := rendered(t, "syncReplicas=0")
	require.Contains(t, fmt.Sprint(asynchronous["StatefulSet/cache-sentinel"]), "containerPort:26379 name:sentinel")
}

// Rule: M-150.
func TestEveryPodChecksItsNamespace(t *testing.T) {
	pods := podsOf(rendered(t, "backup.enabled=true"))
	require.GreaterOrEqual(t, len(pods), 5)
	for name, pod := range pods {
		if at(pod, "spec", "containers").([]any)[0].(map[string]any)["name"] == "bind-volume" {
			continue // it connects to nothing
		}
		require.Contains(t, fmt.Sprint(pod), "name:GOSENTINEL_NAMESPACES value:shop $(POD_NAMESPACE)", name)
	}
}

func TestExporterReadsNoKeysOnRequest(t *testing.T) {
	server := fmt.Sprint(rendered(t, "metrics.enabled=true")["StatefulSet/cache-server"])
	require.Contains(t, server, "name:REDIS_EXPORTER_DISABLE_SCRAPE_ENDPOINT value:true")
	require.Contains(t, server, "name:REDIS_EXPORTER_DISABLE_EXPORTING_KEY_VALUES value:true")
}

// Rule: M-32.
func TestOldExportersAreRefused(t *testing.T) {
	for _, tag := range []string{"v1.67.0", "v1.101.9-alpine", "1.67.0-debian-12-r0"} {
		out, err := helm(t, "template cache", "metrics.enabled=true,metrics.image.tag="+tag)
		require.Error(t, err, tag)
		require.Contains(t, out, "Set metrics.image.tag=v1.102.0")
	}
	for _, tag := range []string{"v1.102.0-alpine", "v2.0.0", "latest"} {
		rendered(t, "metrics.enabled=true,metrics.image.tag="+tag)
	}
	rendered(t, "metrics.image.tag=v1.67.0") // no exporter runs
}

// Rule: M-84.
func TestJournalIsOnWhereverItCanRecord(t *testing.T) {
	option := regexp.MustCompile(`--journal[\w=-]*`)
	const on = "--journal=24h --journal-size=2147483648"
	for values, want := range map[string]string{
		"":                      on,
		"persistence.size=100G": "--journal=24h --journal-size=25000000000",
		"server.journal=1h,server.journalSize=4gb":                   "--journal=1h --journal-size=4gb",
		"server.image.repository=valkey/valkey,server.image.tag=9.1": on,
		"server.extraConfig=rename-command KEYS other":               on,
		"server.journal=":                                "",
		"persistence.enabled=false":                      "",
		"server.image.tag=6.2-alpine":                    "",
		"server.extraConfig=rename-command CONFIG other": "",
	} {
		require.Equal(t, want, strings.Join(option.FindAllString(fmt.Sprint(rendered(t, values)), -1), " "), values)
	}
}
