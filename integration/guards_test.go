package integration

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var emptied = flag.Int("emptied", 1, "how many masters TestAMasterThatRestartsEmptyIsReplaced restarts in each way")

// holds looks for d whether something stays as it is.
func holds(t *testing.T, d time.Duration, as func() error) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-tick.C {
		require.NoError(t, as())
	}
}

// found waits until every Sentinel has a finding.
func found(t *testing.T, sentinels []*testbed.Sentinel, code string) {
	t.Helper()
	fixture.Until(t, 40*time.Second, func() error {
		for _, s := range sentinels {
			v, err := s.Do("SENTINEL", "FINDINGS", "mm")
			if err != nil {
				return err
			}
			if !strings.Contains(fmt.Sprint(v), code) {
				return fmt.Errorf("%s has no finding %s", s.Name, code)
			}
		}
		return nil
	})
}

// The address of a replica is given to the master of another group, whose Sentinels
// call theirs by the same name. Originals make it a replica of their master, and its
// 100 keys are gone; ours leave it alone, and neither group hears of the other's.
//
// Rule: G-63, G-64, G-65, I-27.
func TestAReusedAddressIsLeftAlone(t *testing.T) {
	t.Parallel()
	const o, x = testbed.Ours, testbed.Original
	for _, kind := range []testbed.Kind{o, x} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			fixture.NeedsOriginal(t)
			kinds := []testbed.Kind{kind, kind, kind}
			a := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: kinds})
			gone := a.Redis[2]
			gone.Kill()
			bed := fixture.Bed(t)
			master := must(bed.Redis("master", testbed.RedisOptions{Port: gone.Port}))
			for k := range 100 {
				must(master.Do("SET", "key"+strconv.Itoa(k), "1"))
			}
			var b []*testbed.Sentinel
			for k := range kinds {
				b = append(b, must(bed.Sentinel(fmt.Sprintf("other%d", k+1), testbed.SentinelOptions{Kind: kind, Lines: []string{
					fmt.Sprintf("sentinel monitor mm %s %d 2", master.Host, master.Port), "sentinel down-after-milliseconds mm 1000",
				}})))
			}
			whole := func() error {
				v, err := master.Do("DBSIZE")
				if err == nil && v.Int != 100 {
					err = fmt.Errorf("%d keys", v.Int)
				}
				return err
			}
			if kind == x {
				fixture.Until(t, 90*time.Second, func() error {
					if whole() == nil && master.IsMaster() == nil {
						return fmt.Errorf("it is as it was")
					}
					return nil
				})
				return
			}
			found(t, a.Sentinels, "claimed")
			holds(t, 12*time.Second, func() error {
				for _, s := range a.Sentinels {
					if err := s.Names("mm", a.Redis[0].Addr()); err != nil {
						return err
					}
				}
				for _, s := range b {
					if err := s.Names("mm", master.Addr()); err != nil {
						return err
					}
				}
				return whole()
			})
		})
	}
}

// redis #2087 on real servers: the master is killed and started at once, empty. With
// lost-master failover a replica that has the data takes over, if there is one still: a
// synchronisation without a disk begins 5 s later by default, one from disk at once.
//
//	go test -C integration -run TestAMasterThatRestartsEmptyIsReplaced -v -args -emptied 20
//
// Rule: G-40, G-41, G-43, I-29.
func TestAMasterThatRestartsEmptyIsReplaced(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	for _, diskless := range []string{"yes", "no"} {
		t.Run("diskless "+diskless, func(t *testing.T) {
			if diskless == "no" && *emptied < 20 {
				tier.NotApplicable(t, "this case only measures, with a count of 20 or more")
			}
			kept := 0
			for range *emptied {
				if restartsEmpty(t, diskless) == 100 {
					kept++
				}
			}
			t.Logf("the data was kept in %d of %d", kept, *emptied)
			if diskless == "yes" {
				require.Equal(t, *emptied, kept)
			}
		})
	}
}

// restartsEmpty is how many of 100 keys the master holds in the end.
func restartsEmpty(t *testing.T, diskless string) int64 {
	t.Helper()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 20 * time.Second})
	for _, r := range c.Redis {
		must(r.Do("CONFIG", "SET", "repl-diskless-sync", diskless))
		must(r.Do("CONFIG", "SET", "repl-diskless-sync-delay", "5")) // as is the default
		must(r.Do("CONFIG", "REWRITE"))
	}
	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "SET", "mm", "gosentinel-lost-master", "failover"))
	}
	old := must(c.Master())
	for k := range 100 {
		must(old.Do("SET", "key"+strconv.Itoa(k), "1"))
	}
	must(old.Do("WAIT", "2", "5000"))
	fixture.Until(t, 30*time.Second, func() error { // each has to have seen the keys
		for _, s := range c.Sentinels {
			v, err := s.Do("SENTINEL", "INFO-CACHE", "mm")
			if err != nil || !strings.Contains(fmt.Sprint(v), "keys=100") {
				return fmt.Errorf("%s has not seen the keys: %v", s.Name, err)
			}
		}
		return nil
	})
	old.Kill()
	require.NoError(t, old.Up())
	now, err := c.Agree(old, 15*time.Second)
	if err != nil && diskless == "no" {
		now = old // no server had the data any more
	} else {
		require.NoError(t, err)
	}
	v := must(now.Do("DBSIZE"))
	return v.Int
}

// A crash is seen by the refusal: with refused-after 200 a master is replaced at once,
// though its down-after is 30 s.
//
//	go test -C integration -run TestACrashIsSeenByTheRefusal -v -args -switchovers 20
//
// Rule: G-52.
func TestACrashIsSeenByTheRefusal(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 30 * time.Second})
	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "SET", "mm", "gosentinel-refused-after", "200"))
	}
	var writable, known []time.Duration
	for range *switchovers {
		old := must(c.Master())
		begin := time.Now()
		old.Kill()
		fixture.Until(t, 15*time.Second, func() error {
			if !slices.ContainsFunc(c.Redis, func(r *testbed.Redis) bool { return r != old && r.IsMaster() == nil }) {
				return errors.New("no server accepts writes")
			}
			return nil
		})
		writable = append(writable, time.Since(begin))
		must(c.Agree(old, 15*time.Second))
		known = append(known, time.Since(begin))
		require.NoError(t, old.Up())
		require.NoError(t, c.Settle(60*time.Second))
	}
	t.Logf("%d masters killed: another one takes writes after %s, and all Sentinels name it after %s", *switchovers, spread(writable), spread(known))
}

// A client that may publish on a server can redirect Redis Sentinel, which then connects to the
// client's address and sends the database password. If signatures are required and the client lacks
// the secret, neither happens.
//
// Rule: G-94, G-96, I-35.
func TestForgedHellosWithoutTheSecret(t *testing.T) {
	t.Parallel()
	const o, x = testbed.Ours, testbed.Original
	for _, kind := range []testbed.Kind{o, x} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			fixture.NeedsOriginal(t)
			if kind == x && fixture.Programs.Release.Is("valkey-9.2") {
				tier.NotApplicable(t, "this Sentinel no longer follows such a hello")
			}
			lines := []string{"sentinel auth-pass mm the-password-of-the-data"}
			if kind == o {
				lines = append(lines, "#gosentinel hello-secret only-the-sentinels-know", "#gosentinel hello-auth require")
			}
			c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: []testbed.Kind{kind, kind, kind}, Lines: lines})
			at, called := listenAsForger(t)
			master := must(c.Master())
			for _, r := range c.Redis {
				must(r.Do("PUBLISH", "__sentinel__:hello", fmt.Sprintf("%s,%s,99,mm,%s,99", at, strings.Repeat("e", 40), at)))
			}
			if kind == x {
				fixture.Until(t, 20*time.Second, func() error { return hears(called, "the-password-of-the-data") })
				require.Error(t, c.Sentinels[0].Names("mm", master.Addr()))
				return
			}
			holds(t, 5*time.Second, func() error {
				if len(called) > 0 {
					return fmt.Errorf("a Sentinel has called the forger")
				}
				for _, s := range c.Sentinels {
					if err := s.Names("mm", master.Addr()); err != nil {
						return err
					}
				}
				return nil
			})
			master.Kill()
			must(c.Agree(master, 20*time.Second))
		})
	}
}

// hears returns nil if a connection has sent the word.
func hears(called <-chan string, word string) error {
	for len(called) > 0 {
		if strings.Contains(<-called, word) {
			return nil
		}
	}
	return fmt.Errorf("no connection has sent %q", word)
}

// An operator sends FAILOVER directly to the server. gosentinel reports the new master within seconds.
// Redis Sentinels report the old, read-only one until they promote another replica in place of the new
// master.
//
// Rule: G-30, G-31, G-32, I-24.
func TestAFailoverOfTheServerIsFollowed(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 5 * time.Second})
	for range 2 {
		old := must(c.Master())
		to := c.Others(old)[1] // not the one that Sentinels would choose
		begin := time.Now()
		must(old.Do("FAILOVER", "TO", to.Host, strconv.Itoa(to.Port), "TIMEOUT", "5000"))
		now := must(c.Agree(old, 20*time.Second))
		t.Logf("all name the new master %v after the FAILOVER", time.Since(begin).Round(time.Millisecond))
		require.Equal(t, to.Addr(), now.Addr())
		require.NoError(t, c.Settle(60*time.Second))
	}
}
