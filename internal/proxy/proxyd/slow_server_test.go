package proxyd

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// slowServer replies to every command with text, and delays the commands that contain slow.
func slowServer(t *testing.T, slow string, delay time.Duration, text string) (*keys, netip.AddrPort) {
	bed, err := testbed.New(testbed.Programs{})
	require.NoError(t, err)
	t.Cleanup(func() { bed.Close() })
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", bed.Port()))
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	serve := func(conn net.Conn) {
		defer conn.Close()
		for command := make([]byte, 1024); ; {
			n, err := conn.Read(command)
			if err != nil {
				return
			}
			if strings.Contains(string(command[:n]), slow) {
				<-time.After(delay)
			}
			for range strings.Count(string(command[:n]), "*") { // one array for each pipelined command
				_, _ = conn.Write(resp.AppendBulk(nil, text)) // the next read reports a failure
			}
		}
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	plain := &keys{}
	plain.now.Store(&configs{})
	return plain, netip.MustParseAddrPort(listener.Addr().String())
}

// Rule: P-70, P-71.
func TestSlowClusterNodeIsPolledAfterOneTimeout(t *testing.T) {
	t.Parallel()
	keys, addr := slowServer(t, "NODES", 1500*time.Millisecond, strings.Repeat("a", 40)+" 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-16383\n")
	n, polls := &clusterNode{addr: addr.String(), heardAt: time.Now()}, make(chan opinion)
	go n.run(t.Context(), keys, polls)
	n.err = (<-polls).err
	require.Equal(t, engine.Unresponsive, n.liveness(time.Hour))
	require.Equal(t, engine.Down, n.liveness(nodeTimeout))
	for range 2 {
		require.NoError(t, (<-polls).err)
	}
}

// Rule: P-114.
func TestSyncCheckLimitsEachRoundTrip(t *testing.T) {
	t.Parallel()
	mode := &engine.Sync{Password: "pw", Record: syncrep.Record{Replicas: 1}}
	keys, addr := slowServer(t, "", 160*time.Millisecond, "role:slave\r\n")
	err := confirmOn(t.Context(), keys, &engine.Node{Addr: addr, Sync: mode})
	require.ErrorContains(t, err, "its role or replication ID has changed", "the verdict needs every reply")

	keys, addr = slowServer(t, "", time.Minute, "")
	var failed *commandError
	require.ErrorAs(t, confirmOn(t.Context(), keys, &engine.Node{Addr: addr, Sync: mode}), &failed)
	require.True(t, os.IsTimeout(failed.cause))
}

// Rule: O-132.
func TestMasterProbeWaitsForASlowMaster(t *testing.T) {
	t.Parallel()
	keys, addr := slowServer(t, "PING", 2*serverCheckTimeout, "PONG")
	master := engine.Node{Name: "mm", Addr: addr}
	l := &loop{tracking: tracking{keys: keys}, master: master, probe: masterProbe{master: master.Name}}
	l.probeMaster(t.Context())
	readiness := monitor{tracking: &l.tracking}
	require.ErrorContains(t, readiness.checkServers(t.Context(), []engine.Node{master}, serverCheckTimeout), "timeout", "/readyz must not wait")
	require.NoError(t, <-l.probe.running)
}

// Rule: P-117.
func TestSlowHandshakeDelaysOnlyTheNextPathTest(t *testing.T) {
	t.Parallel()
	const delay = pathTestTime + 500*time.Millisecond
	// The server replies to the first message with text, which ends the handshake.
	_, addr := slowServer(t, "", delay, "no TLS")
	config := &tls.Config{ServerName: "server", NextProtos: []string{"*"}}
	var w isolationWatch
	began := time.Now()
	require.Equal(t, pathTest{servers: 1}, w.testPaths(t.Context(), []string{addr.String()}, config))
	require.Less(t, time.Since(began), delay, "an earlier failure would still count, and isolate the proxy")
	require.Equal(t, pathTest{servers: 1}, w.testPaths(t.Context(), []string{addr.String()}, config))
	require.GreaterOrEqual(t, time.Since(began), delay)
}
