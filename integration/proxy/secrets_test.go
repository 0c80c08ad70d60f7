package proxy

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// replaceFile changes a file atomically, as a secret manager does.
func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path+".new", []byte(text), 0o600))
	require.NoError(t, os.Rename(path+".new", path))
}

// succeeds waits until a command gets no error on a new connection.
func succeeds(t *testing.T, addr, pass string, command ...string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		_, err := testbed.Do(addr, pass, command...)
		return err
	})
}

// requireNotWritten checks that no file below dir has a secret or its ACL hash.
func requireNotWritten(t *testing.T, dir string, secrets ...string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		for _, secret := range secrets {
			require.False(t, strings.Contains(string(content), secret), "%s has %s", path, secret)
			require.False(t, strings.Contains(string(content), fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))), "%s has the hash of %s", path, secret)
		}
		return err
	}))
}

// The files get the new passwords before the server does, which must not make it look down.
//
// Rule: C-160, P-3, P-8.
func TestPasswordFilesRotate(t *testing.T) {
	t.Parallel()
	bed, dir := fixture.Bed(t), t.TempDir()
	peerFile, serverFile := filepath.Join(dir, "peer"), filepath.Join(dir, "server")
	replaceFile(t, peerFile, "old-peer\n")
	replaceFile(t, serverFile, "old-server\r\n")
	r, err := bed.Redis("redis", testbed.RedisOptions{})
	require.NoError(t, err)
	admin, err := r.Dial()
	require.NoError(t, err)
	defer admin.Close()
	text(t, admin, "CONFIG", "SET", "requirepass", "old-server")
	embedded, standalone, trace := loopback(bed.Port()), loopback(bed.Port()), filepath.Join(bed.Dir, "trace")
	var sentinels []*testbed.Sentinel
	for i, more := range [][]string{{"#gosentinel proxy app listen " + embedded, "#gosentinel proxy app master mm"},
		{"#gosentinel trace " + trace, "sentinel state-config-file " + filepath.Join(bed.Dir, "state")}} {
		s, err := bed.PrepareSentinel("s"+strconv.Itoa(i), testbed.SentinelOptions{Lines: append(more, "sentinel monitor mm 127.0.0.1 "+strconv.Itoa(r.Port)+" 2",
			"#gosentinel requirepass-file "+peerFile, "#gosentinel auth-pass-file mm "+serverFile)})
		require.NoError(t, err)
		s.Pass = "old-peer"
		require.NoError(t, s.Up())
		sentinels = append(sentinels, s)
	}
	p := fixture.Proxy(t, bed, "proxy", standalone, "mm", sentinels, "--sentinel-pass-file", peerFile)
	fixture.Until(t, patience, func() error { return errors.Join(sentinels[0].Sees("mm", 0, 1), sentinels[1].Sees("mm", 0, 1)) })

	replaceFile(t, peerFile, "new-peer\n")
	replaceFile(t, serverFile, "new-server\n")
	fixture.Logged(t, p, "reloaded sentinel-pass-file")
	for _, s := range sentinels {
		fixture.Logged(t, s.Process, "Reloaded requirepass-file")
		fixture.Logged(t, s.Process, "replies to AUTH with an error: WRONGPASS")
		require.NotContains(t, s.Tail(1<<20), "replies to PING with an error")
		_, err = s.Do("PING")
		require.ErrorContains(t, err, "WRONGPASS")
		s.Pass = "new-peer"
		_, err = s.Do("SENTINEL", "SET", "mm", "auth-pass", "x")
		require.ErrorContains(t, err, "comes from auth-pass-file")
	}
	text(t, admin, "CONFIG", "SET", "requirepass", "new-server")
	fixture.Logged(t, sentinels[0].Process, "127.0.0.1 "+strconv.Itoa(r.Port)+" no longer replies to AUTH with an error")

	replaceFile(t, peerFile, "")
	fixture.Logged(t, p, "cannot reload sentinel-pass-file; keeping the previous password")
	text(t, admin, "CLIENT", "KILL", "TYPE", "normal")
	for _, s := range sentinels {
		fixture.Logged(t, s.Process, "Cannot reload requirepass-file; keeping the previous password")
		_, err = testbed.Do(s.Addr(), "", "PING")
		require.ErrorContains(t, err, "NOAUTH")
		succeeds(t, s.Addr(), "new-peer", "CLIENT", "KILL", "TYPE", "normal")
		succeeds(t, s.Addr(), "new-peer", "CLIENT", "KILL", "TYPE", "pubsub")
		succeeds(t, s.Addr(), "new-peer", "SENTINEL", "FLUSHCONFIG")
	}
	for _, addr := range []string{embedded, standalone} {
		succeeds(t, addr, "new-server", "SET", "key", "value")
		_, err = testbed.Do(addr, "", "GET", "key")
		require.ErrorContains(t, err, "NOAUTH")
	}
	succeeds(t, sentinels[0].Addr(), "new-peer", "SENTINEL", "CKQUORUM", "mm")
	for _, s := range sentinels {
		require.True(t, s.Stop(patience))
	}
	requireNotWritten(t, bed.Dir, "old-peer", "new-peer", "old-server", "new-server")
	out, err := exec.Command(bed.Programs.Ours, "replay", trace).CombinedOutput()
	require.NoError(t, err, "%s", out[max(0, len(out)-2000):])
}

// encryptKey writes an encrypted copy of a private key.
func encryptKey(t *testing.T, from, to, passphrase string) {
	t.Helper()
	plain, err := os.ReadFile(from)
	require.NoError(t, err)
	block, _ := pem.Decode(plain)
	//lint:ignore SA1019 the standard library writes no other encrypted format
	block, err = x509.EncryptPEMBlock(rand.Reader, block.Type, block.Bytes, []byte(passphrase), x509.PEMCipherAES256)
	require.NoError(t, err)
	replaceFile(t, to, string(pem.EncodeToMemory(block)))
}

// Rule: P-3, C-160.
func TestEmbeddedProxyInheritsTLSAndACL(t *testing.T) {
	t.Parallel()
	bed, dir := fixture.Bed(t), t.TempDir()
	cert, key := fixture.Certificate(t)
	encrypted, phrase, peer := filepath.Join(dir, "key"), filepath.Join(dir, "phrase"), filepath.Join(dir, "peer")
	encryptKey(t, key, encrypted, "first")
	replaceFile(t, phrase, "first\n")
	replaceFile(t, peer, "peer-secret\n")
	serverPort, plain, secure := strconv.Itoa(bed.Port()), loopback(bed.Port()), loopback(bed.Port())
	files := []string{"tls-cert-file " + cert, "tls-ca-cert-file " + cert}
	r, err := bed.Redis("redis", testbed.RedisOptions{Lines: slices.Concat(files, []string{"tls-key-file " + key, "tls-port " + serverPort,
		"user sentinel on >sentinel-secret ~* &* +@all"})})
	require.NoError(t, err)
	s, err := bed.PrepareSentinel("sentinel", testbed.SentinelOptions{Lines: slices.Concat(files, []string{
		"port 0", "tls-port " + strconv.Itoa(bed.Port()), "tls-replication yes", "tls-key-file " + encrypted, "#gosentinel tls-key-file-pass-file " + phrase,
		"user default off", "user peer on &* +@all", "#gosentinel user-pass-file peer " + peer, "sentinel sentinel-user peer", "#gosentinel sentinel-pass-file " + peer,
		"sentinel monitor mm 127.0.0.1 " + serverPort + " 1", "sentinel auth-user mm sentinel", "sentinel auth-pass mm sentinel-secret",
		"#gosentinel proxy plain listen " + plain, "#gosentinel proxy plain master mm",
		"#gosentinel proxy secure tls-listen " + secure, "#gosentinel proxy secure master mm",
	})})
	require.NoError(t, err)
	require.NoError(t, s.Launch())

	// So far the certificate alone opens the server, so only clients that have one may get through.
	pair, err := tls.LoadX509KeyPair(cert, key)
	require.NoError(t, err)
	fixture.Logged(t, s.Process, "Proxy secure: routing to master")
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", secure, &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true})
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write(resp.AppendCommand(nil, "SET", "verified", "1"))
	require.NoError(t, err)
	fixture.Until(t, patience, func() error {
		if v, err := r.Do("EXISTS", "verified"); err != nil || v.Int != 1 {
			return errors.Join(err, errors.New("the write has not arrived"))
		}
		return nil
	})
	unverified, err := testbed.Dial(plain, "")
	require.NoError(t, err)
	require.NoError(t, unverified.Send("SET", "unverified", "1"))
	fixture.Logged(t, s.Process, "Proxy plain: not presenting the Sentinel's certificate")
	require.NoError(t, unverified.Close())

	_, err = r.Do("CONFIG", "SET", "requirepass", "app-secret")
	require.NoError(t, err)
	succeeds(t, plain, "app-secret", "SET", "key", "value")
	_, err = testbed.Do(plain, "", "GET", "key")
	require.ErrorContains(t, err, "NOAUTH")
	v, err := testbed.Do(plain, "app-secret", "EXISTS", "unverified")
	require.NoError(t, err)
	require.Zero(t, v.Int)

	encryptKey(t, key, encrypted, "second")
	replaceFile(t, phrase, "second\n")
	fixture.Logged(t, s.Process, "Reloaded the changed TLS files")
	fixture.Logged(t, s.Process, "Proxy plain: configuration reloaded")
}

// Rule: P-3.
func TestEmbeddedProxyInheritsClusterNodes(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0, 1}}})
	require.NoError(t, err)
	defer c.Events.Close()
	master, seed, addr := c.Nodes[0], c.Nodes[1], loopback(bed.Port())
	s, err := bed.Sentinel("watcher", testbed.SentinelOptions{Lines: []string{fmt.Sprintf("#gosentinel cluster drx %s %d 1", seed.Redis.Host, seed.Port),
		"#gosentinel proxy app listen " + addr, "#gosentinel proxy app cluster drx"}})
	require.NoError(t, err)
	succeeds(t, addr, "", "SET", "key", "1")
	fixture.Until(t, patience, func() error {
		if file, err := s.File(); err != nil || !strings.Contains(file, master.ID) {
			return errors.Join(err, errors.New("the shard is not saved yet"))
		}
		return nil
	})
	require.True(t, s.Stop(patience))
	seed.Kill()
	require.NoError(t, s.Up())
	succeeds(t, addr, "", "SET", "key", "2")
}

// Rule: P-9.
func TestProxyLogsWhyASentinelIsUnusable(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	cert, key := fixture.Certificate(t)
	tlsPort := bed.Port()
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Pass: "secret", Lines: []string{"tls-port " + strconv.Itoa(tlsPort),
		"tls-cert-file " + cert, "tls-key-file " + key, "tls-ca-cert-file " + cert, "user limited on >secret +@all resetchannels"}})
	require.NoError(t, err)
	for i, tc := range []struct{ want, options string }{
		{"connection refused", loopback(bed.Port())},
		{"the server requires TLS", loopback(tlsPort)},
		{"requires a client certificate", loopback(tlsPort) + " --tls-sentinel yes --tls-ca-cert-file " + cert},
		{"authentication to Sentinel failed", s.Addr() + " --sentinel-pass wrong"},
		{"permission denied", s.Addr() + " --sentinel-pass secret --sentinel-user limited"},
		{"Sentinel does not monitor mm", s.Addr() + " --sentinel-pass secret"},
	} {
		p := fixture.ProxyWith(t, bed, "proxy"+strconv.Itoa(i), loopback(bed.Port()), strings.Fields("--master mm --sentinel "+tc.options)...)
		fixture.Logged(t, p, tc.want)
	}
}

// Rule: C-160, G-90.
func TestHelloSecretFileIsReloaded(t *testing.T) {
	t.Parallel()
	bed, dir := fixture.Bed(t), t.TempDir()
	r, err := bed.Redis("redis", testbed.RedisOptions{})
	require.NoError(t, err)
	var sentinels []*testbed.Sentinel
	for _, name := range []string{"a", "b"} {
		replaceFile(t, filepath.Join(dir, name), "the-hello-secret-of-"+name)
		s, err := bed.Sentinel(name, testbed.SentinelOptions{Lines: []string{"sentinel monitor mm 127.0.0.1 " + strconv.Itoa(r.Port) + " 2",
			"#gosentinel hello-auth require", "#gosentinel hello-secret-file " + filepath.Join(dir, name)}})
		require.NoError(t, err)
		sentinels = append(sentinels, s)
	}
	fixture.Logged(t, sentinels[0].Process, "signature is invalid")
	replaceFile(t, filepath.Join(dir, "a"), "the-hello-secret-of-a\nthe-hello-secret-of-b\n")
	fixture.Until(t, patience, func() error { return sentinels[0].Sees("mm", 0, 1) })
	require.NoError(t, sentinels[1].Sees("mm", 0, 0), "the first secret still signs")
}
