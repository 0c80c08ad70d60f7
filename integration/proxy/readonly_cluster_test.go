package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// requireText returns an error unless got contains all texts.
func requireText(got string, texts ...string) error {
	for _, text := range texts {
		if !strings.Contains(got, text) {
			return fmt.Errorf("no %q in %q", text, got)
		}
	}
	return nil
}

func dialUnix(t *testing.T, path string) net.Conn {
	conn, err := net.Dial("unix", path)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// awaitReadsOn repeats a read on each client until all the servers have executed one, and no other.
func awaitReadsOn(t *testing.T, clients []*wireClient, key string, shard []*testbed.Redis, want ...*testbed.Redis) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		for _, r := range shard {
			onServer(t, r, "CONFIG RESETSTAT")
		}
		for _, c := range clients {
			c.do("STRLEN", key)
		}
		var got, wanted []string
		for _, r := range shard {
			if strings.Contains(onServer(t, r, "INFO commandstats"), "cmdstat_strlen:") {
				got = append(got, r.Name)
			}
		}
		for _, r := range want {
			wanted = append(wanted, r.Name)
		}
		return requireText(fmt.Sprint(got), fmt.Sprint(wanted))
	})
}

// Rule: P-65, P-66.
func TestClusterReadOnlyEndpoint(t *testing.T) {
	t.Parallel()
	const readOnly = "-READONLY You can't write against a read only replica."
	d := deployCluster(t, [3]int{2, 1, 0})
	addr, shardAddr := address(d.bed), address(d.bed)
	writer := d.withProxy(t, "--read-only-listen", addr).connect(t)
	d.withProxy(t, "--cluster-shard", d.master().Addr(), "--read-only-listen", shardAddr)
	for _, tag := range shardTags {
		writer.expect("OK", "SET", tag, tag)
	}
	shard := d.shards[0]
	readers := []*wireClient{dialWire(t, addr), dialWire(t, addr)}
	shardReaders := []*wireClient{dialWire(t, shardAddr), dialWire(t, shardAddr)}
	awaitReadsOn(t, readers, "{b}", shard, shard[1], shard[2])
	awaitReadsOn(t, shardReaders, "{b}", shard, shard[1], shard[2])
	awaitReadsOn(t, readers, "{c}", d.shards[1], d.shards[1][1])

	subscriber := dialWire(t, addr)
	subscriber.expect("[psubscribe * 1]", "PSUBSCRIBE *")
	checkReads := func() {
		t.Helper()
		for _, c := range readers {
			c.eventually("[{b} {c} {a}]", "MGET", shardTags...)
			c.eventually("3", "DBSIZE")
			require.Subset(t, scanAll(t, c), shardTags)
			for _, tag := range shardTags {
				c.expect(readOnly, "SET", tag, "changed")
				c.expectError("", "EVAL", "return redis.call('SET', KEYS[1], 'changed')", "1", tag)
			}
			c.expect(readOnly, "FLUSHALL")
		}
		shardReaders[0].eventually("{b}", "GET {b}")
	}
	checkReads()
	writer.do("PUBLISH news first")
	subscriber.expectNext("[pmessage * news first]")

	shard[1].Kill()
	awaitReadsOn(t, readers, "{b}", []*testbed.Redis{shard[0], shard[2]}, shard[2])
	shard[2].Kill()
	awaitReadsOn(t, append(readers, shardReaders...), "{b}", shard[:1], shard[0])
	checkReads()
}

func scanAll(t *testing.T, c *wireClient) (keys []string) {
	for cursor := "0"; ; {
		c.send("SCAN", cursor)
		v, err := c.readValue()
		require.NoError(t, err)
		require.Len(t, v.Elems, 2, v.Str)
		cursor, keys = v.Elems[0].Str, append(keys, testbed.Texts(v.Elems[1])...)
		if cursor == "0" {
			return keys
		}
	}
}

// In Redis 8, a node's cursor includes the slot, and a slot with this many keys takes 32 bits.
//
// Rule: P-49.
func TestClusterCursorsFitADouble(t *testing.T) {
	t.Parallel()
	const keys = 150_000
	c := deployCluster(t, [3]int{}).connect(t)
	// On a busy machine, a single script could block the node until the cluster marks it as failed.
	const batch = 1000
	for n := range keys / batch {
		c.expect("nil", "EVAL", "for i = 1, ARGV[1] do redis.call('SET', KEYS[1] .. ':' .. i, '') end", "1", "{b}"+strconv.Itoa(n), strconv.Itoa(batch))
	}
	seen := 0
	for cursor := "0"; cursor != "0" || seen == 0; {
		c.send("SCAN", cursor, "COUNT", "2000")
		v, err := c.readValue()
		require.NoError(t, err)
		cursor, seen = v.Elems[0].Str, seen+len(v.Elems[1].Elems)
		_, err = strconv.ParseUint(cursor, 10, 53)
		require.NoError(t, err)
	}
	require.GreaterOrEqual(t, seen, keys)
}

// Rule: P-93, P-95, P-100, P-114.
func TestReadOnlyEndpointWithTLS(t *testing.T) {
	t.Parallel()
	cert, key := fixture.Certificate(t)
	d := deployMaster(t, 0)
	addr, web := address(d.bed), address(d.bed)
	d = d.withProxy(t, "--tls-read-only-listen", addr, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no",
		"--idle-timeout", "5s", "--http", web)
	conn, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(append(encodeCommand("GET a"), encodeCommand("SET a 1")...))
	require.NoError(t, err)

	plain := dialWire(t, addr)
	plain.send("PING")
	fixture.Logged(t, d.Process, "refused a client: the TLS handshake failed")
	awaitHTTP(t, web+"/metrics", 200, `gosentinel_proxy_client_connections{endpoint="read-only"} 0`,
		`gosentinel_proxy_commands_total{command="get"} 1`, `gosentinel_proxy_command_duration_seconds_count{command="get"} 1`)
	replies, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Equal(t, "$-1\r\n-READONLY You can't write against a read only replica.\r\n", string(replies))
}
