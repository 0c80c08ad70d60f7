package redial

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"gosentinel/internal/sys/tlsconf"
)

const (
	// lookupPatience bounds a lookup if an earlier result is known. It leaves most of a caller's
	// timeout, which is at least a second, for the connection.
	lookupPatience = 300 * time.Millisecond
	// maxEntries is far above the size of any group.
	maxEntries = 1024
)

// Dialer remembers where each name was last reached. The zero value is ready, and safe for concurrent use.
//
// Rule: M-24.
type Dialer struct {
	mu      sync.Mutex
	reached map[string]string // IP and port, by name and port
}

// Dial connects to host:port, with TLS if config is not nil. The certificate must match the name.
func (d *Dialer) Dial(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	conn, err := d.connect(ctx, host, address)
	if err != nil || config == nil {
		return conn, err
	}
	secure := tls.Client(conn, tlsconf.ForAddress(config, address))
	err = secure.HandshakeContext(ctx)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}

func (d *Dialer) connect(ctx context.Context, host, address string) (net.Conn, error) {
	var dialer net.Dialer
	d.mu.Lock()
	last := d.reached[address]
	d.mu.Unlock()
	if last != "" && !d.resolves(ctx, host) {
		// DNS may only be slow, and the host may have moved, so this attempt must leave time for the usual one.
		conn, err := (&net.Dialer{Timeout: lookupPatience}).DialContext(ctx, "tcp", last)
		if err == nil || errors.Is(err, context.Canceled) {
			return conn, err
		}
	}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		d.remember(address, conn.RemoteAddr().String())
	}
	return conn, err
}

func (d *Dialer) resolves(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupPatience)
	defer cancel()
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	return err == nil
}

func (d *Dialer) remember(address, reached string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reached == nil || len(d.reached) >= maxEntries {
		d.reached = map[string]string{}
	}
	d.reached[address] = reached
}
