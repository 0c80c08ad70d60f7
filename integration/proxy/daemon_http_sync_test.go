package proxy

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// No client writes, so the probes alone must find the mode and its problems.
//
// Rule: P-110, P-114, SY-14.
func TestProbesAndMetricsInSynchronousMode(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{
		Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, DownAfter: patience, HTTP: true, Lines: []string{"#gosentinel sync-replicas mm 1"},
	})
	master, replica := c.Redis[0], c.Redis[1]
	web, control := address(bed), controlSocket(bed)
	fixture.Proxy(t, bed, "proxy", address(bed), c.Name, c.Sentinels, "--http", web, "--control", control)
	awaitHTTP(t, web+"/readyz?verbose", 200, "[+]sync ok")
	awaitHTTP(t, web+"/metrics", 200, "\ngosentinel_proxy_sync_enabled 1\n", "\ngosentinel_proxy_sync_replicas 1\n")
	awaitHTTP(t, fmt.Sprintf("127.0.0.1:%d/metrics", c.HTTP), 200, `gosentinel_master_sync_state{master_name="mm",state="active"} 1`,
		fmt.Sprintf(`gosentinel_master_sync_member_info{master_name="mm",address=%q,state="valid"} 1`, replica.Addr()))
	status, err := testbed.Do(control, "", "STATUS")
	require.NoError(t, err)
	require.Subset(t, reply.FieldsOf(status), map[string]string{"sync": "on", "sync-replicas": "1"})

	replica.Signal(syscall.SIGSTOP)
	awaitHTTP(t, web+"/readyz", 503, "[-]sync ", "a write needs 1 member replica")
	awaitHTTP(t, web+"/readyz?exclude=sync", 200)
	replica.Signal(syscall.SIGCONT)
	awaitHTTP(t, web+"/readyz", 200)

	_, err = master.Do("ACL", "SETUSER", "default", "-wait")
	require.NoError(t, err)
	awaitHTTP(t, web+"/readyz", 503, "WAIT failed: NOPERM")

	_, err = c.Sentinels[0].Do("SENTINEL", "SET", c.Name, "gosentinel-sync-replicas", "0")
	require.NoError(t, err)
	awaitHTTP(t, web+"/readyz", 200)
	awaitHTTP(t, web+"/metrics", 200, "\ngosentinel_proxy_sync_enabled 0\n")
}
