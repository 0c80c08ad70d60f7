package cluster

import (
	"strings"

	"gosentinel/replication"
)

// The cluster bus has no password, and admits a peer by its certificate. Most servers share their TLS
// sessions between the client port and the bus, and check no certificate when they resume a session.
//
// Rule: M-106.

// BusTLSSettings are the directives that ReadBusTLS reads.
var BusTLSSettings = []string{"tls-cluster", "tls-auth-clients", "tls-auth-clients-user", "tls-session-caching"}

// BusTLS is the part of a node's configuration that decides which TLS clients its bus admits.
type BusTLS struct {
	usesTLS, cachesSessions, logsInByCertificate bool
	authClients                                  string
}

// Setting is a directive with its value.
type Setting struct{ Name, Value string }

// ReadBusTLS takes a function that returns the value of a directive, or "" for the server's default.
func ReadBusTLS(value func(name string) string) BusTLS {
	word := func(name string) string { return strings.ToLower(value(name)) }
	userField := word("tls-auth-clients-user")
	return BusTLS{
		usesTLS: word("tls-cluster") == "yes", cachesSessions: word("tls-session-caching") != "no",
		logsInByCertificate: userField != "" && userField != "off", authClients: word("tls-auth-clients"),
	}
}

// RequiredSettings keep clients without a certificate off the bus, on every server. Applied in this
// order, they reject no client on the way.
func (b BusTLS) RequiredSettings() []Setting {
	// Without the cache, a port that asks for a certificate ends every handshake that resumes a session.
	noCache := Setting{"tls-session-caching", "no"}
	switch {
	case !b.usesTLS:
		return nil // no certificate guards the bus
	case b.authClients != "no" && b.authClients != "optional":
		return nil // every session began with a certificate that the bus accepts too
	case b.authClients == "optional" && !b.logsInByCertificate:
		// The client port must stop asking, or it would end such handshakes too. The certificate granted nothing there.
		return []Setting{{"tls-auth-clients", "no"}, noCache}
	}
	return []Setting{noCache}
}

// ResumptionWarning tells the operator about RejectsResumingClients.
const ResumptionWarning = "except on Redis 8.12 or later, a node with tls-auth-clients optional and tls-auth-clients-user rejects clients that resume " +
	"a TLS session, to protect its cluster bus; turn session resumption off in the clients, or remove tls-auth-clients-user"

// RejectsResumingClients reports whether RequiredSettings make the client port reject session tickets too,
// on a server that shares its sessions. That port must keep asking for the certificates that log users in.
func (b BusTLS) RejectsResumingClients() bool {
	return b.usesTLS && b.authClients == "optional" && b.logsInByCertificate
}

// IsOpen reports whether a client without a certificate can enter the bus with a session from the client port.
func (b BusTLS) IsOpen(v replication.Version) bool {
	// Redis 8.12 resumes a session only on a port with the same requirement for certificates.
	separatesSessions := !v.Valkey && (v.Major > 8 || (v.Major == 8 && v.Minor >= 12))
	return b.RequiredSettings() != nil && b.cachesSessions && !separatesSessions
}
