package production

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// holdConnections opens a writing, an idle and a blocked connection to each proxy. None reconnects.
// The returned function requires that all still work, and that no write has failed.
func (s *site) holdConnections(group string) (requireOpen func()) {
	connect := func(h *host) *testbed.Client {
		conn, err := s.dialerOf(group)(net.JoinHostPort(h.IP, "6380"))
		require.NoError(s.t, err)
		s.t.Cleanup(func() { conn.Close() })
		c := testbed.NewClient(conn)
		c.Timeout = 5 * patience
		require.NoError(s.t, c.Login("app", read(s.t, s.bed.Dir+"/"+group+"/clients/app.pass")))
		return c
	}
	var clients sync.WaitGroup
	var isOver atomic.Bool
	var idle []*testbed.Client
	errs := make([]error, 6)
	for k, h := range s.hosts[:3] {
		writer, blocked := connect(h), connect(h)
		idle = append(idle, connect(h))
		clients.Go(func() { _, errs[k] = blocked.Do("BLPOP", "queue:"+h.IP, "0") })
		clients.Go(func() {
			for n := 0; errs[3+k] == nil && !isOver.Load(); n++ {
				_, errs[3+k] = writer.Do("INCR", fmt.Sprint("counter:", n%100))
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return func() {
		isOver.Store(true)
		for k, c := range idle {
			_, err := c.Do("LPUSH", "queue:"+s.hosts[k].IP, "done")
			require.NoError(s.t, err)
		}
		clients.Wait()
		require.Equal(s.t, make([]error, 6), errs)
	}
}

// checkRotation runs commands that rotate all internal passwords. No client and no service may notice.
func (s *site) checkRotation(group, serverPort string, rotate func()) {
	secrets := func(name string) string {
		return strings.TrimSpace(s.run("cat " + group + "/private/" + name + ".pass"))
	}
	old := map[string]string{}
	for _, name := range strings.Fields("hello peer replica sentinel server") {
		old[name] = secrets(name)
	}
	incident := regexp.MustCompile(`.*(WRONGPASS|\+sdown|\+switch-master|signature is invalid|Starting BGSAVE for SYNC|Ready to accept).*`)
	incidents := func() []string { return incident.FindAllString(s.onAll("cat /var/log/gosentinel*.log"), -1) }
	before := incidents()
	requireOpen := s.holdConnections(group)
	begin := time.Now()
	rotate()
	s.t.Logf("the rotation took %s", time.Since(begin).Round(time.Second))
	requireOpen()
	require.Equal(s.t, before, incidents())

	require.NotContains(s.t, secrets("hello"), old["hello"])
	h := s.hosts[0]
	for name, port := range map[string]string{"peer": "26379", "server": "26379", "replica": serverPort, "sentinel": serverPort} {
		login := func(password string) string {
			return s.run(strings.ReplaceAll(h.admin(port, "AUTH "+name+" "+password), "mymaster", group))
		}
		require.Contains(s.t, login(old[name]), "WRONGPASS", name)
		require.Contains(s.t, login(secrets(name)), "OK", name)
	}
	require.NotRegexp(s.t, `(?m)^[x!] |WRONGPASS`, h.run("gosentinel doctor --config /etc/gosentinel/"+group+"/sentinel.conf"))
}

// Rule: M-130, M-131.
func TestRotationInAGroup(t *testing.T) {
	tier.Gate(t)
	s := newGroup(t)
	s.checkRotation("mymaster", "6379", func() { s.run(s.commands("Rotate a password")...) })

	const heading = "Rotate an application's password"
	old := s.run("cat mymaster/clients/app.pass")
	require.Contains(t, s.run(s.commands(heading)[0]+",admin"), s.block(heading, 2)[0])
	require.Contains(t, s.hosts[0].run("gosentinel cli AUTH app "+old), "OK")
	s.writer.Stop() // it has the old password
	s.run(s.block(heading, 2)[0] + ",admin")
	s.requireEverywhere("AUTH app "+old, "WRONGPASS")
	s.requireEverywhere("AUTH app $(cat ../clients/app.pass)", "OK")
	require.NotContains(t, s.hosts[0].run("gosentinel doctor --config /etc/gosentinel/mymaster/sentinel.conf"), "WRONGPASS")
}

// The test kills apply during each step, while some hosts have it. A copy without secrets then continues.
//
// Rule: M-130, M-131.
func TestInterruptedRotationInACluster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newShop(t, fixture.Programs)
	shard := regexp.MustCompile(`s(\d)\.conf`).FindStringSubmatch(s.hosts[0].run("ls /etc/gosentinel/shop"))[1]
	s.run("cp -a shop copy", "rm copy/private/*.pass copy/.applied", "rm -r copy/[0-9]*")
	awaitUnlocked := func() {
		fixture.Until(t, patience, func() error {
			_, err := s.try("gosentinel apply shop --dry-run")
			return err
		})
	}
	s.checkRotation("shop", "700"+shard, func() {
		for k, step := range []string{"accept", "send", "retire"} {
			s.run(fmt.Sprintf(`: >apply.log; gosentinel apply %s --rotate internal >apply.log 2>&1 &
				until sed -n '/^Rotating.*: %s/,$p' apply.log | grep -c ^Updating | grep -q 2; do kill -0 $! || { cat apply.log; exit 1; }; sleep 0.1; done; kill -9 $!`,
				[]string{"shop", "copy"}[k%2], step))
			awaitUnlocked()
		}
		require.NotContains(t, s.run("gosentinel apply copy --rotate internal"), "Rotating")
	})
}
