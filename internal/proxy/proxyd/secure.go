package proxyd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/sys/redial"
	"gosentinel/internal/sys/tlsconf"
)

const secureTimeout = time.Second // for a TCP connection, including a Sentinel's TLS handshake

// keys are the certificates and the login for connections, by the newest settings.
type keys struct {
	now   atomic.Pointer[configs]
	login atomic.Pointer[serverLogin] // read for each new connection
	gate  *certificateGate            // nil if the client certificate is the proxy's own

	id        string // in the proxy's Announcement
	report    loginReport
	sentinels redial.Dialer
	names     serverNames
	// networkAddresses returns the addresses of this host that a loopback server takes for remote ones.
	networkAddresses func(server netip.Addr) []netip.Addr
}

// configs are for each kind of connection; nil is for plain ones.
//
// Rule: P-100.
type configs struct {
	clients, master, sentinels *tls.Config
	warnings                   []string
}

// newConfigs reads the files of the settings. An error says which one cannot be used.
func newConfigs(set *TLS) (*configs, error) {
	material, err := tlsconf.Load(set.Settings)
	if err != nil {
		return nil, err
	}
	// The system trust store is no fallback: without a setting for names, any public certificate could pass.
	if option := set.needsCA(); option != "" && set.CAFile+set.CADir+set.CAData == "" {
		return nil, errors.New(option + " needs tls-ca-cert-file or tls-ca-cert-dir")
	}
	k := &configs{warnings: append(material.Warnings, set.Names.Warnings()...)}
	if set.listenOption() != "" {
		k.clients = material.Server(set.Clients)
		k.clients.DynamicRecordSizingDisabled = true
	}
	others := material.Client("")
	others.DynamicRecordSizingDisabled = true
	if set.ClientData != "" && set.Client.CertFile == "" {
		pair, err := tls.X509KeyPair([]byte(set.ClientData), []byte(set.ClientData))
		if err != nil {
			return nil, fmt.Errorf("tls-client-data needs a certificate and its key: %w", err)
		}
		others.Certificates = []tls.Certificate{pair}
	}
	if set.Master {
		k.master = others
	}
	if set.Others {
		k.sentinels = others
	}
	return k, nil
}

// needsCA names an option that makes the proxy verify certificates, or returns "".
func (t *TLS) needsCA() string {
	switch {
	case t.listenOption() != "" && t.Clients != "no":
		return t.listenOption() + " without 'tls-auth-clients no'"
	case t.Master:
		return "tls-master"
	case t.Others:
		return "tls-sentinel"
	}
	return ""
}

func (k *configs) logWarnings(log *slog.Logger) {
	for _, warning := range k.warnings {
		log.Warn(warning)
	}
}

// dialMaster is engine.Options.Dial.
func (k *keys) dialMaster(to netip.AddrPort) (sockets.Socket, error) {
	s, err := sockets.Dial(to)
	config := k.forClients(to)
	if err == nil && config != nil {
		s = s.Encrypt(tls.Client, tlsconf.ForAddress(config, to.String()))
	}
	return s, err
}

// forClients returns the configuration of a connection that carries client commands, or nil for plain TCP.
func (k *keys) forClients(to netip.AddrPort) *tls.Config {
	config := k.now.Load().master
	if config != nil && k.gate != nil {
		return k.gate.restrict(config, to)
	}
	return config
}

// dialSentinel connects to a Sentinel.
func (k *keys) dialSentinel(ctx context.Context, addr string) (net.Conn, error) {
	ctx, end := context.WithTimeout(ctx, secureTimeout)
	defer end()
	return k.sentinels.Dial(ctx, addr, k.now.Load().sentinels)
}

// dial connects to a server, with TLS if config is not nil. The handshake has its own timeout,
// because it waits for the server's event loop, while the host's kernel accepts the connection.
func (k *keys) dial(ctx context.Context, addr string, config *tls.Config, timeout time.Duration) (net.Conn, error) {
	return dialFrom(ctx, nil, addr, config, timeout)
}

// dialFrom lets the kernel choose the source address if source is nil.
func dialFrom(ctx context.Context, source net.Addr, addr string, config *tls.Config, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: min(timeout, secureTimeout), LocalAddr: source}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil || config == nil {
		return conn, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	secure := tls.Client(conn, tlsconf.ForAddress(config, addr))
	err = secure.HandshakeContext(ctx)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return secure, nil
}
