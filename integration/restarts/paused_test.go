package restarts

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A common runbook pauses writes and then fails over. The request arrives at the worst moment, while
// the pause blocks a hello of the Sentinel.
//
// Rule: B-412.
func TestFailoverOfAPausedMaster(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	for _, syncReplicas := range []string{"0", "1"} {
		for _, option := range []string{"", "COORDINATED TIMEOUT 30000"} {
			t.Run("sync-replicas "+syncReplicas+" "+option, func(t *testing.T) {
				t.Parallel()
				g := newGroup(t, fixture.Programs)
				master := g.settle()
				for _, s := range g.sentinels {
					_, err := s.Do("SENTINEL", "SET", name, "gosentinel-sync-replicas", syncReplicas)
					require.NoError(t, err)
				}
				if syncReplicas == "0" {
					g.awaitAsynchronous()
				}
				g.write()
				g.do(master, "CLIENT", "PAUSE", downAfter, "WRITE")
				awaitBlockedHello(t, master, g.sentinels[0])

				_, err := g.sentinels[0].Do(strings.Fields("SENTINEL FAILOVER " + name + " " + option)...)
				require.NoError(t, err)
				g.awaitLog("+switch-master")
				g.requireNoLoss()
				fixture.Until(t, patience, func() error {
					if master.IsMaster() == nil {
						return errors.New("the paused server is still a master")
					}
					return nil
				})
			})
		}
	}
}

// Rule: B-412, O-72.
func TestDoctorDoesNotTakeAPauseForADenial(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := newGroup(t, fixture.Programs)
	g.do(g.settle(), "CLIENT", "PAUSE", downAfter, "WRITE")
	s := g.sentinels[0]
	report, _ := exec.Command(fixture.Programs.Ours, "doctor", "-p", fmt.Sprint(s.Port), "--config", s.Conf, "--check", "sync-acl,sentinel-acl").CombinedOutput()
	require.Contains(t, string(report), "CLIENT PAUSE")
	require.NotContains(t, string(report), "NOPERM")
}

func (g *group) awaitAsynchronous() {
	for _, s := range g.sentinels {
		fixture.Until(g.t, patience, func() error {
			v, err := s.Do("SENTINEL", "SYNC", name)
			status := strings.Join(testbed.Texts(v), " ")
			if err == nil && !strings.Contains(status, "state off") {
				return fmt.Errorf("%s reports %s", s.Name, status)
			}
			return err
		})
	}
}

func awaitBlockedHello(t *testing.T, server *testbed.Redis, s *testbed.Sentinel) {
	id, err := s.Do("SENTINEL", "MYID")
	require.NoError(t, err)
	blocked := regexp.MustCompile("name=sentinel-" + id.Str[:8] + "-cmd .*flags=b ")
	fixture.Until(t, patience, func() error {
		clients, err := server.Do("CLIENT", "LIST")
		if err == nil && !blocked.MatchString(clients.Str) {
			return errors.New("the pause has not blocked a hello yet")
		}
		return err
	})
}
