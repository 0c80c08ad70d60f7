package transfer

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"gosentinel/internal/rules/membership"
)

// The files, in the master's data directory, with which it connects to a source that uses TLS.
const (
	caFile     = "gosentinel-import-ca.pem"
	clientFile = "gosentinel-import-client.pem"
)

// loginSettings returns the settings with which the master can replicate from the source. local is the
// master, and is needed only if the source has a CA.
//
// Rule: M-43.
func (g *Group) loginSettings(ctx context.Context, o Source, ca *x509.Certificate, local *localServer) ([]setting, error) {
	settings := []setting{{"replica-announce-ip", membership.HiddenHost}, {"masteruser", o.Login.User}, {"masterauth", o.Login.Password}}
	config, err := g.master().settings(ctx)
	if err != nil {
		return nil, err
	}
	if ca == nil {
		if config["tls-replication"] == "yes" {
			settings = append(settings, setting{"tls-replication", "no"})
		}
		return settings, nil
	}
	// A server has one list of CAs, with which it also verifies the group's own hosts.
	var trusted []byte
	if config["tls-ca-cert-file"] != "" {
		trusted, err = os.ReadFile(pathOf(config, "tls-ca-cert-file"))
		if err != nil {
			return nil, err
		}
	}
	caPath, caErr := local.writeFile(caFile, bytes.Join([][]byte{trusted, encodePEM("CERTIFICATE", ca.Raw)}, []byte("\n")))
	settings = append(settings, setting{"tls-ca-cert-file", caPath}, setting{"tls-replication", "yes"})
	hasCertificate := config["tls-cert-file"] != ""
	if hasCertificate && o.ClientCertificate == nil {
		return settings, caErr
	}
	pair, pairErr := encodePair(o.ClientCertificate)
	path, err := local.writeFile(clientFile, pair)
	prefix := "tls-"
	if hasCertificate {
		prefix = "tls-client-"
	}
	return append([]setting{{prefix + "cert-file", path}, {prefix + "key-file", path}}, settings...), errors.Join(caErr, pairErr, err)
}

func (l *localServer) writeFile(name string, content []byte) (string, error) {
	path := filepath.Join(l.config["dir"], name)
	return path, l.copyTo(path, bytes.NewReader(content))
}

func (l *localServer) copyTo(path string, content io.Reader) error {
	err := publish(path, func(out io.Writer) error {
		_, err := io.Copy(out, content)
		return err
	})
	if err != nil {
		return err
	}
	return l.hand(path)
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// encodePair makes up a certificate if pair is nil, because a server without one cannot use TLS at all.
func encodePair(pair *tls.Certificate) ([]byte, error) {
	if pair == nil {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return nil, err
		}
		template := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().Add(importLease)}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			return nil, err
		}
		pair = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	}
	var text []byte
	for _, der := range pair.Certificate {
		text = append(text, encodePEM("CERTIFICATE", der)...)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	return append(text, encodePEM("PRIVATE KEY", key)...), err
}

// removeLoginFiles does nothing on another host than the master's.
func (g *Group) removeLoginFiles(ctx context.Context) {
	local, err := findLocal(ctx, g.servers)
	if err == nil {
		_ = os.Remove(filepath.Join(local.config["dir"], caFile))
		_ = os.Remove(filepath.Join(local.config["dir"], clientFile))
	}
}
