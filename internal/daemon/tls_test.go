package daemon

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/testkit/logtest"
)

// authority signs certificates for tests.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

func newAuthority(t *testing.T) *authority {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	a := &authority{t: t, key: key}
	a.cert, a.pem = a.sign(&x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}, &key.PublicKey)
	return a
}

// sign makes a certificate of template; the first is the authority's own.
func (a *authority) sign(template *x509.Certificate, public any) (*x509.Certificate, []byte) {
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent := a.cert
	if parent == nil {
		parent = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, a.key)
	require.NoError(a.t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(a.t, err)
	return cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// issue writes a certificate with this serial number and its key.
func (a *authority) issue(serial int64, certFile, keyFile string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(a.t, err)
	_, cert := a.sign(&x509.Certificate{SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "x"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}, &key.PublicKey)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(a.t, err)
	require.NoError(a.t, os.WriteFile(certFile, cert, 0o600))
	require.NoError(a.t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
}

// tlsFiles writes ca.pem, cert.pem and key.pem to a directory and gives
// settings that name them.
func tlsFiles(t *testing.T) (*authority, conf.TLS) {
	dir := t.TempDir()
	a := newAuthority(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ca.pem"), a.pem, 0o600))
	set := conf.TLS{
		Port: 1, AuthClients: "yes", SessionCaching: true,
		CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem"), CACertFile: filepath.Join(dir, "ca.pem"),
	}
	a.issue(7, set.CertFile, set.KeyFile)
	return a, set
}

// shake makes a handshake in memory; it gives the server's certificate as the
// client saw it, and the errors of both sides.
func shake(t *testing.T, server, client *tls.Config) (seen tls.ConnectionState, serverErr, clientErr error) {
	left, right := net.Pipe()
	limit := time.Now().Add(patience)
	require.NoError(t, left.SetDeadline(limit))
	require.NoError(t, right.SetDeadline(limit))
	done := make(chan error, 1)
	go func() {
		s := tls.Server(left, server)
		err := s.Handshake()
		if err == nil {
			_, err = s.Write([]byte("x"))
		}
		_ = left.Close()
		done <- err
	}()
	c := tls.Client(right, client)
	clientErr = c.Handshake()
	if clientErr == nil {
		_, clientErr = c.Read(make([]byte, 1))
	}
	seen = c.ConnectionState()
	_ = right.Close()
	return seen, <-done, clientErr
}

// Rule: C-73.
func TestTLSFileErrors(t *testing.T) {
	_, good := tlsFiles(t)
	junk := fakeFile(t, "junk")
	_, other := tlsFiles(t)
	for _, tc := range []struct {
		name string
		edit func(s *conf.TLS)
		want []string
	}{
		{"no certificate file", func(s *conf.TLS) { s.CertFile = "nope" }, []string{"Failed to load certificate: nope: No such file or directory"}},
		{"no certificate in it", func(s *conf.TLS) { s.CertFile = junk }, []string{"Failed to load certificate: " + junk + ": no certificate found"}},
		{"no key file", func(s *conf.TLS) { s.KeyFile = "nope" }, []string{"Failed to load private key: nope: No such file or directory"}},
		{"no key in it", func(s *conf.TLS) { s.KeyFile = junk }, []string{"Failed to load private key: " + junk + ": no private key found"}},
		{"another key", func(s *conf.TLS) { s.KeyFile = other.KeyFile }, []string{"Failed to load private key: " + other.KeyFile + ": tls: private key does not match public key"}},
		{"no client key file", func(s *conf.TLS) { s.ClientCertFile, s.ClientKeyFile = s.CertFile, "nope" }, []string{"Failed to load private key: nope: No such file or directory"}},
		{"no CA file", func(s *conf.TLS) { s.CACertFile = "nope" }, []string{"Failed to configure CA certificate(s) file/directory: nope: No such file or directory"}},
		{"no CA in it", func(s *conf.TLS) { s.CACertFile = junk }, []string{"Failed to configure CA certificate(s) file/directory: " + junk + ": no certificate found"}},
		{"no CA directory", func(s *conf.TLS) { s.CACertFile, s.CACertDir = "", "nope" }, []string{"Failed to configure CA certificate(s) file/directory: nope: No such file or directory"}},
		{"no CA", func(s *conf.TLS) { s.CACertFile, s.AuthClients = "", "optional" }, []string{tlsNoCA}},
		{"ciphers", func(s *conf.TLS) { s.Ciphers = "bogus" }, []string{"Failed to configure ciphers: bogus"}},
		{"suites", func(s *conf.TLS) { s.CipherSuites = "bogus" }, []string{"Failed to configure ciphersuites: bogus"}},
		{"protocols", func(s *conf.TLS) { s.Protocols = "TLSv1.4" }, []string{"Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'."}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			set := good
			tc.edit(&set)
			_, err := newTLSKeys(set)
			var lines abort
			require.ErrorAs(t, err, &lines)
			if strings.Contains(lines[0], "configure cipher") {
				require.Contains(t, lines[1], "Supported cipher")
				lines = lines[:1]
			}
			require.Equal(t, tc.want, []string(lines))
		})
	}
	for name, edit := range map[string]func(s *conf.TLS){
		"a missing CA directory beside a file": func(s *conf.TLS) { s.CACertDir = "nope" },
		"no CA and no client authentication":   func(s *conf.TLS) { s.CACertFile, s.AuthClients = "", "no" },
		"the sample's ciphers":                 func(s *conf.TLS) { s.Ciphers = "DEFAULT:!MEDIUM" },
		"a DH file that is missing":            func(s *conf.TLS) { s.DHParamsFile = "nope" },
	} {
		set := good
		edit(&set)
		_, err := newTLSKeys(set)
		require.NoErrorf(t, err, name)
	}
}

// Versions between those allowed are refused too.
//
// Rule: C-74.
func TestProtocols(t *testing.T) {
	_, set := tlsFiles(t)
	for _, tc := range []struct {
		allowed string
		offered uint16
		ok      bool
	}{
		{"", tls.VersionTLS11, false},
		{"", tls.VersionTLS12, true},
		{"", tls.VersionTLS13, true},
		{"TLSv1.3", tls.VersionTLS12, false},
		{"tlsv1.2", tls.VersionTLS12, true},
		{"TLSv1.2", tls.VersionTLS13, false},
		{"TLSv1.1 TLSv1.3", tls.VersionTLS12, false},
		{"TLSv1.1 TLSv1.3", tls.VersionTLS11, true},
	} {
		set.Protocols, set.AuthClients = tc.allowed, "no"
		keys, err := newTLSKeys(set)
		require.NoError(t, err)
		_, serverErr, clientErr := shake(t, keys.forClients(), &tls.Config{InsecureSkipVerify: true, MinVersion: tc.offered, MaxVersion: tc.offered})
		require.Equalf(t, tc.ok, serverErr == nil && clientErr == nil, "%q %x: %v %v", tc.allowed, tc.offered, serverErr, clientErr)
	}
}

// Who must show a certificate, and whose is believed; outgoing links check the
// chain, not the name, and show a certificate of their own.
//
// Rule: C-73, B-123.
func TestTLSTrust(t *testing.T) {
	_, set := tlsFiles(t)
	_, strange := tlsFiles(t)
	for _, tc := range []struct {
		name   string
		policy string
		client func() *tls.Config
		ok     bool
	}{
		{"ours", "yes", linksOf(t, set), true},
		{"without a certificate", "yes", withoutCertificate(t, set), false},
		{"without, not needed", "no", withoutCertificate(t, set), true},
		{"without, optional", "optional", withoutCertificate(t, set), true},
		{"a stranger's, optional", "optional", strangers(t, set, strange), false},
		{"a stranger's, not asked for", "no", strangers(t, set, strange), true},
		{"we do not trust the server", "no", linksOf(t, strange), false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			server := set
			server.AuthClients = tc.policy
			keys, err := newTLSKeys(server)
			require.NoError(t, err)
			_, serverErr, clientErr := shake(t, keys.forClients(), tc.client())
			require.Equal(t, tc.ok, serverErr == nil && clientErr == nil, "%v, %v", serverErr, clientErr)
		})
	}
	var none *tlsKeys
	require.Nil(t, none.forLinks())
	keys, err := newTLSKeys(set)
	require.NoError(t, err)
	require.Nil(t, keys.forLinks(), "tls-replication is off")
}

// linksOf gives the configuration of outgoing links.
func linksOf(t *testing.T, set conf.TLS) func() *tls.Config {
	set.Replication = true
	keys, err := newTLSKeys(set)
	require.NoError(t, err)
	return keys.forLinks()
}

func withoutCertificate(t *testing.T, set conf.TLS) func() *tls.Config {
	return func() *tls.Config {
		c := linksOf(t, set)().Clone()
		c.Certificates = nil
		return c
	}
}

// strangers trusts our authority and shows a certificate of another.
func strangers(t *testing.T, ours, theirs conf.TLS) func() *tls.Config {
	ours.ClientCertFile, ours.ClientKeyFile = theirs.CertFile, theirs.KeyFile
	return func() *tls.Config {
		c := linksOf(t, ours)().Clone()
		cert := c.Certificates[0]
		// Shown whatever the server asks for.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }
		return c
	}
}

// Rule: R-6: tls-auto-reload-interval sets the time between checks, and a change is confirmed after a second.
func TestTLSReloadInterval(t *testing.T) {
	a, set := tlsFiles(t)
	set.AutoReloadInterval = time.Hour
	keys, err := newTLSKeys(set)
	require.NoError(t, err)
	require.False(t, keys.files.Changed())
	require.Equal(t, time.Hour, keys.nextCheck())
	a.issue(1<<40, set.CertFile, set.KeyFile)
	require.False(t, keys.files.Changed())
	require.Equal(t, time.Second, keys.nextCheck())
	require.True(t, keys.files.Changed())
	require.Equal(t, time.Hour, keys.nextCheck())
}

// Rule: R-6: a file in tls-ca-cert-dir that is overwritten is reloaded, also for the dashboard's queries to peers.
func TestCADirectoryReload(t *testing.T) {
	_, set := tlsFiles(t)
	other, peer := tlsFiles(t)
	peer.AuthClients = "no"
	server, err := newTLSKeys(peer)
	require.NoError(t, err)
	file := set.CACertFile
	set.CACertFile, set.CACertDir, set.Replication = "", filepath.Dir(file), true
	keys, err := newTLSKeys(set)
	require.NoError(t, err)
	client := keys.following()
	require.Error(t, client.VerifyConnection(tls.ConnectionState{Version: tls.VersionTLS13, PeerCertificates: []*x509.Certificate{server.current.Load().server.Certificates[0].Leaf}}))

	require.NoError(t, os.WriteFile(file, append([]byte("# renewed\n"), other.pem...), 0o600))
	require.False(t, keys.files.Changed())
	require.True(t, keys.files.Changed())
	keys.reload(slog.New(slog.DiscardHandler))
	_, serverErr, clientErr := shake(t, server.forClients(), client)
	require.NoError(t, serverErr)
	require.NoError(t, clientErr)
}

// A certificate that changes on disk is used by the next handshake; a broken
// one is not.
//
// Rule: R-6.
func TestTLSReload(t *testing.T) {
	a, set := tlsFiles(t)
	set.AuthClients = "no"
	keys, err := newTLSKeys(set)
	require.NoError(t, err)
	var out bytes.Buffer
	sink := newTestSink(t, &out)
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	serial := func() int64 {
		state, serverErr, clientErr := shake(t, keys.forClients(), &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"})
		require.NoError(t, serverErr)
		require.NoError(t, clientErr)
		return state.PeerCertificates[0].SerialNumber.Int64()
	}
	require.Equal(t, int64(7), serial())

	require.NoError(t, os.WriteFile(set.CertFile, []byte("junk"), 0o600))
	require.False(t, keys.files.Changed(), "the first poll only notices the change")
	require.True(t, keys.files.Pending())
	keys.reload(sink.Logger())
	require.Equal(t, int64(7), serial())

	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { keys.watch(ctx, sink.Logger()); close(done) }()
	a.issue(8, set.CertFile, set.KeyFile)
	current := keys.current.Load()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for limit := time.After(patience); keys.current.Load() == current; {
		select {
		case <-tick.C:
		case <-limit:
			require.Fail(t, "not loaded again")
		}
	}
	stop()
	<-done
	require.Equal(t, int64(8), serial())
	sink.Flush(patience)
	require.Equal(t, []string{
		"# Failed to reload the changed TLS files; keeping the previous certificates: Failed to load certificate: " + set.CertFile + ": no certificate found",
		"* Reloaded the changed TLS files",
	}, logtest.Messages(out.String()))
}

// Rule: C-71: plain and TLS listeners side by side.
func TestTLSListener(t *testing.T) {
	_, set := tlsFiles(t)
	dir, path, port := writeConf(t)
	tlsPort := freePort(t)
	c := start(t, ourselves(dir, path, "--tls-port", fmt.Sprint(tlsPort), "--tls-cert-file", set.CertFile,
		"--tls-key-file", set.KeyFile, "--tls-ca-cert-file", set.CACertFile, "--tls-ciphersuites", "TLS_AES_128_GCM_SHA256", "--tls-dh-params-file", "x"))
	awaitListener(t, port)
	c.awaitLine(tlsDHIgnored) // the log is written in the background
	conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", tlsPort), linksOf(t, set)())
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
	_, err = io.WriteString(conn, "PING\r\n")
	require.NoError(t, err)
	line, err := bufio.NewReader(conn).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "+PONG\r\n", line)
	require.Contains(t, infoOf(t, port), fmt.Sprintf("\r\nlistener0:name=tcp,bind=127.0.0.1,port=%d\r\nlistener2:name=tls,bind=127.0.0.1,port=%d\r\n", port, tlsPort))
}

// fakeFile writes a one-line file; "" gives the path of a missing one.
func fakeFile(t *testing.T, line string) string {
	path := filepath.Join(t.TempDir(), "f")
	if line != "" {
		require.NoError(t, os.WriteFile(path, []byte(line+"\n"), 0o600))
	}
	return path
}
