package web

import (
	"crypto/tls"
	"net/http"

	"gosentinel/internal/sys/httpserve"
)

// TLS returns the configuration for a TLS listener. It offers HTTP/1.1 only, because
// the connection limit relies on one request per connection at a time.
//
// A kubelet has no client certificate, so the handshake only verifies one that is
// presented. Options.RequireCertificate then demands it for each route but the probes.
//
// Rule: O-16.
func TLS(config *tls.Config) *tls.Config {
	config = config.Clone()
	config.NextProtos = []string{"http/1.1"}
	if config.ClientAuth == tls.RequireAndVerifyClientCert {
		config.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if current := config.GetConfigForClient; current != nil {
		config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			c, err := current(hello)
			if c == nil || err != nil {
				return c, err
			}
			return TLS(c), nil
		}
	}
	return config
}

// lacksCertificate reports whether a client certificate is required and r came without one.
func (s *Server) lacksCertificate(r *http.Request) bool {
	if !s.o.RequireCertificate {
		return false
	}
	// r.TLS is not set, because the listener wraps the connection.
	if secure, ok := httpserve.Conn(r).(*tls.Conn); ok {
		return len(secure.ConnectionState().VerifiedChains) == 0
	}
	return true
}
