package integration

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	watchSecret   = "watch-secret"
	namesPatience = time.Minute
)

// sharedCA is a bed in which one CA signs the certificates of a group and of other services.
type sharedCA struct {
	*testing.T
	bed *testbed.Bed
	ca  *testbed.Issued
}

// namedServer has a plain port for the test, and a TLS port for everything else.
type namedServer struct {
	*testbed.Redis
	tlsPort string
}

func (s namedServer) tlsAddr() string { return "127.0.0.1:" + s.tlsPort }

func newSharedCA(t *testing.T) sharedCA {
	t.Parallel()
	ca, err := testbed.Issue(t.TempDir(), testbed.CATemplate("company"), nil)
	require.NoError(t, err)
	return sharedCA{t, fixture.Bed(t), ca}
}

func (w sharedCA) issue(names string) *testbed.Issued {
	var template x509.Certificate
	for name := range strings.FieldsSeq(names) {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	c, err := testbed.Issue(w.TempDir(), template, w.ca)
	require.NoError(w, err)
	return c
}

func (w sharedCA) tlsLines(names, port string) []string {
	c := w.issue(names)
	return []string{"tls-port " + port, "tls-replication yes", "tls-auth-clients no", "tls-cert-file " + c.CertFile, "tls-key-file " + c.KeyFile, "tls-ca-cert-file " + w.ca.CertFile}
}

func (w sharedCA) port() string { return strconv.Itoa(w.bed.Port()) }

func (w sharedCA) server(name, names string, master *namedServer) namedServer {
	port := w.port()
	lines := append(w.tlsLines(names, port), "repl-diskless-sync-delay 0")
	if master != nil {
		lines = append(lines, "replicaof 127.0.0.1 "+master.tlsPort)
	}
	r, err := w.bed.Redis(name, testbed.RedisOptions{Pass: watchSecret, Lines: lines})
	require.NoError(w, err)
	s := namedServer{r, port}
	if master != nil {
		w.follows(s, *master)
	}
	return s
}

func (w sharedCA) follows(replica, master namedServer) {
	w.Helper()
	fixture.Until(w, namesPatience, func() error { return replica.Follows(master.tlsAddr()) })
}

// renew replaces a server's certificate. Its open connections keep the old one.
func (w sharedCA) renew(s namedServer, names string) {
	c := w.issue(names)
	file, err := os.OpenFile(s.Conf, os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(w, err)
	_, err = fmt.Fprintf(file, "\ntls-cert-file %s\ntls-key-file %s\n", c.CertFile, c.KeyFile)
	require.NoError(w, errors.Join(err, file.Close()))
	if s.Running() {
		_, err = s.Do("CONFIG", "SET", "tls-cert-file", c.CertFile, "tls-key-file", c.KeyFile)
		require.NoError(w, err)
	}
}

func (w sharedCA) sentinel(masterPort string, lines ...string) *testbed.Sentinel {
	s, err := w.bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: slices.Concat(w.tlsLines("sentinel.example", w.port()), []string{
		"sentinel monitor mm 127.0.0.1 " + masterPort + " 1", "sentinel auth-pass mm " + watchSecret,
		"sentinel down-after-milliseconds mm 1000", "sentinel failover-timeout mm 3000"}, lines)})
	require.NoError(w, err)
	return s
}

// remembers waits until the Sentinel has saved a text among the certificates' names.
func (w sharedCA) remembers(s *testbed.Sentinel, text string) {
	w.Helper()
	fixture.Until(w, namesPatience, func() error {
		saved, err := os.ReadFile(s.Conf + ".tls-names")
		if !strings.Contains(string(saved), text) {
			return fmt.Errorf("%s is not in %s (%v)", text, saved, err)
		}
		return nil
	})
}

// otherService listens with a certificate of the same CA.
type otherService struct {
	connections atomic.Int32 // that have ended or sent something
	hasPassword atomic.Bool
}

func (w sharedCA) otherService(port string) *otherService {
	c := w.issue("wiki.example")
	ln, err := tls.Listen("tcp", "127.0.0.1:"+port, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{c.Cert.Raw}, PrivateKey: c.Key}}})
	require.NoError(w, err)
	w.Cleanup(func() { ln.Close() })
	o := new(otherService)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				received := make([]byte, 4096)
				n, _ := conn.Read(received)
				if strings.Contains(string(received[:n]), watchSecret) {
					o.hasPassword.Store(true)
				}
				o.connections.Add(1)
			}()
		}
	}()
	return o
}

// getsPassword waits for some further connections.
func (w sharedCA) getsPassword(o *otherService, further int32) bool {
	w.Helper()
	want := o.connections.Load() + further
	fixture.Until(w, namesPatience, func() error {
		if o.connections.Load() < want && !o.hasPassword.Load() {
			return errors.New("too few connections")
		}
		return nil
	})
	return o.hasPassword.Load()
}

func (w sharedCA) run(args ...string) (string, error) {
	out, err := exec.Command(w.bed.Programs.Ours, args...).CombinedOutput()
	return string(out), err
}

// Rule: B-125, B-126, B-127.
func TestOtherServiceAtAReplicasAddress(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"", "tls-expected-peer-name cache.example", "sentinel tls-verify-hostnames yes",
		"#gosentinel verify-names cache.example", "sentinel tls-verify-hostnames no"} {
		t.Run(line, func(t *testing.T) {
			w := newSharedCA(t)
			master, port, proxy := w.server("master", "cache.example 127.0.0.1", nil), w.port(), "127.0.0.1:"+w.port()
			wiki := w.otherService(port)
			s := w.sentinel(master.tlsPort, line, "sentinel config-epoch mm 1", "sentinel current-epoch 1", "sentinel known-replica mm 127.0.0.1 "+port,
				"#gosentinel proxy app master mm", "#gosentinel proxy app listen "+proxy)
			fixture.Until(t, namesPatience, func() error { _, err := testbed.Do(proxy, watchSecret, "SET", "k", "v"); return err })
			if strings.HasSuffix(line, " no") {
				require.True(t, w.getsPassword(wiki, 4))
				return
			}
			require.False(t, w.getsPassword(wiki, 4))
			fixture.Logged(t, s.Process, "-tls-identity-mismatch slave 127.0.0.1:"+port)
			if line != "" {
				return
			}
			out, _ := w.run("doctor", "--config", s.Conf)
			require.Contains(t, out, "expected certificate names")
			require.False(t, wiki.hasPassword.Load(), "from doctor")
			master.Kill()
			fixture.Logged(t, s.Process, "+sdown master")
			require.False(t, w.getsPassword(wiki, 2), "while the master is down")
			_, err := s.Do("SENTINEL", "CONFIG", "SET", "tls-verify-hostnames", "no")
			require.NoError(t, err)
			require.True(t, w.getsPassword(wiki, 4))
			saved, err := s.File()
			require.NoError(t, err)
			require.Contains(t, saved, "\nsentinel tls-verify-hostnames no\n")
		})
	}
}

// Rule: B-126, B-128.
func TestAddressMustStayNamedAfterARestart(t *testing.T) {
	w := newSharedCA(t)
	master := w.server("master", "cache.example 127.0.0.1", nil)
	s := w.sentinel(master.tlsPort)
	w.remembers(s, `"named":"127.0.0.1"`)
	master.Kill()
	wiki := w.otherService(master.tlsPort)
	require.False(t, w.getsPassword(wiki, 2))
	s.Kill()
	require.NoError(t, s.Up())
	require.False(t, w.getsPassword(wiki, 2))
}

// Each server has its own certificate with only a DNS name, and the Sentinel knows them by IP.
//
// Rule: B-126, B-128.
func TestCertificatesWithoutAddressesFailOver(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T) (w sharedCA, a, b namedServer, s *testbed.Sentinel) {
		w = newSharedCA(t)
		a = w.server("a", "a.example", nil)
		b = w.server("b", "b.example", &a)
		s = w.sentinel(a.tlsPort)
		w.remembers(s, "a.example")
		w.remembers(s, "b.example")
		return w, a, b, s
	}
	promotes := func(w sharedCA, s *testbed.Sentinel, to namedServer) {
		fixture.Until(w, namesPatience, func() error { return errors.Join(s.Names("mm", to.tlsAddr()), to.IsMaster()) })
	}
	t.Run("the former master returns with a renewed certificate after a restart", func(t *testing.T) {
		w, a, b, s := start(t)
		a.Kill()
		promotes(w, s, b)
		fixture.Logged(t, s.Process, "+switch-master")
		s.Kill()
		w.renew(a, "a.example another.example")
		require.NoError(t, errors.Join(a.Up(), s.Up()))
		_, err := s.Do("SENTINEL", "DEBUG", "publish-period", "100", "info-period", "200") // shortens the wait before a demotion
		require.NoError(t, err)
		w.follows(a, b)
	})
	for _, story := range []string{"other names", "no memory"} {
		t.Run("a restart while the master is down, with "+story, func(t *testing.T) {
			w, a, b, s := start(t)
			w.renew(b, "renamed.example")
			s.Kill()
			a.Kill()
			if story == "no memory" {
				require.NoError(t, os.Remove(s.Conf+".tls-names"))
			}
			require.NoError(t, s.Up())
			promotes(w, s, b)
			fixture.Logged(t, s.Process, "+switch-master")
			require.NoError(t, a.Up())
			w.remembers(s, "a.example")
		})
	}
	t.Run("a replica reconnects with other names", func(t *testing.T) {
		w, a, b, s := start(t)
		w.renew(b, "renamed.example")
		_, err := b.Do("CLIENT", "KILL", "TYPE", "normal")
		require.NoError(t, err)
		w.remembers(s, "renamed.example")
		a.Kill()
		promotes(w, s, b)
	})
	t.Run("another service replaces a replica", func(t *testing.T) {
		w, _, b, _ := start(t)
		b.Kill()
		require.False(t, w.getsPassword(w.otherService(b.tlsPort), 4))
	})
}

// Rule: B-125.
func TestProxyAndCommandsVerifyNames(t *testing.T) {
	w := newSharedCA(t)
	port := w.port()
	wiki := w.otherService(port)
	s := w.sentinel(port, "sentinel tls-verify-hostnames yes")
	for k, option := range [][]string{{"--tls-expected-peer-name", "cache.example"}, {"--tls-verify-hostnames", "yes"}} {
		out, err := w.run(append([]string{"status", "-p", port, "--tls", "--cacert", w.ca.CertFile, "-a", watchSecret}, option...)...)
		require.Error(t, err)
		require.Contains(t, out, "TLS identity mismatch")

		out, err = w.run(slices.Concat([]string{"cli", "--to-sentinel", "127.0.0.1:" + port, "--tls", "--cacert", w.ca.CertFile, "-a", watchSecret}, option, []string{"PING"})...)
		require.Error(t, err)
		require.Contains(t, out, "TLS identity mismatch")

		// The other service has the address of both the master and a Sentinel.
		p, err := w.bed.Program("proxy"+strconv.Itoa(k), append([]string{w.bed.Programs.Ours, "proxy", "--listen", "127.0.0.1:" + w.port(), "--master", "mm",
			"--sentinel", "127.0.0.1:" + port, "--sentinel-pass", watchSecret, "--tls-sentinel", "yes", "--tls-ca-cert-file", w.ca.CertFile}, option...)...)
		require.NoError(t, err)
		fixture.Logged(t, p, "TLS identity mismatch")
	}
	fixture.Logged(t, s.Process, "-tls-identity-mismatch master mm")

	profile := t.TempDir() + "/profile"
	for _, name := range []string{"cache.example", "wiki.example"} {
		require.False(t, wiki.hasPassword.Load())
		text := "sentinel 127.0.0.1:" + port + "\ntls yes\ncacert " + w.ca.CertFile + "\n#gosentinel verify-names " + name + "\n"
		require.NoError(t, os.WriteFile(profile, []byte(text), 0o600))
		_, err := w.run("status", "--profile", profile, "-a", watchSecret)
		require.Error(t, err)
	}
	require.True(t, wiki.hasPassword.Load(), "the last profile accepts its name")
}

// The proxy dials the master's IP, but must expect the name that the Sentinel announces.
//
// Rule: B-125.
func TestProxyExpectsTheAnnouncedName(t *testing.T) {
	w := newSharedCA(t)
	master := w.server("master", "localhost", nil)
	s, err := w.bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: append(w.tlsLines("sentinel.example", w.port()),
		"sentinel resolve-hostnames yes", "sentinel announce-hostnames yes", "sentinel tls-verify-hostnames yes",
		"sentinel monitor mm localhost "+master.tlsPort+" 1", "sentinel auth-pass mm "+watchSecret)})
	require.NoError(t, err)
	start := func(name string, option ...string) (string, *testbed.Process) {
		addr := "127.0.0.1:" + w.port()
		p, err := w.bed.Program(name, append([]string{w.bed.Programs.Ours, "proxy", "--listen", addr, "--master", "mm", "--sentinel", s.Addr(),
			"--tls-master", "yes", "--tls-ca-cert-file", w.ca.CertFile, "--master-pass", watchSecret, "--hold", "100"}, option...)...)
		require.NoError(t, err)
		return addr, p
	}
	good, _ := start("good", "--tls-verify-hostnames", "yes")
	bad, p := start("bad", "--tls-expected-peer-name", "cache.example")
	fixture.Until(t, namesPatience, func() error { _, err := testbed.Do(good, watchSecret, "SET", "k", "v"); return err })
	fixture.Until(t, namesPatience, func() error {
		_, err := testbed.Do(bad, watchSecret, "SET", "k", "v")
		require.Error(t, err)
		if !strings.Contains(p.Tail(1<<16), "TLS identity mismatch") {
			return err
		}
		return nil
	})
}

// Rule: B-126, B-127.
func TestOtherServiceAtAClusterNodesAddress(t *testing.T) {
	w := newSharedCA(t)
	var nodes []namedServer
	var buses []string
	for _, name := range []string{"a", "b"} {
		port, bus := w.port(), w.port()
		r, err := w.bed.Redis(name, testbed.RedisOptions{Pass: watchSecret, Lines: append(w.tlsLines(name+".example", port),
			"cluster-enabled yes", "tls-cluster yes", "cluster-port "+bus, "cluster-node-timeout 1000", "repl-diskless-sync-delay 0")})
		require.NoError(t, err)
		nodes, buses = append(nodes, namedServer{r, port}), append(buses, bus)
	}
	a, b := nodes[0], nodes[1]
	id, err := a.Do("CLUSTER", "MYID")
	require.NoError(t, err)
	_, slotsErr := a.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	_, meetErr := a.Do("CLUSTER", "MEET", "127.0.0.1", b.tlsPort, buses[1])
	require.NoError(t, errors.Join(slotsErr, meetErr))
	fixture.Until(t, namesPatience, func() error { _, err := b.Do("CLUSTER", "REPLICATE", id.Str); return err })
	w.follows(b, a)

	proxy := "127.0.0.1:" + w.port()
	s, err := w.bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Lines: append(w.tlsLines("sentinel.example", w.port()),
		"#gosentinel cluster shop 127.0.0.1 "+a.tlsPort+" 1", "#gosentinel cluster-set shop auth-pass "+watchSecret,
		"#gosentinel proxy app cluster shop", "#gosentinel proxy app listen "+proxy)})
	require.NoError(t, err)
	w.remembers(s, "b.example")
	fixture.Until(t, namesPatience, func() error { _, err := testbed.Do(proxy, watchSecret, "SET", "k", "v"); return err })
	b.Kill()
	require.False(t, w.getsPassword(w.otherService(b.tlsPort), 12))
}

// Rule: B-125, B-128.
func TestSettingForNamesInAStateFile(t *testing.T) {
	w := newSharedCA(t)
	state := t.TempDir() + "/state.conf"
	require.NoError(t, os.WriteFile(state+".tls-names", []byte(`{"version":2}`), 0o600))
	s := w.sentinel(w.port(), "sentinel state-config-file "+state, "sentinel tls-verify-hostnames yes")
	fixture.Logged(t, s.Process, "reads only version 1")
	for _, value := range []string{"no", "auto", "yes"} {
		_, err := s.Do("SENTINEL", "CONFIG", "SET", "tls-verify-hostnames", value)
		require.NoError(t, err)
		s.Kill()
		require.NoError(t, s.Up())
		got, err := s.Do("SENTINEL", "CONFIG", "GET", "tls*")
		require.NoError(t, err)
		require.Equal(t, []string{"tls-verify-hostnames", value}, testbed.Texts(got))
	}
	saved, err := os.ReadFile(state)
	require.NoError(t, err)
	require.NotContains(t, string(saved), "tls-verify", "0.9.0 would reject the line")
	_, err = s.Do("SENTINEL", "CONFIG", "SET", "tls-verify-hostnames", "x")
	require.EqualError(t, err, "ERR Invalid value 'x' to SENTINEL CONFIG SET 'tls-verify-hostnames'")
}
