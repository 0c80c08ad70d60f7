package proxyd

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/proxy/engine"
)

// verdictLifetime is how long a server's treatment of the certificate is assumed not to change.
const verdictLifetime = 2 * time.Second

// certificateGate decides whether connections that carry client commands may present a
// certificate that belongs to the parent Sentinel. Where a certificate alone grants access,
// presenting it would pass that access to clients that have proved nothing.
//
// Rule: P-3.
type certificateGate struct {
	keys     *keys
	log      *slog.Logger
	verified bool // every listener requires a client certificate

	mu       sync.Mutex
	verdicts map[netip.AddrPort]*verdict
}

// verdict is the last decision about one server.
type verdict struct {
	mu      sync.Mutex // held during a probe, so that concurrent handshakes share it
	at      time.Time  // zero until a probe has succeeded
	refusal string     // why the certificate is withheld; "" if it is not
}

func newCertificateGate(set *Settings, keys *keys, log *slog.Logger) *certificateGate {
	verified := len(set.Listen)+len(set.ReadOnly) == 0 && set.TLS.Clients == "yes"
	return &certificateGate{keys: keys, log: log, verified: verified, verdicts: map[netip.AddrPort]*verdict{}}
}

// restrict returns config for one connection. The decision is made during the handshake, which has
// its own goroutine, and only if the server requests a certificate.
func (g *certificateGate) restrict(config *tls.Config, to netip.AddrPort) *tls.Config {
	restricted := config.Clone()
	restricted.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		allowed, err := g.allows(config, to)
		if !allowed || len(config.Certificates) == 0 {
			return &tls.Certificate{}, err
		}
		return &config.Certificates[0], nil
	}
	return restricted
}

func (g *certificateGate) allows(config *tls.Config, to netip.AddrPort) (bool, error) {
	g.mu.Lock()
	v := g.verdicts[to]
	if v == nil {
		if len(g.verdicts) >= nodesMost {
			clear(g.verdicts) // most are of servers that are gone
		}
		v = &verdict{}
		g.verdicts[to] = v
	}
	g.mu.Unlock()

	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.at) >= verdictLifetime {
		refusal, err := g.probe(config, to)
		if err != nil {
			return false, err
		}
		if refusal != "" && refusal != v.refusal {
			g.log.Warn("not presenting the Sentinel's certificate on behalf of clients: "+refusal, "address", to.String())
		}
		v.at, v.refusal = time.Now(), refusal
	}
	return v.refusal == "", nil
}

// probe finds out what the certificate grants without a password, and returns why clients must
// not get that, or "".
func (g *certificateGate) probe(config *tls.Config, to netip.AddrPort) (refusal string, err error) {
	conn, err := g.keys.dial(context.Background(), to.String(), config, engine.SlowServerTimeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	c := &asker{conn: conn, patience: engine.SlowServerTimeout}
	v, err := c.do("PING")
	switch {
	case c.broken:
		return "", err
	case strings.HasPrefix(v.Str, "NOAUTH"):
		return "", nil
	case strings.HasPrefix(v.Str, "ERR max number of clients"):
		return "", err
	case !g.verified:
		return "the server needs no password with it, and the proxy accepts clients without a certificate; " +
			"require a password on the server, use only tls-listen, or set the proxy's tls-cert-file and tls-key-file", nil
	}
	v, err = c.do("ACL", "WHOAMI")
	if c.broken {
		return "", err
	}
	// Servers that map certificates to users also name the user in NOPERM.
	if err == nil && v.Str != "default" || strings.HasPrefix(v.Str, "NOPERM User ") && !strings.HasPrefix(v.Str, "NOPERM User default ") {
		return "the server logs it in as an ACL user; set the proxy's tls-cert-file and tls-key-file", nil
	}
	return "", nil
}
