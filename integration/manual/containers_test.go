package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// The preStop hook of the containers guide does nothing on a replica, and moves a master.
//
// Rule: O-97.
func TestPreStopHook(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	hook := regexp.MustCompile(`gosentinel failover .*`).FindString(readGuide(t, "kubernetes.md").block("Switch over before a Redis pod stops", "yaml"))
	d := newDeployment(t, fixture.Programs)
	first := d.hosts[0]
	d.startServers("port 6379")
	d.sh.run("export REDISCLI_AUTH=secret")
	for _, h := range d.hosts {
		h.write(secretDir+"requirepass", "secret")
		h.write(sentinelConf, "bind 127.0.0.1", "port 26379", "sentinel monitor mymaster 10.0.0.1 6379 2",
			"#gosentinel requirepass-file "+secretDir+"requirepass")
		h.startSentinel(fixture.Programs.Ours)
	}
	d.settle()

	stop := func(pod *host) string {
		// All servers share one IP address here, so the port stands for the pod.
		command := strings.Replace(hook, "gosentinel:26379", "127.0.0.1:"+first.sentinelPort, 1)
		return pod.run("env -u REDISCLI_AUTH POD_IP=" + pod.redisAddress() + " sh -c '" + command + "'")
	}
	require.Contains(t, stop(d.hosts[1]), "nothing to do")
	stop(first)
	require.Regexp(t, "^slave\n", first.run("env -u REDISCLI_AUTH redis-cli -p 6379 ROLE"))
	d.newMaster(first)
}
