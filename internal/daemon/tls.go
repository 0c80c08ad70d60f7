package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/sys/filewatch"
	"gosentinel/internal/sys/tlsconf"
)

// Log lines of TLS settings that cannot be used.
//
// Rule: C-73, R-6.
const (
	tlsFailed      = "Failed to configure TLS. Check logs for more info."
	tlsNoCert      = "No tls-cert-file configured!"
	tlsNoKey       = "No tls-key-file configured!"
	tlsNoCA        = "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, tls-replication or tls-auth-clients are enabled!"
	tlsDHIgnored   = "Ignoring tls-dh-params-file: finite-field Diffie-Hellman key exchange is not supported."
	tlsUserIgnored = "tls-auth-clients-user has no effect: with tls-auth-clients no, clients send no certificate."
)

// tlsKeys are the certificates, keys and settings of TLS, for the listener and
// for outgoing links. nil, for a configuration without TLS, is ready for use.
// It is safe for concurrent use.
type tlsKeys struct {
	set     conf.TLS
	files   filewatch.Watcher
	current atomic.Pointer[tlsPair]
	names   *nameGate

	passphrases atomic.Pointer[conf.SecretFiles] // once reloaded, they override those of set
	reloading   sync.Mutex                       // keeps an older result from replacing a newer one
}

// tlsPair is what was made of the files at one moment.
type tlsPair struct {
	server, client *tls.Config
	warnings       []string
}

// loadTLS loads the TLS files if anything uses TLS. An error is an abort.
//
// Rule: C-73.
func (s *startup) loadTLS() error {
	set := *s.set.TLS.WithPassphrases(s.conf.State.SecretFiles)
	if set.Port == 0 && !set.Replication && !set.Cluster {
		return nil
	}
	keys, err := newTLSKeys(set)
	if err != nil {
		var lines abort
		if !errors.As(err, &lines) {
			lines = abort{err.Error()}
		}
		return append(lines, tlsFailed)
	}
	if set.DHParamsFile != "" {
		s.log.Info(tlsDHIgnored)
	}
	keys.current.Load().logWarnings(s.log)
	s.tls = keys
	return nil
}

// newTLSKeys loads the files of set.
func newTLSKeys(set conf.TLS) (*tlsKeys, error) {
	k := &tlsKeys{set: set, files: filewatch.New(set.CertFile, set.KeyFile, set.AltCertFile, set.AltKeyFile, set.ClientCertFile, set.ClientKeyFile, set.CACertFile, set.CACertDir)}
	pair, err := k.load()
	if err != nil {
		return nil, err
	}
	k.current.Store(pair)
	return k, nil
}

// forClients is the configuration of the listener; each handshake uses the
// files as last loaded.
func (k *tlsKeys) forClients() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS10,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return k.current.Load().server, nil
		},
	}
}

// forLinks gives the configuration of each new outgoing link, or nil if they
// use no TLS.
func (k *tlsKeys) forLinks() func() *tls.Config {
	if k == nil || !k.set.Replication {
		return nil
	}
	return func() *tls.Config { return k.current.Load().client }
}

// following returns a client configuration that uses the files as last loaded,
// for callers that keep one configuration. It is nil if links use no TLS.
func (k *tlsKeys) following() *tls.Config {
	current := k.forLinks()
	if current == nil {
		return nil
	}
	c := current().Clone()
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &current().Certificates[0], nil }
	c.VerifyConnection = func(state tls.ConnectionState) error { return current().VerifyConnection(state) }
	if k.names == nil {
		return c
	}
	return tlsconf.WithNameCheck(c, k.names.checkPeer)
}

// expiry is when the certificates in use end.
func (k *tlsKeys) expiry() map[string]time.Time {
	ends := map[string]time.Time{}
	if k == nil {
		return ends
	}
	for use, leaf := range k.leaves() {
		ends[use] = leaf.NotAfter
	}
	return ends
}

// leaves returns the certificates in use, by their use.
func (k *tlsKeys) leaves() map[string]*x509.Certificate {
	leaves := map[string]*x509.Certificate{}
	pair := k.current.Load()
	for use, config := range map[string]*tls.Config{"server": pair.server, "client": pair.client} {
		if len(config.Certificates) > 0 && config.Certificates[0].Leaf != nil {
			leaves[use] = config.Certificates[0].Leaf
		}
		if config.GetCertificate != nil {
			presented, _ := config.GetCertificate(nil) // it selects by the time alone, and cannot fail
			leaves[use] = presented.Leaf
		}
	}
	return leaves
}

// reload reads the files again. On an error what there is stays in use.
//
// Rule: R-6.
func (k *tlsKeys) reload(log *slog.Logger) {
	k.reloading.Lock()
	defer k.reloading.Unlock()
	pair, err := k.load()
	if err != nil {
		log.Warn("Failed to reload the changed TLS files; keeping the previous certificates: " + err.Error())
		return
	}
	k.current.Store(pair)
	log.Info("Reloaded the changed TLS files")
	pair.logWarnings(log)
}

func (p *tlsPair) logWarnings(log *slog.Logger) {
	for _, warning := range p.warnings {
		log.Warn(warning)
	}
}

// load makes both configurations from the settings and files.
func (k *tlsKeys) load() (*tlsPair, error) {
	set := &k.set
	if files := k.passphrases.Load(); files != nil {
		set = set.WithPassphrases(*files)
	}
	if set.CertFile == "" {
		return nil, abort{tlsNoCert}
	}
	if set.KeyFile == "" {
		return nil, abort{tlsNoKey}
	}
	needCA := set.AuthClients != "no" || set.Replication || set.Cluster
	if needCA && set.CACertFile == "" && set.CACertDir == "" {
		return nil, abort{tlsNoCA}
	}
	material, err := tlsconf.Load(TLSSettings(set))
	if failure, ok := errors.AsType[*tlsconf.Error](err); ok {
		return nil, abort(failure.Lines())
	}
	if err != nil {
		return nil, err
	}
	pair := &tlsPair{material.Server(set.AuthClients), material.Client(""), material.Warnings}
	pair.server.SessionTicketsDisabled = !set.SessionCaching
	if certificateUsers(set) != nil && set.AuthClients == "no" {
		pair.warnings = append(pair.warnings, tlsUserIgnored)
	}
	return pair, nil
}

// TLSSettings converts the directives of sentinel.conf for tlsconf.Load.
func TLSSettings(set *conf.TLS) tlsconf.Settings {
	return tlsconf.Settings{
		Server: tlsconf.KeyPair{CertFile: set.CertFile, KeyFile: set.KeyFile, Password: set.KeyFilePass.Reveal()},
		Client: tlsconf.KeyPair{CertFile: set.ClientCertFile, KeyFile: set.ClientKeyFile, Password: set.ClientKeyFilePass.Reveal()},
		CAFile: set.CACertFile, CADir: set.CACertDir,
		Protocols: set.Protocols, Ciphers: set.Ciphers, CipherSuites: set.CipherSuites, Groups: set.Groups,
		Alternative: tlsconf.KeyPair{CertFile: set.AltCertFile, KeyFile: set.AltKeyFile, Password: set.AltKeyFilePass.Reveal()},
	}
}

// certificateUsers is listener.Options.CertificateUsers for tls-auth-clients-user.
func certificateUsers(set *conf.TLS) func(*x509.Certificate) []string {
	field := set.AuthClientsUser
	if field == "" || field == "off" {
		return nil
	}
	return func(cert *x509.Certificate) []string { return tlsconf.UserNames(cert, field) }
}
