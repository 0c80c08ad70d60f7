package tlsconf

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/sys/readlimit"
)

// Settings are the tls-* directives that describe files and algorithms. Empty
// fields select the defaults.
type Settings struct {
	Server        KeyPair
	Alternative   KeyPair // a second certificate of a listener, for clients that do not support the algorithm of Server
	Client        KeyPair // for outgoing connections; Server is used unless both files are set
	CAFile, CADir string
	CAData        string // further CA certificates, in PEM
	Protocols     string // tls-protocols
	Ciphers       string // tls-ciphers, for TLS 1.2 and older
	CipherSuites  string // tls-ciphersuites, for TLS 1.3
	Groups        string // tls-groups
}

// KeyPair names a certificate and its private key. The zero value means no certificate.
type KeyPair struct {
	CertFile, KeyFile string
	Password          string // of an encrypted key
}

// Error is a setting or file that cannot be used.
type Error struct {
	Summary string // in the words of Redis's log
	Detail  string // the cause and the remedy, if Summary has no room for them
}

// Error joins both parts in one line.
func (e *Error) Error() string { return strings.Join(e.Lines(), ". ") }

// Lines are the log lines for the error.
func (e *Error) Lines() []string {
	if e.Detail == "" {
		return []string{e.Summary}
	}
	return []string{e.Summary, e.Detail}
}

// fileError reports a file that cannot be used, with system errors spelled as by strerror(3).
func fileError(what, path string, cause error) *Error {
	text := readlimit.Reason(cause).Error()
	if errno, ok := errors.AsType[syscall.Errno](cause); ok {
		text = strings.ToUpper(errno.Error()[:1]) + errno.Error()[1:]
	}
	return &Error{Summary: what + ": " + path + ": " + text}
}

// Material is what Load read at one moment. It is immutable.
type Material struct {
	// Warnings describe settings and CA certificates that were ignored. The caller logs them.
	Warnings []string

	server, client []tls.Certificate // at most one each
	interim        []tls.Certificate // of server
	alternative    []tls.Certificate // at most one
	cas            *x509.CertPool    // nil if no CA is configured
	versions       versions
	ciphers        []uint16
	groups         []tls.CurveID
}

// Load reads and checks everything that s names. Errors are of type *Error.
//
// Rule: C-73, R-6.
func Load(s Settings) (*Material, error) {
	m := &Material{}
	var err error
	if m.versions, err = parseProtocols(s.Protocols); err != nil {
		return nil, err
	}
	if err := m.selectCiphers(s.Ciphers); err != nil {
		return nil, err
	}
	if err := m.checkSuites13(s.CipherSuites); err != nil {
		return nil, err
	}
	if err := m.selectGroups(s.Groups); err != nil {
		return nil, err
	}
	if m.server, err = loadKeyPair(s.Server); err != nil {
		return nil, err
	}
	if m.alternative, err = loadAlternative(s.Alternative); err != nil {
		return nil, err
	}
	m.client = slices.Clone(m.server)
	if s.Client.CertFile != "" && s.Client.KeyFile != "" {
		if m.client, err = loadKeyPair(s.Client); err != nil {
			return nil, err
		}
	} else if s.Client.CertFile != "" || s.Client.KeyFile != "" {
		m.warn("tls-client-cert-file and tls-client-key-file are ignored unless both are set.")
	}
	cas, err := m.loadCAs(s.CAFile, s.CADir)
	if err != nil {
		return nil, err
	}
	if s.CAData != "" {
		m.cas = cmp.Or(m.cas, x509.NewCertPool())
		if !m.cas.AppendCertsFromPEM([]byte(s.CAData)) {
			return nil, &Error{Summary: "tls-ca-cert-data has no certificate"}
		}
	}
	for _, own := range [][]tls.Certificate{m.server, m.alternative, m.client} {
		for i := range own {
			completeChain(&own[i], cas)
		}
	}
	if len(m.server) > 0 {
		m.interim = loadInterim(s.Server.CertFile, m.server[0])
	}
	return m, nil
}

func (m *Material) warn(format string, args ...any) {
	m.Warnings = append(m.Warnings, fmt.Sprintf(format, args...))
}

// HasCAs reports whether at least one CA certificate was loaded.
func (m *Material) HasCAs() bool { return m.cas != nil && !m.cas.Equal(x509.NewCertPool()) }

// Server returns the configuration of a listener. authClients is the value of
// tls-auth-clients. Without a configured CA, no client certificate is accepted.
func (m *Material) Server(authClients string) *tls.Config {
	c := m.base(slices.Concat(m.server, m.alternative))
	if m.interim != nil {
		c.Certificates = nil // they would take precedence for a client that sends no server name
		c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			first := m.presented(time.Now())
			if m.alternative != nil && hello != nil && hello.SupportsCertificate(first) != nil && hello.SupportsCertificate(&m.alternative[0]) == nil {
				return &m.alternative[0], nil
			}
			return first, nil
		}
	}
	if c.ClientCAs = m.cas; c.ClientCAs == nil {
		c.ClientCAs = x509.NewCertPool() // nil would select the system trust store
	}
	switch authClients {
	case "no":
		c.ClientAuth = tls.NoClientCert
	case "optional":
		c.ClientAuth = tls.VerifyClientCertIfGiven
	default:
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return c
}

// Client returns the configuration of outgoing connections. It verifies the
// server's chain, but its name only if serverName is set; WithNameCheck adds the
// other rules for names. Without a configured CA it uses
// the system trust store, as redis-cli does; servers must refuse that case.
//
// Rule: B-123.
func (m *Material) Client(serverName string) *tls.Config {
	c := m.UnverifiedClient(serverName)
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if err := m.versions.check(state); err != nil {
			return err
		}
		if len(state.PeerCertificates) == 0 {
			return errors.New("the server has no certificate")
		}
		o := x509.VerifyOptions{Roots: m.cas, Intermediates: x509.NewCertPool(), DNSName: serverName}
		for _, cert := range state.PeerCertificates[1:] {
			o.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(o)
		return err
	}
	return c
}

// UnverifiedClient is Client without any check of the server's certificate.
func (m *Material) UnverifiedClient(serverName string) *tls.Config {
	c := m.base(m.client)
	c.ServerName, c.InsecureSkipVerify = serverName, true
	return c
}

func (m *Material) base(own []tls.Certificate) *tls.Config {
	return &tls.Config{
		Certificates:     own,
		MinVersion:       slices.Min(m.versions),
		MaxVersion:       slices.Max(m.versions),
		CipherSuites:     m.ciphers,
		CurvePreferences: m.groups,
		VerifyConnection: m.versions.check,
	}
}
