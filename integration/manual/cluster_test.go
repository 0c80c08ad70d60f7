package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Rule: M-88, M-89.
func TestCompleteClusterExample(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if !server.Release.Before(7, 0) {
			followClusterExample(t, fixture.BedOf(t, server))
		}
	})
}

func followClusterExample(t *testing.T, bed *testbed.Bed) {
	const shared = "Create the shared files"
	guide, sh, port := readGuide(t, "cluster.md"), newShell(t, bed), fmt.Sprint(bed.Port())
	on := func(host int, text string) string {
		return strings.NewReplacer("10.0.0.51", bed.IP(1), "10.0.0.52", bed.IP(2), "10.0.0.53", bed.IP(3), "$IP", bed.IP(host),
			"/srv/shop", filepath.Join(bed.Dir, fmt.Sprint("host", host)), "26379", port).Replace(text)
	}
	sh.run(on(1, guide.block(shared, "sh")))
	files, start := guide.section(shared, "conf", 3), guide.section("Start the nodes and Sentinels", "sh", 3)
	isValkey := bed.Programs.Release.Is("valkey")
	if isValkey {
		files[0] = strings.Replace(files[0], ">replica-password", ">replica-password "+strings.TrimSpace(guide.block(shared, "acl")), 1)
	}
	for host := 1; host <= 3; host++ {
		sh.run(on(host, "mkdir -p /srv/shop/6381 /srv/shop/6382; cp ca.crt tls.* *.pass /srv/shop"))
		for k, name := range []string{"node.conf", "sentinel.conf", "profile"} {
			require.NoError(t, os.WriteFile(on(host, "/srv/shop/"+name), []byte(on(host, files[k])), 0o600))
		}
		for k, line := range strings.Split(strings.TrimSpace(on(host, start[0])), "\n") {
			argv := strings.Fields(line)
			if argv[0] == "redis-server" {
				argv = append(argv, "--cluster-port", fmt.Sprint(bed.Port())) // the default may belong to another test
			}
			argv[0] = map[string]string{"redis-server": bed.Programs.Redis, "gosentinel": bed.Programs.Ours}[argv[0]]
			_, err := bed.Program(fmt.Sprint("service", host, "-", k), argv...)
			require.NoError(t, err)
		}
	}
	sh.until(on(1, start[1]), "All 16384 slots covered")
	sh.until(start[2], `(?s)shop/0.*shop/5461`)
	const cli = "redis-cli -c --no-auth-warning --tls --cacert ca.crt --cert tls.crt --key tls.key -h $IP -p 6381 "
	admin, app := cli+"--user admin --pass admin-password ", cli+"--user app --pass app-password "

	single, err := bed.Redis("single", testbed.RedisOptions{})
	require.NoError(t, err)
	sh.run(fmt.Sprintf("redis-cli -u redis://%s MSET cart:1 full b 2; redis-cli -u redis://%[1]s --rdb single.rdb", single.Addr()))
	sh.run(guide.block("Move from one master", "sh"))
	if isValkey {
		target := strings.TrimSpace(sh.run(on(2, admin+"CLUSTER MYID")))
		sh.run(on(1, admin+"CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE "+target)) // the slot of b
		sh.until(on(1, admin+"CLUSTER GETSLOTMIGRATIONS"), "success")
		sh.until(on(3, admin+"CLUSTER NODES"), " 3300 ")
	}
	backups := guide.section("Schedule backups", "sh", 2)
	sh.until(backups[0], "3 shards") // a busy machine can exceed the pause
	sh.run(on(1, app+"DEL cart:1"))
	require.Contains(t, sh.run(backups[1]), "Restored 1 key")
	require.Equal(t, []string{"full", "2"}, strings.Fields(sh.run(on(1, app+"GET cart:1\n"+app+"GET b"))))
}
