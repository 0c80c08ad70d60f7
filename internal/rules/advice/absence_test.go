package advice

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestNextStepFitsTheDeployment(t *testing.T) {
	const host, sentinel, server = "10.0.0.2", "10.0.0.2:26379", "10.0.0.2:6379"
	absence := func(g Group, contact Contact, masters ...string) Absence {
		a := Absence{Group: g, Host: host, Sentinels: []string{sentinel}, Contact: contact}
		for _, master := range masters {
			a.Servers = append(a.Servers, Server{server, master})
		}
		return a
	}
	group, cluster := Group{Name: "mm", Deployment: Init}, Group{Name: "shop", IsCluster: true, Deployment: Init}
	for want, a := range map[string]Absence{
		"^Start them on host .*`gosentinel forget sentinel --all 10.0.0.2:26379` and `gosentinel forget replica 'my group' 10.0.0.2:6379`$": absence(Group{Name: "my group"}, Refused, "my group"),

		"`gosentinel forget replica prod/cache 10.0.0.2:6379`$":                                              absence(Group{Name: "prod/cache"}, Refused, "prod/cache"),
		"^Check that host .* restart them there":                                                             absence(Group{Name: "mm"}, Silent, "mm"),
		"^On host 10.0.0.2, run `sudo systemctl start --no-block gosentinel@mm gosentinel-server@mm`":        absence(group, Refused, "mm"),
		"`sudo systemctl start gosentinel@mm`":                                                               absence(group, Refused),
		"`sudo systemctl kill -s KILL gosentinel@mm` there.*witness":                                         absence(group, Silent),
		"^Start host 10.0.0.2, or .*`gosentinel init mm --remove 10.0.0.2` and then `gosentinel apply":       absence(group, NoRoute, "mm"),
		"--no-block gosentinel@shop gosentinel-server@shop.s1 gosentinel-server@shop.s2`.*gosentinel apply ": absence(cluster, Refused, "shop/s1", "shop/s2"),
	} {
		require.Regexp(t, want, a.NextStep())
	}
}

// Rule: O-142.
func TestStepsOfTheChartNameNoHost(t *testing.T) {
	for _, host := range []string{"redis-1.shop.svc.cluster.local", "redis-1.redis-headless.shop.svc.cluster.local"} {
		g := Group{Name: "mymaster", Deployment: SupervisedAt(host)}
		for want, step := range map[string]string{
			"`kubectl describe pod redis-1 -n shop`":                Absence{Group: g, Host: host, Contact: NoRoute}.NextStep(),
			"`kubectl delete --grace-period 1 pod redis-1 -n shop`": Absence{Group: g, Host: host, Contact: Silent}.NextStep(),
			"`kubectl logs redis-1 -n shop`":                        g.ReadLog("mymaster", host),
			"persistence.size":                                      g.FreeSpace(host, "/data"),
			"server.resources":                                      g.RaiseMemory(),
			"values":                                                g.HowToChange(),
			"tls.existingSecret":                                    g.Renew(),
		} {
			require.Contains(t, step, want)
			require.NotContains(t, step, "host")
			require.NotContains(t, step, "gosentinel apply")
		}
	}
}

func TestTextWithoutAStepHasNoSeparator(t *testing.T) {
	require.Equal(t, "it is down", Sentences("it is down", ""))
	require.Equal(t, "it is down. Start it", Sentences("it is down", "Start it"))
}
