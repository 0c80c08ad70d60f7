package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// clusterLibrary is a library in cluster mode. Its program prints "ok" after each round over all shards.
type clusterLibrary struct {
	name    string
	command func(*testing.T) []string // nil for go-redis, which runs in this process
	timeout string                    // in seconds, or "0" for the library's defaults
	// hangs says that it waits for a lost host without a limit, as it does on a plain cluster (-peer).
	hangs bool
}

var clusterLibraries = []clusterLibrary{
	{name: "go-redis", timeout: "0"},
	{name: "go-redis-timeout", timeout: "2"},
	{name: "redis-py", command: python("cluster/redispy.py"), timeout: "0", hangs: true},
	{name: "redis-py-timeout", command: python("cluster/redispy.py"), timeout: "2"},
	{name: "ioredis", command: node("ioredis", "cluster/ioredis.js"), timeout: "0", hangs: true},
	{name: "ioredis-timeout", command: node("ioredis", "cluster/ioredis.js"), timeout: "2"},
}

// clusterClient is a running clusterLibrary.
type clusterClient struct {
	clusterLibrary
	runner
	isPeer   bool
	rounds   int
	problems []string
	roundAt  time.Time
	pause    time.Duration // the longest time between two rounds
}

// Libraries in cluster mode need only clients/cluster-url and ca.crt. With -peer, the same hosts also run
// a plain cluster, whose clients' results are only printed.
func TestClusterLibraries(t *testing.T) {
	tier.Gate(t)
	program(t, "redis-cli")
	bed, r := reportingBed(t)
	g := sharded{&managed{Site: systemd.New(t, bed, 3), t: t, dir: filepath.Join(bed.Dir, masterName)}}
	g.Run(fmt.Sprintf("gosentinel init mymaster %s %s %s --shards 3 --valkey=%t", g.Hosts[0].IP, g.Hosts[1].IP, g.Hosts[2].IP, bed.Programs.Release.Is("valkey")),
		"gosentinel apply mymaster")
	g.settle()
	urls, ca := filepath.Join(g.dir, "clients/cluster-url"), filepath.Join(g.dir, "clients/ca.crt")
	r.run(t, "bus", func(t testing.TB) { requireClosedBus(t, urls, ca) })

	var all []*clusterClient
	for _, l := range clusterLibraries {
		all = append(all, l.start(t, bed, urls, ca))
	}
	if *runPeer {
		plain := startPlainCluster(t, bed, g.Hosts)
		for _, l := range clusterLibraries {
			l.name += "-peer"
			all = append(all, l.start(t, bed, plain, ca))
			all[len(all)-1].isPeer = true
		}
	}
	awaitRounds(r.on(t), "start", all, false, func() {})
	awaitRounds(r.on(t), "switchover", all, false, g.switchOver)
	g.spreadMasters()
	r.run(t, "permissions", func(t testing.TB) { requireNoDenials(t, g, urls, ca) })
	awaitRounds(r.on(t), "masters spread", all, false, func() {})
	// The first host has a master, and the URL with which redis-py starts.
	awaitRounds(r.on(t), "lost host", all, true, func() { g.cutPower(0) })
}

func (l clusterLibrary) start(t *testing.T, bed *testbed.Bed, urls, ca string) *clusterClient {
	c := &clusterClient{clusterLibrary: l}
	if l.command != nil {
		c.runProgram(t, bed, l.name, append(l.command(t), urls, ca, l.timeout))
		return c
	}
	lines := strings.Fields(string(must(os.ReadFile(urls))))
	options := must(redis.ParseClusterURL(lines[0]))
	for _, line := range lines[1:] {
		options.Addrs = append(options.Addrs, must(url.Parse(line)).Host)
	}
	if options.TLSConfig != nil {
		options.TLSConfig = trusting(ca) // the parsed one expects the first host's name on every node
	}
	if l.timeout != "0" {
		timeout := must(time.ParseDuration(l.timeout + "s"))
		options.DialTimeout, options.DialerRetries, options.ClusterStateReloadInterval = timeout, 1, timeout
	}
	c.runWithin(t, bed, l.name, func(ctx context.Context, say func(string)) {
		client := redis.NewClusterClient(options)
		defer client.Close()
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			err := useEachShard(ctx, client)
			if err != nil {
				say("error: " + err.Error())
				continue
			}
			say("ok")
		}
	})
	return c
}

func useEachShard(ctx context.Context, client *redis.ClusterClient) error {
	for _, key := range []string{"a", "b", "c"} {
		err := client.Incr(ctx, key).Err()
		if err != nil {
			return err
		}
		err = client.Eval(ctx, "return redis.call('INCR', KEYS[1])", []string{key}).Err()
		if err != nil {
			return err
		}
		pipeline := client.Pipeline()
		pipeline.Incr(ctx, key)
		pipeline.Get(ctx, key)
		_, err = pipeline.Exec(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

func trusting(ca string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(ca)))
	return &tls.Config{RootCAs: roots}
}

// awaitRounds requires that the libraries work after an event, except those that hang if a host is lost.
func awaitRounds(t testing.TB, name string, all []*clusterClient, losesHost bool, event func()) {
	const enough, limit = 10, 2 * time.Minute // by default, go-redis reloads the slots once a minute
	for _, c := range all {
		c.readRounds(t)
		c.problems = nil
	}
	event()
	for _, c := range all {
		c.readRounds(t)
		c.rounds, c.pause, c.roundAt = 0, 0, time.Now()
	}
	for deadline, waiting := time.Now().Add(limit), true; waiting && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		waiting = false
		for _, c := range all {
			c.readRounds(t)
			waiting = waiting || c.rounds < enough && !(losesHost && c.hangs)
		}
	}
	for _, c := range all {
		t.Logf("%s: %s made %d rounds, and paused for %.1f s after the event; errors: %s",
			name, c.name, c.rounds, max(c.pause, time.Since(c.roundAt)).Seconds(), briefly(c.problems))
		if !c.isPeer && !(losesHost && c.hangs) {
			assert.GreaterOrEqual(t, c.rounds, enough, "%s: %s is stuck: %s %s", name, c.name, briefly(c.problems), c.exits())
		}
	}
}

func (c *clusterClient) readRounds(t testing.TB) {
	require.NoError(t, c.eachNewLine(func(line string) {
		switch {
		case line == "ok":
			c.rounds, c.pause, c.roundAt = c.rounds+1, max(c.pause, time.Since(c.roundAt)), time.Now()
		case strings.HasPrefix(line, "error: "): // redis-py also logs each redirection that it follows
			c.problems = append(c.problems, line)
		}
	}))
}

// requireNoDenials checks that no node has refused the libraries a command, which they may hide.
func requireNoDenials(t testing.TB, g sharded, urls, ca string) {
	denials := func() (log string) {
		const query = "for port in $(ss -Hltn | grep -ow 700[1-3] | sort -u); do REDISCLI_AUTH=$(head -1 /etc/gosentinel/mymaster/admin.pass) " +
			"/opt/bin/redis-cli -e --raw --user admin --tls --cacert /etc/gosentinel/mymaster/ca.crt -h %s -p $port ACL LOG 100 || exit; done"
		for _, h := range g.Hosts {
			log += h.Run(fmt.Sprintf(query, h.IP))
		}
		return log
	}
	const entry = "username\napp\n"
	require.NotContains(t, denials(), entry)

	options := must(redis.ParseURL(strings.Fields(string(must(os.ReadFile(urls))))[0]))
	options.TLSConfig = trusting(ca)
	client := redis.NewClient(options)
	defer client.Close()
	require.ErrorContains(t, client.Do(t.Context(), "CLUSTER", "SAVECONFIG").Err(), "NOPERM")
	require.Contains(t, denials(), entry)
}

// requireClosedBus checks that each node serves a client without a certificate, and that its bus does not.
func requireClosedBus(t testing.TB, urls, ca string) {
	ping := func(address string) error {
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", address, trusting(ca))
		if err != nil {
			return err
		}
		defer conn.Close()
		// TLS 1.3 reports a missing certificate only after the client's handshake. The alert explains a failed write too.
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, _ = conn.Write([]byte("PING\r\n"))
		_, err = conn.Read(make([]byte, 1))
		return err
	}
	for _, line := range strings.Fields(string(must(os.ReadFile(urls)))) {
		address := must(net.ResolveTCPAddr("tcp", must(url.Parse(line)).Host))
		require.NoError(t, ping(address.String()))
		address.Port += 10000
		refusal, ok := errors.AsType[*net.OpError](ping(address.String()))
		require.True(t, ok, "the bus at %s accepts a client without a certificate", address)
		require.ErrorContains(t, refusal, "certificate required")
	}
}

// startPlainCluster starts two nodes on each host, with the default settings but a short node timeout.
// It returns a file like cluster-url.
func startPlainCluster(t *testing.T, bed *testbed.Bed, hosts []*systemd.Host) (urls string) {
	var addresses []string
	var text, plainBus string
	if bed.Programs.Release.AtLeast(testbed.ProductRedis, 8, 12) {
		plainBus = " --cluster-bus-port-protected-mode no"
	}
	for _, h := range hosts {
		for _, port := range []int{7101, 7102} {
			h.Run(fmt.Sprintf("mkdir /var/tmp/%[1]d && systemd-run /opt/bin/%[2]s-server --port %[1]d --dir /var/tmp/%[1]d "+
				"--protected-mode no --cluster-enabled yes --cluster-node-timeout 3000%s", port, bed.Programs.Release.Product, plainBus))
			addresses = append(addresses, fmt.Sprint(h.IP, ":", port))
		}
		text += "redis://" + h.IP + ":7101\n"
	}
	hosts[0].Run(fmt.Sprintf("sleep 2; /opt/bin/%s-cli --cluster create %s --cluster-replicas 1 --cluster-yes", bed.Programs.Release.Product, strings.Join(addresses, " ")))
	for _, address := range addresses {
		fixture.Until(t, patience, func() error {
			client := redis.NewClient(&redis.Options{Addr: address})
			defer client.Close()
			info, err := client.Info(t.Context(), "replication").Result()
			if err == nil && !strings.Contains(info, "state=online") && !strings.Contains(info, "master_link_status:up") {
				err = errors.New(address + " does not replicate yet")
			}
			return err
		})
	}
	urls = filepath.Join(bed.Dir, "plain-url")
	require.NoError(t, os.WriteFile(urls, []byte(text), 0o600))
	return urls
}
