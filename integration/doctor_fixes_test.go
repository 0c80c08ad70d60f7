package integration

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// operator runs gosentinel and pastes doctor's fixes, with the same environment.
type operator struct {
	t       *testing.T
	options []string // of every subcommand
	env     []string
}

func operatorOf(t *testing.T, s *testbed.Sentinel) *operator {
	return &operator{t: t, options: []string{"-h", s.Host, "-p", strconv.Itoa(s.Port)}}
}

func (o *operator) command(args ...string) *exec.Cmd {
	cmd := exec.Command(fixture.Programs.Ours, slices.Concat(args, o.options)...)
	cmd.Env = append(os.Environ(), o.env...)
	return cmd
}

// sees waits until the output of a subcommand contains text, and returns that output.
func (o *operator) sees(text string, args ...string) (out string) {
	o.t.Helper()
	fixture.Until(o.t, time.Minute, func() error {
		raw, _ := o.command(args...).CombinedOutput() // the exit status reports the deployment's health
		if out = string(raw); !strings.Contains(out, text) {
			return fmt.Errorf("%q is not in the output of %v:\n%s", text, args, out)
		}
		return nil
	})
	return out
}

// doctor returns the checks that found something, and all their fixes.
func (o *operator) doctor(args ...string) (checks []string, fixes string) {
	o.t.Helper()
	// The skipped checks depend on the load of the machine, or on sharing one host.
	out, err := o.command(append([]string{"doctor", "-o", "json", "--skip", "tilt,clock,one-host,tls-expiry"}, args...)...).Output()
	var d struct{ Findings []finding }
	require.NoError(o.t, json.Unmarshal(out, &d), "%s %v", out, err)
	for _, f := range d.Findings {
		checks, fixes = append(checks, f.Check), fixes+f.Fix+"\n"
	}
	slices.Sort(checks)
	return slices.Compact(checks), fixes
}

// paste runs fixes in sh. Every command must succeed. RESET and CLIENT KILL reply with a count,
// and FORGET names a Redis Sentinel that it could not reach.
func (o *operator) paste(fixes string) {
	o.t.Helper()
	cmd := exec.Command("sh", "-e")
	cmd.Dir, cmd.Env, cmd.Stdin = o.t.TempDir(), append(os.Environ(), o.env...), strings.NewReader(fixes)
	out, err := cmd.CombinedOutput()
	require.NoError(o.t, err, "%s\n%s", fixes, out)
	require.Regexp(o.t, `^((OK|1|OK on this Sentinel .*: it runs Redis Sentinel.*)\n)*$`, string(out), fixes)
}

// acceptsWrites waits until one of the servers does.
func acceptsWrites(t *testing.T, servers ...*testbed.Redis) {
	t.Helper()
	fixture.Until(t, 2*time.Minute, func() (err error) {
		for _, r := range servers {
			if _, err = r.Do("SET", "k", "v"); err == nil {
				break
			}
		}
		return err
	})
}

// awkwardName is a master's name that a shell would split and expand.
const awkwardName = "a;b$HOME|&*"

// misconfigured starts three servers and three Sentinels with TLS, ACLs, read-only
// configuration files and many mistakes. The plaintext ports are only for the test.
func misconfigured(t *testing.T, bed *testbed.Bed) (servers []*testbed.Redis, sentinels []*testbed.Sentinel, o *operator) {
	cert, key := fixture.Certificate(t)
	secure := func(port int, lines ...string) []string {
		return append(lines, "tls-cert-file "+cert, "tls-key-file "+key, "tls-ca-cert-file "+cert, "tls-replication yes", fmt.Sprintf("tls-port %d", port))
	}
	masterPort, firstPort := bed.Port(), bed.Port()
	for i, port := range []int{masterPort, bed.Port(), bed.Port()} {
		lines := secure(port, "lua-time-limit 4000", "user admin on >admin-secret ~* &* +@all", "user default on >"+wardPass+" ~* &* +@all",
			"user sentinel on >"+guardPass+" "+strings.Replace(guardRules, " +config|rewrite", "", 1))
		if i == 0 {
			lines = append(lines, `masterauth ""`)
		} else {
			lines = append(lines, fmt.Sprintf("replicaof 127.0.0.1 %d", masterPort), "replica-priority 0", "replica-read-only no")
		}
		r, err := bed.Redis(fmt.Sprintf("redis%d", i+1), testbed.RedisOptions{Pass: wardPass, Lines: append(lines, "maxmemory 1gb")})
		require.NoError(t, err)
		servers = append(servers, r)
	}
	name := `"` + awkwardName + `"`
	for i, port := range []int{firstPort, bed.Port(), bed.Port()} {
		lines := secure(port, "sentinel state-config-file "+filepath.Join(bed.Dir, fmt.Sprintf("state%d.conf", i+1)),
			fmt.Sprintf("sentinel monitor %s 127.0.0.1 %d %d", name, masterPort, []int{1, 1, 2}[i]), "sentinel down-after-milliseconds "+name+" 3000",
			"sentinel auth-user "+name+" sentinel", "sentinel auth-pass "+name+" "+guardPass, "#gosentinel max-lag "+name+[]string{" 9000000", " 9000000", " 1"}[i])
		s, err := bed.PrepareSentinel(fmt.Sprintf("sentinel%d", i+1), testbed.SentinelOptions{Pass: "sentinel-secret", Lines: lines})
		require.NoError(t, err)
		require.NoError(t, os.Chmod(s.Conf, 0o444))
		require.NoError(t, s.Up())
		sentinels = append(sentinels, s)
	}
	for _, s := range sentinels {
		fixture.Until(t, time.Minute, func() error { return s.Sees(awkwardName, 2, 2) })
	}
	return servers, sentinels, &operator{t: t,
		options: []string{"-p", strconv.Itoa(firstPort), "--tls", "--cacert", cert, "--cert", cert, "--key", key, "--config", sentinels[0].Conf},
		env:     []string{"REDISCLI_AUTH=sentinel-secret", "REDISCLI_INSTANCE_AUTH=admin-secret", "MASTERAUTH=" + wardPass}}
}

// Pasting every fix removes every finding, grants nothing extra, survives a restart, and
// leaves a deployment that fails over and accepts writes.
//
// Rule: O-74.
func TestDoctorFixesThenFailover(t *testing.T) {
	t.Parallel()
	servers, sentinels, o := misconfigured(t, fixture.Bed(t))
	checks, fixes := o.doctor("--instance-user", "admin")
	require.Equal(t, []string{"disagree-settings", "down-after", "priority-zero", "quorum-setting", "rejoin-auth", "sentinel-acl", "unfenced", "writable-replica"}, checks, fixes)
	require.Contains(t, fixes, "gosentinel-max-lag 9000000")
	o.paste(fixes)

	c, err := servers[0].Dial()
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Do("AUTH", "sentinel", guardPass)
	require.NoError(t, err)
	_, err = c.Do("CONFIG", "GET", "requirepass")
	require.ErrorContains(t, err, "NOPERM")

	for _, s := range sentinels { // which also makes them read the new priorities
		require.True(t, s.Stop(time.Minute))
		require.NoError(t, s.Up())
	}
	o.sees("masters ready: 1 of 1", "status")
	checks, fixes = o.doctor("--instance-user", "admin")
	require.Empty(t, checks, fixes)

	servers[0].Kill()
	acceptsWrites(t, servers[1:]...)
}

// With two servers, min-replicas-to-write stops writes after any crash. Doctor removes
// the setting, and does not suggest it again.
//
// Rule: O-74.
func TestDoctorTwoServers(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 3 * time.Second})
	o := operatorOf(t, c.Sentinels[0])
	for _, r := range c.Redis {
		_, err := r.Do("CONFIG", "SET", "min-replicas-to-write", "1")
		require.NoError(t, err)
	}
	for _, want := range []string{"writes-refused", "unfenced"} {
		checks, fixes := o.doctor("--check", "writes-refused,unfenced")
		require.Equal(t, []string{want}, checks)
		o.paste(fixes)
	}
	c.Redis[0].Kill()
	acceptsWrites(t, c.Redis[1])
}

// Rule: O-32, O-40.
func TestNoReplicasIsNotWritable(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 3 * time.Second})
	o := operatorOf(t, c.Sentinels[0])
	_, err := c.Redis[1].Do("CONFIG", "SET", "min-replicas-to-write", "1")
	require.NoError(t, err)
	c.Redis[0].Kill()
	require.NotContains(t, o.sees(`"switched"`, "history", "-o", "json"), "writable_us")
	o.sees("the master rejects writes (NOREPLICAS)", "status")
}

// Rule: O-32, O-70.
func TestLoadingMasterIsNamed(t *testing.T) {
	t.Parallel()
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, DownAfter: time.Minute})
	master, o := c.Redis[0], operatorOf(t, c.Sentinels[0])
	_, err := master.Do("EVAL", "for i = 1, 20000 do redis.call('SET', i, string.rep('v', 100)) end", "0")
	require.NoError(t, err)
	_, err = master.Do("SAVE")
	require.NoError(t, err)
	master.Kill()
	master.Argv = append(master.Argv, "--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024")
	require.NoError(t, master.Start())

	require.Contains(t, o.sees("the master is loading its data set", "status"), "writes have stopped")
	checks, fixes := o.doctor("--check", "master-loading,other-data-set,no-candidate,sentinel-auth")
	require.Equal(t, []string{"master-loading"}, checks, fixes)
}

// Rule: O-70, W-32.
func TestTLSMismatchIsNamed(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	cert, key := fixture.Certificate(t)
	files := func(lines ...string) []string {
		return append(lines, "tls-cert-file "+cert, "tls-key-file "+key, "tls-ca-cert-file "+cert)
	}
	serverTLS, sentinelTLS := bed.Port(), bed.Port()
	server, err := bed.Redis("redis", testbed.RedisOptions{Lines: files(fmt.Sprintf("tls-port %d", serverTLS))})
	require.NoError(t, err)
	monitor := func(port int) []string {
		return []string{fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 1", port), "sentinel down-after-milliseconds mm 2000"}
	}
	plaintext, err := bed.Sentinel("plaintext", testbed.SentinelOptions{Lines: monitor(serverTLS)})
	require.NoError(t, err)
	secure, err := bed.Sentinel("secure", testbed.SentinelOptions{Lines: append(monitor(server.Port), files("tls-replication yes", fmt.Sprintf("tls-port %d", sentinelTLS))...)})
	require.NoError(t, err)

	for s, port := range map[*testbed.Sentinel]int{plaintext: serverTLS, secure: server.Port} {
		o := operatorOf(t, s)
		require.Contains(t, o.sees("cannot connect to master "+net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), "explain", "mm"), "TLS mismatch")
		fixture.Logged(t, s.Process, "TLS mismatch")
		checks, fixes := o.doctor("--check", "tls-mismatch,sentinel-auth")
		require.Equal(t, []string{"tls-mismatch"}, checks, fixes)
	}
	cli, port := &operator{t: t}, strconv.Itoa(sentinelTLS)
	cli.sees("the server requires TLS", "status", "-p", port)
	cli.sees("the server requires a client certificate", "status", "-p", port, "--tls", "--cacert", cert)
	cli.sees("the server's certificate is not trusted", "status", "-p", port, "--tls")
	cli.sees("the server does not use TLS", "status", "-p", strconv.Itoa(secure.Port), "--tls", "--cacert", cert)
}
