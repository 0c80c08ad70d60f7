package manual

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// writers are an application that appends numbers to lists, with one client per proxy.
// A client never repeats a write, and reconnects after any error.
type writers struct {
	t    *testing.T
	stop func()

	mu      sync.Mutex
	mode    writeMode
	clients []*writer
}

type writeMode struct {
	password string
	// replicas is how many replicas must confirm a write before it counts as acknowledged.
	replicas int
}

type writer struct {
	key, address string
	tls          *tls.Config

	// The mutex of writers guards these.
	acknowledged []string
	lastMode     writeMode // of the last acknowledged write
	failures     map[string]int
}

func startWriters(d *deployment, password string) *writers {
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	w := &writers{t: d.t, mode: writeMode{password: password}, stop: func() { cancel(); running.Wait() }}
	for _, h := range d.hosts {
		c := &writer{key: "app:" + h.name, address: "127.0.0.1:" + h.proxyPort, tls: d.clientTLS(), failures: map[string]int{}}
		w.clients = append(w.clients, c)
		running.Go(func() { w.run(ctx, c) })
	}
	d.t.Cleanup(func() {
		w.stop()
		for _, c := range w.clients {
			d.t.Logf("%s: %d acknowledged writes; failures: %v", c.key, len(c.acknowledged), c.failures)
		}
	})
	w.progress()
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

func (c *writer) connect(password string) (*testbed.Client, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", c.address, c.tls)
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

func (w *writers) run(ctx context.Context, c *writer) {
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for next := 0; ctx.Err() == nil; <-pace.C {
		mode := w.currentMode()
		client, err := c.connect(mode.password)
		for ; err == nil && ctx.Err() == nil && mode == w.currentMode(); <-pace.C {
			next++
			err = w.write(c, client, strconv.Itoa(next), mode)
		}
		if client != nil {
			client.Close()
		}
		if err != nil {
			w.mu.Lock()
			c.failures[err.Error()]++
			w.mu.Unlock()
		}
	}
}

func (w *writers) write(c *writer, client *testbed.Client, value string, mode writeMode) error {
	if _, err := client.Do("RPUSH", c.key, value); err != nil {
		return err
	}
	if mode.replicas > 0 {
		confirmed, err := client.Do("WAIT", strconv.Itoa(mode.replicas), "1000")
		if err != nil || int(confirmed.Int) < mode.replicas {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.acknowledged, c.lastMode = append(c.acknowledged, value), mode
	return nil
}

func (w *writers) currentMode() writeMode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mode
}

// use reconnects the clients in another mode, and waits until each has written in it.
func (w *writers) use(mode writeMode) {
	w.t.Helper()
	w.mu.Lock()
	w.mode = mode
	w.mu.Unlock()
	w.progress()
}

// progress waits until every proxy has acknowledged further writes.
func (w *writers) progress() {
	w.t.Helper()
	for _, c := range w.clients {
		goal := 0
		fixture.Until(w.t, patience, func() error {
			w.mu.Lock()
			defer w.mu.Unlock()
			if goal == 0 {
				goal = len(c.acknowledged) + 2 // one may have been in flight
			}
			if len(c.acknowledged) < goal || c.lastMode != w.mode {
				return fmt.Errorf("%s acknowledges no writes; failures: %v", c.address, c.failures)
			}
			return nil
		})
	}
}

var loginError = regexp.MustCompile(`WRONGPASS|NOAUTH|NOPERM`)

// verify stops the clients and checks that every acknowledged write was executed exactly once.
func (w *writers) verify() {
	w.t.Helper()
	w.stop()
	for _, c := range w.clients {
		client, err := c.connect(w.mode.password)
		require.NoError(w.t, err)
		list, err := client.Do("LRANGE", c.key, "0", "-1")
		require.NoError(w.t, errors.Join(err, client.Close()))
		stored := map[string]int{}
		for _, value := range testbed.Texts(list) {
			stored[value]++
		}
		for _, value := range c.acknowledged {
			require.Equal(w.t, 1, stored[value], "copies of the acknowledged write %s in %s", value, c.key)
		}
		for failure := range c.failures {
			require.NotRegexp(w.t, loginError, failure)
		}
	}
}
