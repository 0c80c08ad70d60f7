package outages

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// Rule: P-117, P-118.
func TestClientsAvoidAnIsolatedProxy(t *testing.T) {
	t.Parallel()
	t.Run("without a path to the master", func(t *testing.T) {
		t.Parallel()
		m := start(t, site.Options{NoTLS: true}, site.Hardware{})
		master, replicas := m.Roles()
		isolateProxy(t, m, replicas[0], master)
	})
	t.Run("alone with the master", func(t *testing.T) {
		t.Parallel()
		m := start(t, site.Options{}, site.Hardware{})
		master, replicas := m.Roles()
		isolateProxy(t, m, master, replicas...)
	})
}

func isolateProxy(t *testing.T, m *site.Machines, isolated *site.Host, from ...*site.Host) {
	others := slices.DeleteFunc(slices.Clone(m.Hosts), func(h *site.Host) bool { return h == isolated })
	preferred := append([]*site.Host{isolated}, others...)
	balancer := startBalancer(t, m, preferred)
	write := func(address string) error {
		_, err := isolated.Do(address, "app", "SET", "key", "value")
		return err
	}
	if config := isolated.TLS(); config != nil {
		config.InsecureSkipVerify = true // the hosts' certificates have no common name
	}
	m.Await(func() error { return write(balancer) })
	require.Equal(t, isolated.ProxyAddr, addressByName(t, preferred))
	connected, err := isolated.Dial(balancer, "app", site.Patience)
	require.NoError(t, err)
	defer connected.Close()
	bystander, err := others[1].Connect()
	require.NoError(t, err)
	defer bystander.Close()

	require.NoError(t, m.Network.Split(m.Stacks(isolated), m.Stacks(from...)))
	split := time.Now()
	awaitRefusal(m, isolated)
	t.Logf("the proxy refuses clients after %v", time.Since(split))
	m.Await(func() error { return write(addressByName(t, preferred)) })
	m.Await(func() error { return write(balancer) })
	t.Logf("both kinds of client write after %v", time.Since(split))
	_, err = connected.Do("PING")
	require.ErrorIs(t, closedAsEOF(err), io.EOF)
	_, err = bystander.Do("SET", "key", "value")
	require.NoError(t, err)
	require.Contains(t, getOnHost(t, m, isolated, isolated.ProxyHTTPPort, "/readyz?once"), "is isolated")
	require.Contains(t, getOnHost(t, m, isolated, isolated.ProxyHTTPPort, "/livez"), "200 OK")
	require.Contains(t, getOnHost(t, m, others[1], others[1].ProxyHTTPPort, "/readyz?once"), "200 OK")

	require.NoError(t, m.Network.Heal())
	repaired := time.Now()
	m.Await(func() error { return write(isolated.ProxyAddr) })
	t.Logf("the proxy serves %v after the repair", time.Since(repaired))
}

// Rule: P-117.
func TestProxiesOfABlockedGroupKeepTheirClients(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	client, err := replicas[0].Connect()
	require.NoError(t, err)
	defer client.Close()
	replicas[1].Sentinel.Kill()
	m.PowerOff(master)
	// Each command is held for 6.5 s, so two outlast the detection of a partition.
	for range 2 {
		_, err = client.Do("GET", "key")
		require.ErrorContains(t, err, site.Name)
	}
	require.Equal(t, replicas[0].ProxyAddr, addressByName(t, replicas))
}

func closedAsEOF(err error) error {
	if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.ErrUnexpectedEOF) {
		return io.EOF
	}
	return err
}

func awaitRefusal(m *site.Machines, h *site.Host) {
	m.Await(func() error {
		conn, err := net.Dial("tcp", h.ProxyAddr)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		if err != nil {
			return err
		}
		conn.Close()
		return errors.New("the proxy accepts connections")
	})
}

// getOnHost returns the whole HTTP response of a listener on a host's loopback.
func getOnHost(t *testing.T, m *site.Machines, h *site.Host, port int, path string) string {
	var conn net.Conn
	var err error
	require.NoError(t, m.Stacks(h)[0].Within(func() { conn, err = net.Dial("tcp", fmt.Sprint("127.0.0.1:", port)) }))
	require.NoError(t, err)
	return get(t, conn, path)
}

func get(t *testing.T, conn net.Conn, path string, headers ...string) string {
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(site.Patience)))
	fmt.Fprintf(conn, "GET %s HTTP/1.0\r\n%s\r\n\r\n", path, strings.Join(append(headers, "Host: localhost"), "\r\n"))
	response, err := io.ReadAll(conn)
	require.NoError(t, err)
	return string(response)
}

// startBalancer starts HAProxy with plain TCP checks. It uses the first host that passes them.
func startBalancer(t *testing.T, m *site.Machines, hosts []*site.Host) (address string) {
	haproxy, err := exec.LookPath("haproxy")
	fixture.Needs(t, err == nil, "haproxy")
	address = fmt.Sprint("127.0.0.1:", m.Bed.Port())
	config := "global\n maxconn 100\nlisten proxies\n mode tcp\n balance first\n timeout connect 5s\n bind " + address + "\n"
	for _, h := range hosts {
		config += fmt.Sprintf(" server %s %s check inter 500ms\n", h.IP, h.ProxyAddr)
	}
	hosts[0].Write("haproxy.cfg", config)
	_, err = m.Bed.Program("haproxy", haproxy, "-db", "-f", hosts[0].Path("haproxy.cfg"))
	require.NoError(t, err)
	return address
}

// addressByName returns the proxy that Go's dialer reaches through a DNS name with the hosts' addresses.
func addressByName(t *testing.T, hosts []*site.Host) string {
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go replyWithAddresses(server, hosts)
		return client, nil
	}}
	_, port, _ := net.SplitHostPort(hosts[0].ProxyAddr)
	dialer := net.Dialer{Resolver: resolver, Timeout: site.Patience}
	conn, err := dialer.Dial("tcp4", "redis.test.:"+port)
	require.NoError(t, err)
	defer conn.Close()
	return conn.RemoteAddr().String()
}

// replyWithAddresses serves one DNS query for the A records of redis.test, framed as on TCP.
func replyWithAddresses(conn net.Conn, hosts []*site.Host) {
	defer conn.Close()
	query := make([]byte, 512)
	_, _ = conn.Read(query) // the resolver reports a failure
	reply := []byte{query[2], query[3], 0x81, 0x80, 0, 1, 0, byte(len(hosts)), 0, 0, 0, 0}
	const question = "\x05redis\x04test\x00\x00\x01\x00\x01"
	reply = append(reply, question...)
	for _, h := range hosts {
		const ttlAndLength = "\x00\x00\x00\x00\x00\x04"
		reply = slices.Concat(reply, []byte(question+ttlAndLength), net.ParseIP(h.IP).To4())
	}
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...))
}

// Rule: P-112, P-118.
func TestIsolatedProxyKeepsItsPortAndLocalClients(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{NoTLS: true}, site.Hardware{})
	master, replicas := m.Roles()
	h := *replicas[0]
	port, readPort := fmt.Sprint(":", m.Bed.Port()), fmt.Sprint(":", m.Bed.Port())
	h.ProxyAddr = h.IP + port
	launch := func(name string) *testbed.Process {
		p, err := m.Bed.Program(name, h.Argv(m.Bed.Programs.Ours, "proxy", "--listen", port, "--read-only-listen", readPort,
			"--master", site.Name, "--sentinel", h.SentinelAddr, "--sentinel-user", "peer", "--sentinel-pass-file", h.Path("peer.pass"),
			"--master-user", "admin", "--master-pass-file", h.Path("admin.pass"), "--hold", "1s",
			"--control", "unix:"+m.Bed.Dir+"/control", "--refuse-when-isolated", "yes")...)
		require.NoError(t, err)
		return p
	}
	await := func(address string) {
		m.Await(func() error {
			_, err := h.Do(address, "app", "EXISTS", "key")
			return err
		})
	}
	old := launch("old-proxy")
	await(h.ProxyAddr)
	require.NoError(t, m.Network.Split(m.Stacks(replicas[0]), m.Stacks(master)))
	awaitRefusal(m, &h)
	await(h.IP + readPort)
	var localErr, bindErr error
	require.NoError(t, m.Stacks(replicas[0])[0].Within(func() {
		_, localErr = h.Do("127.0.0.1"+port, "", "QUIT")
		_, bindErr = net.Listen("tcp", h.ProxyAddr)
	}))
	require.NoError(t, localErr)
	require.ErrorIs(t, bindErr, syscall.EADDRINUSE)

	launch("new-proxy")
	require.True(t, old.Wait(site.Patience))
	awaitRefusal(m, &h)

	// The embedded proxy crashes while its Sentinel's socket is suspended.
	awaitRefusal(m, replicas[0])
	_, logged, _ := strings.Cut(h.Sentinel.Tail(1<<20), "Proxy app: process ")
	var pid int
	_, err := fmt.Sscan(logged, &pid)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))

	require.NoError(t, m.Network.Heal())
	await(h.ProxyAddr)
	await(replicas[0].ProxyAddr)
}
