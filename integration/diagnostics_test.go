package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// awaitOutput repeats a subcommand until its output contains text, and returns its exit status and output.
func awaitOutput(t *testing.T, s *testbed.Sentinel, text string, args ...string) (status int, out string) {
	t.Helper()
	fixture.Until(t, time.Minute, func() error {
		status, out, _ = invoke(t, s, args...)
		if !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
	return status, out
}

func doctorFindings(t *testing.T, s *testbed.Sentinel, args ...string) []finding {
	t.Helper()
	_, out, errs := invoke(t, s, append([]string{"doctor", "--json"}, args...)...)
	var d struct{ Findings []finding }
	require.NoError(t, json.Unmarshal([]byte(out), &d), errs)
	return d.Findings
}

// Rule: O-31a, O-131.
func TestNeverReachedMasterIsDiagnosed(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	for _, tc := range []struct{ name, host, line, cause, check string }{
		{"bind", "127.0.0.2", "", "Connection refused", "server-unreachable"},
		{"wrong password", "127.0.0.1", "sentinel auth-pass mm wrong", "WRONGPASS", "sentinel-auth"},
		{"no password", "127.0.0.1", "", "NOAUTH", "sentinel-auth"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			master, err := bed.Redis("master", testbed.RedisOptions{Host: "127.0.0.1", Pass: "right"})
			require.NoError(t, err)
			monitor := fmt.Sprintf("sentinel monitor mm %s %d 2", tc.host, master.Port)
			s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{monitor, tc.line}})
			require.NoError(t, err)

			status, out := awaitOutput(t, s, tc.cause, "status")
			require.Equal(t, 1, status)
			require.Regexp(t, `x mm +unreachable`, out)
			require.Contains(t, out, "\n    Effect: no replica is known")
			_, out, _ = invoke(t, s, "explain", "mm")
			require.Regexp(t, `(?m)^! mm: cannot .*`+tc.cause, out)
			require.NotContains(t, out, "last valid PING reply")
			_, out, _ = invoke(t, s, "status", "mm", "--json")
			require.Contains(t, out, `"never_replied": true`)
			require.Regexp(t, `"error": "`+tc.cause, out)

			found := doctorFindings(t, s, "--skip", "tilt,clock")
			require.Len(t, found, 1)
			require.Equal(t, tc.check, found[0].Check)
		})
	}
}

// Rule: O-131.
func TestReplicaWithoutLinkIsDiagnosed(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 30 * time.Second})
	master, err := c.Master()
	require.NoError(t, err)
	replica := c.Others(master)[0]
	for _, command := range []string{"CONFIG SET masterauth stale", "CLIENT KILL TYPE master"} {
		_, err = replica.Do(strings.Fields(command)...)
		require.NoError(t, err)
	}
	found := doctorFindings(t, c.Sentinels[0], "--check", "replica-link-down")
	require.Len(t, found, 1)
	require.Equal(t, replica.Addr(), found[0].Subject)
	require.Contains(t, found[0].Fix, "CONFIG SET masterauth ''")
	awaitOutput(t, c.Sentinels[0], "mm: replica "+replica.Addr()+" is not replicating", "status")
	o := operatorOf(t, c.Sentinels[0])
	o.repair("replica-link-down")
	o.finds("", "replica-link-down")
}

// Rule: O-132.
func TestProxyThatCannotReachTheMasterIsDiagnosed(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{Host: "127.0.0.1"})
	require.NoError(t, err)
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", bed.Port()) }
	listen, embedded, closedPort := address(), address(), address()
	wrongMap := "map " + master.Addr() + " " + closedPort
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", master.Port),
		"#gosentinel proxy app listen " + embedded, "#gosentinel proxy app master mm", "#gosentinel proxy app " + wrongMap,
		"user viewer on >secret &* +@all -sentinel|proxy",
	}})
	require.NoError(t, err)
	file := filepath.Join(bed.Dir, "proxy.conf")
	configure := func(line string) {
		lines := []string{"master mm", "sentinel " + s.Addr(), "listen " + listen, line}
		require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	}
	configure(wrongMap)
	proxy, err := bed.Program("proxy", bed.Programs.Ours, "proxy", file)
	require.NoError(t, err)

	// The CLI checks the standalone proxy, and the Sentinel reports its embedded one after 15 s.
	refuses := func(address string) string {
		return map[string]string{listen: "mm: the proxy on " + listen + " refuses", embedded: "mm: " + embedded + ": the proxy "}[address]
	}
	for _, args := range []string{"status mm", "status --user viewer -a secret", "explain mm --user viewer -a secret"} {
		for _, address := range []string{listen, embedded} {
			_, out := awaitOutput(t, s, refuses(address), strings.Fields(args)...)
			require.Regexp(t, refuses(address)+".*connection refused", out)
		}
	}
	denials, err := s.Do("ACL", "LOG")
	require.NoError(t, err)
	require.Empty(t, denials.Elems)
	awaitOutput(t, s, "does not serve its clients", "status")
	var subjects []string
	for _, f := range doctorFindings(t, s, "--check", "proxies,sentinel-findings") {
		subjects = append(subjects, f.Subject)
	}
	require.ElementsMatch(t, []string{listen, embedded}, subjects)

	configure("")
	proxy.Signal(syscall.SIGHUP)
	_, out := awaitOutput(t, s, "connected to 1 of 1 Sentinel", "status", "mm")
	require.NotContains(t, out, refuses(listen))
}

// A client with the name of such a proxy stands in for one, which would have to listen on the network.
//
// Rule: O-133.
func TestDoctorReportsAnExposedServer(t *testing.T) {
	t.Parallel()
	s, err := fixture.Bed(t).Sentinel("sentinel", testbed.SentinelOptions{})
	require.NoError(t, err)
	conn, err := testbed.DialTimeout(s.Addr(), "", time.Minute)
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Do("CLIENT", "SETNAME", "gosentinel-proxy,id:a,master:mm,listen:0.0.0.0:6380,exposed-server:127.0.0.1:6379")
	require.NoError(t, err)
	_, err = conn.Do("SUBSCRIBE", "channel")
	require.NoError(t, err)
	var pings sync.WaitGroup
	done := make(chan struct{})
	pings.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
				_, _ = conn.Do("PING") // doctor ignores an idle connection, so a failure shows below
			}
		}
	})
	defer pings.Wait()
	defer close(done)

	found := doctorFindings(t, s, "--check", "proxy-exposure")
	require.Len(t, found, 1)
	require.Equal(t, "127.0.0.1:6380", found[0].Subject)
}

// Rule: O-69.
func TestDoctorWithoutPasswordIsIncomplete(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{Host: "127.0.0.1", Pass: "right"})
	require.NoError(t, err)
	monitor := fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", master.Port)
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{monitor, "sentinel auth-pass mm right"}})
	require.NoError(t, err)
	status, _, errs := invoke(t, s, "doctor", "--check", "rejoin-auth,writable-replica,quorum-setting")
	require.Equal(t, 5, status, errs)
	require.Contains(t, errs, "the diagnosis is incomplete: 2 checks could not run")
}

// Rule: G-9.
func TestOpenPortFollowsTheACL(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	users := filepath.Join(bed.Dir, "users.acl")
	require.NoError(t, os.WriteFile(users, []byte("user default on >pw &* +@all\n"), 0o600))
	s, err := bed.PrepareSentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		"aclfile " + users, "#gosentinel hello-secret 0123456789abcdef", "#gosentinel hello-auth require",
	}})
	require.NoError(t, err)
	s.Pass = "pw"
	require.NoError(t, s.Up())
	c, err := testbed.DialTimeout(s.Addr(), "pw", time.Minute)
	require.NoError(t, err)
	defer c.Close()
	findingsAfter := func(rule string) string {
		_, err := c.Do("ACL", "SETUSER", "default", rule)
		require.NoError(t, err)
		findings, err := c.Do("SENTINEL", "FINDINGS")
		require.NoError(t, err)
		return fmt.Sprint(findings.Unfold())
	}
	require.NotContains(t, findingsAfter("on"), "open-port")
	require.Contains(t, findingsAfter("nopass"), "open-port")
	require.NotContains(t, findingsAfter("off"), "open-port")
}
