package manual

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

// writers are an application that appends numbers to lists, with one client per proxy.
// A client never repeats a write, and reconnects after any error.
type writers struct {
	t       *testing.T
	proxies []string
	tls     *tls.Config
	current testbed.Writers // one per proxy
	all     testbed.Writers // including the stopped writers of earlier modes
}

type writeMode struct {
	password string
	// replicas is how many replicas must confirm a write before it counts as acknowledged.
	replicas int
}

func startWriters(d *deployment, password string) *writers {
	w := &writers{t: d.t, tls: d.clientTLS()}
	for _, h := range d.hosts {
		w.proxies = append(w.proxies, "127.0.0.1:"+h.proxyPort)
	}
	d.t.Cleanup(func() {
		w.all.Stop()
		failures := map[string]int{}
		for _, a := range w.all.Failures() {
			failures[a.Err.Error()]++
		}
		d.t.Logf("%d acknowledged writes; failures: %v", w.all.Count(), failures)
	})
	w.use(writeMode{password: password})
	return w
}

// clientTLS presents the security guide's certificate, and verifies the name as an application would.
func (d *deployment) clientTLS() *tls.Config {
	pair, err := tls.LoadX509KeyPair(filepath.Join(d.bed.Dir, "node.crt"), filepath.Join(d.bed.Dir, "node.key"))
	require.NoError(d.t, err)
	ca, err := os.ReadFile(filepath.Join(d.bed.Dir, "ca.crt"))
	require.NoError(d.t, err)
	roots := x509.NewCertPool()
	require.True(d.t, roots.AppendCertsFromPEM(ca))
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}
}

func (w *writers) connect(address, password string) (*testbed.Client, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", address, w.tls)
	if err != nil {
		return nil, err
	}
	client := testbed.NewClient(conn)
	client.Timeout = patience
	if _, err := client.Do("AUTH", "app", password); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return client, nil
}

var errUnconfirmed = errors.New("too few replicas confirmed the write")

func (mode writeMode) write(c *testbed.Client, key string, number int) (acknowledged int, err error) {
	_, err = c.Do("RPUSH", key, strconv.Itoa(number))
	if err != nil {
		return 0, err
	}
	if mode.replicas == 0 {
		return 1, nil
	}
	confirmed, err := c.Do("WAIT", strconv.Itoa(mode.replicas), "1000")
	if err != nil {
		return 0, err
	}
	if int(confirmed.Int) < mode.replicas {
		return 0, errUnconfirmed
	}
	return 1, nil
}

// use replaces the clients with ones in another mode, and waits until each has written.
func (w *writers) use(mode writeMode) {
	w.t.Helper()
	w.current.Stop()
	w.current = nil
	for _, address := range w.proxies {
		key := fmt.Sprintf("app:writer%d", len(w.all))
		writer := testbed.StartWriter(testbed.WriterOptions{
			Key:            key,
			Connect:        func() (*testbed.Client, error) { return w.connect(address, mode.password) },
			Write:          func(c *testbed.Client, number int) (int, error) { return mode.write(c, key, number) },
			KeepConnection: func(err error) bool { return errors.Is(err, errUnconfirmed) },
			Pace:           10 * time.Millisecond,
		})
		w.current = append(w.current, writer)
		w.all = append(w.all, writer)
	}
	w.progress()
}

// progress waits until every proxy has acknowledged further writes.
func (w *writers) progress() {
	w.t.Helper()
	require.NoError(w.t, w.current.AwaitProgress(1, patience))
}

var loginError = regexp.MustCompile(`WRONGPASS|NOAUTH|NOPERM`)

// verify stops the clients and checks that every acknowledged write was executed exactly once.
func (w *writers) verify() {
	w.t.Helper()
	w.all.Stop()
	for _, writer := range w.current {
		client, err := writer.Connect()
		require.NoError(w.t, err)
		lost, err := w.all.Lost(client)
		require.NoError(w.t, errors.Join(err, client.Close()))
		require.Empty(w.t, lost, "acknowledged writes lost")
	}
	for _, a := range w.all.Failures() {
		require.NotRegexp(w.t, loginError, a.Err.Error())
	}
}
