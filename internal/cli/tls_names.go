package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"gosentinel/internal/survey"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/syntax"
)

// namePolicy returns the flags about names in certificates, or else the settings of --config and the profile.
func (r *reach) namePolicy() (p certname.Policy, err error) {
	if r.verifyHostnames != "" {
		if p.Hostnames, err = syntax.Choice(r.verifyHostnames, certname.Yes, certname.No, certname.Auto); err != nil {
			return p, fmt.Errorf("--tls-verify-hostnames: %w", err)
		}
	}
	if r.noVerifyHostname {
		p.Hostnames = certname.No
	}
	p.Expected = strings.Fields(r.expectedNames)
	if len(p.Expected) > 1 && slices.ContainsFunc(p.Expected, certname.IsIP) {
		return p, errors.New("--tls-expected-peer-name: expected DNS names, or a single IP address")
	}
	if p.Hostnames == "" && len(p.Expected) == 0 {
		p = r.configNames
		p.Members = slices.Concat(p.Members, r.profileNames)
	}
	return p, nil
}

// withNameCheck returns the configuration that verifies chains and names.
//
// Rule: B-125, B-127.
func (r *reach) withNameCheck(material *tlsconf.Material) (*tls.Config, error) {
	policy, err := r.namePolicy()
	if err != nil {
		return nil, err
	}
	// As in redis-cli, --sni replaces the address, and --tls-expected-peer-name replaces both.
	if r.sni != "" && r.expectedNames == "" && policy.Hostnames != certname.No {
		return material.Client(r.sni), nil
	}
	// The address of the Sentinel that --config describes is a loopback or bind address, which is not announced.
	own := ""
	if r.configState != nil && r.socket == "" && r.uri == "" && len(r.sentinels) == 0 && !r.hasHostFlag && len(r.targets) == 1 {
		own = r.targets[0]
	}
	memory := cmp.Or(r.certificates, new(tlsconf.AddressMemory))
	config := tlsconf.WithNameCheck(material.Client(""), func(c certname.Certificate, address string) error {
		if own != "" && address == own || strings.HasPrefix(address, "/") {
			return nil
		}
		return memory.Check(policy, c, tlsconf.TargetAt("", address))
	})
	config.ServerName = r.sni
	return config, nil
}

// verifyForClient checks the names in a server's certificate before redis-cli logs in there, because only
// its newest releases do. Those expect the dialled host, so it returns the option that gives them another name.
func (r *reach) verifyForClient(ctx context.Context, address string) (options []string, err error) {
	host, _, notTCP := net.SplitHostPort(address)
	if !r.tls || r.insecure || notTCP != nil {
		return nil, nil
	}
	config, err := r.secure()
	if err != nil {
		return nil, nil // the client reports an unusable file, and may be able to read it
	}
	asker := survey.New(survey.Options{TLS: config})
	defer asker.Close()
	leaf, err := asker.Certificate(ctx, address)
	if errors.As(err, new(certname.Mismatch)) {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	// The client reports any other failure itself.
	if leaf == nil || r.sni != "" || len(leaf.DNSNames) == 0 || tlsconf.NamesOf(leaf).Names(host) {
		return nil, nil
	}
	return []string{"--sni", leaf.DNSNames[0]}, nil
}
