package integration

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// The peers' ACL user may not receive MAINTENANCE or FORGET. The replies and findings say
// so, and both commands take effect at the peers once the ACL allows them.
//
// Rule: B-440, B-441, B-442, B-443.
func TestPeersRefuseForwardedCommands(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 5 * time.Second, Lines: []string{
		"user peer on >pw +auth +ping +info +client|setname +publish &__sentinel__:hello " +
			"+sentinel|is-master-down-by-addr +sentinel|sentinels +sentinel|myid",
		"sentinel sentinel-user peer", "sentinel sentinel-pass pw",
	}})
	s, gone := c.Sentinels[0], c.Redis[2]
	maintenance := func(s *testbed.Sentinel) map[string]string {
		v, err := s.Do("SENTINEL", "MAINTENANCE", "mm")
		require.NoError(t, err)
		return reply.FieldsOf(v)
	}
	// Repeated, because a loaded machine may delay the peers' refusal beyond the reply.
	fixture.Until(t, 30*time.Second, func() error {
		_, err := s.Do("SENTINEL", "MAINTENANCE", "mm", "ON", "600")
		require.Error(t, err)
		if !strings.Contains(err.Error(), "is not effective") || strings.Count(err.Error(), "its ACL refused") != 2 {
			return err
		}
		return nil
	})
	require.Equal(t, "no", maintenance(s)["effective"])
	require.Contains(t, maintenance(s)["unacknowledged"], c.Sentinels[1].Addr())

	gone.Kill()
	fixture.Until(t, 30*time.Second, func() error {
		_, err := s.Do("SENTINEL", "FORGET", "mm", "REPLICA", gone.Host, strconv.Itoa(gone.Port))
		require.Error(t, err)
		if !strings.Contains(err.Error(), "Applied on this Sentinel but not acknowledged") {
			return err // the master's last INFO still lists the replica
		}
		return nil
	})

	for _, peer := range c.Sentinels[1:] {
		_, err := peer.Do("ACL", "SETUSER", "peer", "+sentinel|maintenance", "+sentinel|forget")
		require.NoError(t, err)
	}
	fixture.Until(t, 40*time.Second, func() error {
		for _, s := range c.Sentinels {
			if state, err := s.State("mm"); err != nil || state["num-slaves"] != "1" || maintenance(s)["maintenance"] != "yes" {
				return fmt.Errorf("%s has %s replicas and maintenance %v (%v)", s.Name, state["num-slaves"], maintenance(s), err)
			}
		}
		if status := maintenance(s); status["effective"] != "yes" || status["acknowledged"] != "3" {
			return fmt.Errorf("maintenance is %v", status)
		}
		return nil
	})
}

// sentinel.conf lists the Sentinel's own address, in three spellings, under other run ids.
// It removes the entries and then fails over alone, with or without permission for MYID.
//
// Rule: B-436.
func TestOwnAddressIsNoVoter(t *testing.T) {
	t.Parallel()
	for name, acl := range map[string][]string{
		"MYID allowed": nil,
		"MYID refused": {"user peer on >pw &* +@all -sentinel|myid", "sentinel sentinel-user peer", "sentinel sentinel-pass pw"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			fixture.Needs(t, bed.HasNetwork(), "loopback addresses beyond 127.0.0.1")
			master, err := bed.Redis("master", testbed.RedisOptions{})
			require.NoError(t, err)
			replica, err := bed.Redis("replica", testbed.RedisOptions{Master: master})
			require.NoError(t, err)
			fixture.Until(t, 30*time.Second, func() error { return replica.Follows(master.Addr()) })

			port := bed.Port()
			lines := append([]string{
				"sentinel resolve-hostnames yes", "protected-mode no",
				fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port), "sentinel down-after-milliseconds mm 2000",
			}, acl...)
			for k, host := range []string{"127.0.0.1", bed.IP(11), "localhost"} {
				lines = append(lines, fmt.Sprintf("sentinel known-sentinel mm %s %d %s", host, port, strings.Repeat(strconv.Itoa(k+1), 40)))
			}
			s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Port: port, Bind: "127.0.0.1 -::1 " + bed.IP(11), Lines: lines})
			require.NoError(t, err)
			fixture.Until(t, 40*time.Second, func() error {
				if line, err := s.Line("sentinel known-sentinel"); err == nil {
					return fmt.Errorf("the file still lists %s", line)
				}
				return s.Sees("mm", 1, 0)
			})
			master.Kill()
			fixture.Until(t, 40*time.Second, func() error { return s.Names("mm", replica.Addr()) })
		})
	}
}

// A Sentinel that starts during an outage begins its election before it can remove an entry
// with its own address. It must not then wait twice failover-timeout for the next election.
//
// Rule: B-436.
func TestOwnAddressDoesNotDelayAnElection(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	master := must(bed.Redis("master", testbed.RedisOptions{}))
	replica := must(bed.Redis("replica", testbed.RedisOptions{Master: master}))
	fixture.Until(t, 30*time.Second, func() error { return replica.Follows(master.Addr()) })
	master.Kill()

	port := bed.Port()
	s := must(bed.Sentinel("sentinel", testbed.SentinelOptions{Port: port, Bind: "127.0.0.1", Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port),
		"sentinel down-after-milliseconds mm 1000", "sentinel failover-timeout mm 180000",
		fmt.Sprintf("sentinel known-replica mm %s %d", replica.Host, replica.Port),
		fmt.Sprintf("sentinel known-sentinel mm 127.0.0.1 %d %s", port, strings.Repeat("1", 40)),
	}}))
	fixture.Until(t, 40*time.Second, func() error { return s.Names("mm", replica.Addr()) })
}
