// Package tlsconf turns Redis-style TLS settings into crypto/tls configurations.
// The daemon, the proxy and the command line all load their certificates here,
// so they accept the same files and cipher lists and report the same errors.
package tlsconf
