package production

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/testkit/testbed"
)

const applyShop = "gosentinel apply shop"

// shop is the cluster of the guide, with three shards.
type shop struct {
	*site
	members []*host
	writer  *testbed.Writer
	hashTag string // if it is set, the writer uses only that shard
}

func initShop(t *testing.T, programs testbed.Programs) *shop { return initShopAt(newSite(t, programs)) }

func initShopAt(at *site) *shop {
	s, t, programs := &shop{site: at}, at.t, at.programs
	s.members = s.hosts[:3:3]
	create := strings.Replace(s.commands("Create a cluster")[0], "--shards 6", "--shards 3", 1)
	if programs.Release.Is("valkey") {
		create += " --valkey"
	}
	require.Regexp(t, "(?s)holds 1.5 times.*asynchronous", s.run(create))
	return s
}

func newShop(t *testing.T, programs testbed.Programs) *shop {
	s := initShop(t, programs)
	s.run(s.commands("Create a cluster")[1])
	s.startWriter()
	s.awaitHealthy()
	return s
}

// startWriter sets a new key with each write, so it uses all shards in turn.
func (s *shop) startWriter() {
	address, err := url.Parse(read(s.t, s.bed.Dir+"/shop/clients/url"))
	require.NoError(s.t, err)
	password, _ := address.User.Password()
	dial := s.dialerOf("shop")
	var turn atomic.Int64
	connect := func() (*testbed.Client, error) {
		conn, err := dial(net.JoinHostPort(s.hosts[turn.Add(1)%3].IP, address.Port()))
		if err != nil {
			return nil, err
		}
		c := testbed.NewClient(conn)
		c.Timeout = 2 * time.Second
		return c, c.Login(address.User.Username(), password)
	}
	s.writer = testbed.StartWriter(testbed.WriterOptions{Key: fmt.Sprint(s.hashTag, "k", time.Now().Unix(), ":"), KeyPerWrite: true, Connect: connect, Pace: 10 * time.Millisecond})
	s.t.Cleanup(s.writer.Abort)
	require.NoError(s.t, s.writer.AwaitProgress(20, patience))
}

// awaitHealthy waits until status finds no problem on any host.
func (s *shop) awaitHealthy() {
	s.t.Helper()
	for _, h := range s.members {
		fixture.Until(s.t, patience, func() error {
			_, err := s.try("console " + h.IP + " 'gosentinel ready --wait 5s && gosentinel status || { sleep 1; false; }'")
			return err
		})
	}
}

// step makes a change under the workload, and verifies every acknowledged write.
func (s *shop) step(name string, change func()) (pause time.Duration) {
	s.t.Helper()
	begin := time.Now()
	change()
	require.NoError(s.t, s.writer.AwaitProgress(50, patience), name)
	pause = testbed.LongestPause(s.writer.Attempts(), begin, time.Now())
	s.t.Logf("%s: %s from %s, longest pause %d ms", name, time.Since(begin).Round(time.Second), begin.Format(time.StampMilli), pause.Milliseconds())
	require.NoError(s.t, s.writer.Verify(patience), name)
	return pause
}

// afterReplication stops the writer, so that a fault can lose only what the replicas have. It then verifies
// those writes.
func (s *shop) afterReplication(name string, fault func()) {
	s.t.Helper()
	s.writer.Stop()
	time.Sleep(3 * time.Second) // appendfsync everysec can lose two seconds
	replicated := s.writer
	begin := time.Now()
	fault()
	s.startWriter()
	s.t.Logf("%s: serves after %d ms", name, time.Since(begin).Milliseconds())
	require.NoError(s.t, replicated.Verify(patience), name)
}

func (s *shop) cli(h *host, port int, command string) string {
	s.t.Helper()
	return s.run(strings.ReplaceAll(h.admin(fmt.Sprint(port), command), "mymaster", "shop"))
}

// nodes returns the table of a node on the first member.
func (s *shop) nodes() []cluster.Node {
	s.t.Helper()
	shard := regexp.MustCompile(`s(\d)\.conf`).FindStringSubmatch(s.members[0].run("ls /etc/gosentinel/shop"))
	nodes, err := cluster.ParseNodes(s.cli(s.members[0], 7000+int(shard[1][0]-'0'), "CLUSTER NODES"))
	require.NoError(s.t, err)
	return nodes
}

// masterOf returns the host of the master of a shard from 1 to 3.
func (s *shop) masterOf(shard int) *host {
	nodes := s.nodes()
	k := slices.IndexFunc(nodes, func(n cluster.Node) bool { return n.Owns() && n.Addr.Port == 7000+shard })
	return s.hosts[slices.IndexFunc(s.hosts, func(h *host) bool { return h.IP == nodes[k].Addr.IP })]
}

// requireLayout checks for two nodes of each shard, no others, and at most one master on a host.
func (s *shop) requireLayout() {
	s.t.Helper()
	nodes, masters := s.nodes(), map[string]int{}
	require.Len(s.t, nodes, 6)
	for _, n := range nodes {
		require.True(s.t, n.IsUp() && slices.ContainsFunc(s.members, func(h *host) bool { return h.IP == n.Addr.IP }), "%+v", n)
		if n.Master {
			masters[n.Addr.IP]++
		}
	}
	require.Len(s.t, masters, 3, "%+v", nodes)
	s.members[0].run("gosentinel status")
}

func (s *shop) onMembers(command string) (output string) {
	for _, h := range s.members {
		output += h.run(command)
	}
	return output
}

func (s *shop) fullSyncs() int {
	return strings.Count(s.onMembers("cat /var/log/gosentinel-server.log"), "sync: Finished with success")
}
