package tlsconf

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/wire/certname"
)

// NamesOf returns the names in a server's certificate.
func NamesOf(cert *x509.Certificate) certname.Certificate {
	c := certname.Certificate{DNS: cert.DNSNames, URIs: UserNames(cert, "URI"), CommonNames: UserNames(cert, "CN")}
	for _, ip := range cert.IPAddresses {
		if addr, ok := netip.AddrFromSlice(ip); ok {
			c.IPs = append(c.IPs, addr.Unmap())
		}
	}
	return c
}

// A NameCheck returns an error unless a verified certificate belongs to the server at host:port.
type NameCheck func(c certname.Certificate, address string) error

// WithNameCheck returns a copy of a configuration from Material.Client that also runs check. Each connection
// must use it through ForAddress.
func WithNameCheck(config *tls.Config, check NameCheck) *tls.Config {
	checked := config.Clone()
	checked.VerifyConnection = func(state tls.ConnectionState) error {
		if err := config.VerifyConnection(state); err != nil {
			return err
		}
		return check(NamesOf(state.PeerCertificates[0]), state.ServerName)
	}
	return checked
}

// ForAddress returns the configuration of one connection to host:port, or nil if config is nil.
func ForAddress(config *tls.Config, address string) *tls.Config {
	if config == nil {
		return nil
	}
	one := config.Clone()
	if one.ServerName == "" {
		one.ServerName, _, _ = net.SplitHostPort(address)
	}
	if verify := config.VerifyConnection; verify != nil {
		// crypto/tls reports only the name that it has sent, and it never sends an IP address.
		one.VerifyConnection = func(state tls.ConnectionState) error {
			state.ServerName = address
			return verify(state)
		}
	}
	return one
}

// TargetAt describes a connection to an address that needs no master's listing.
func TargetAt(group, address string) certname.Target {
	host, _, _ := net.SplitHostPort(address)
	return certname.Target{Key: certname.Key{Group: group, Address: strings.ToLower(address)}, Hosts: []string{host}, Standing: certname.Vouched}
}

// maxAddresses bounds an AddressMemory. It is several times the size of the largest cluster.
const maxAddresses = 4096

// AddressMemory applies the rules for names in a process that stores nothing: a proxy, a supervisor or a
// command. The zero value is ready, and safe for concurrent use.
type AddressMemory struct {
	mu        sync.Mutex
	memory    certname.Memory
	isReached map[string]bool // by NoteReplica
}

// NoteReplica records whether a Sentinel is connected to a replica. An address that none has reached may
// belong to another service by now, so its certificate must name it or a known server. a may be nil.
func (a *AddressMemory) NoteReplica(address string, isReached bool) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isReached == nil || len(a.isReached) >= maxAddresses {
		a.isReached = map[string]bool{}
	}
	address = strings.ToLower(address)
	a.isReached[address] = a.isReached[address] || isReached
}

// Check judges a certificate, and remembers one that passes.
//
// Rule: B-127.
func (a *AddressMemory) Check(p certname.Policy, c certname.Certificate, t certname.Target) error {
	return a.CheckAt(0, p, c, t)
}

// CheckAt is Check for a target that has an AliveAt, on the same clock as now.
func (a *AddressMemory) CheckAt(now time.Duration, p certname.Policy, c certname.Certificate, t certname.Target) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.memory == nil || len(a.memory[t.Group]) >= maxAddresses {
		a.memory = certname.Memory{}
	}
	if isReached, isNoted := a.isReached[t.Address]; isNoted && !isReached {
		t.Standing = certname.Unlisted
	}
	err := a.memory.Judge(now, p, c, t)
	if err == nil && !p.IsSet() {
		a.memory.Learn(c, t)
	}
	return err
}
