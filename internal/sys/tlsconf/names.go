package tlsconf

import (
	"crypto/x509"
	"encoding/asn1"
)

var (
	oidCommonName     = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidSubjectAltName = asn1.ObjectIdentifier{2, 5, 29, 17}
)

// uriTag marks a URI among the subject alternative names (RFC 5280, 4.2.1.6).
const uriTag = 6

// UserNames returns the ACL user names that a client certificate offers, in the
// order in which to try them. field is the value of tls-auth-clients-user.
//
// The parsed fields of x509.Certificate would select other users than Redis and
// Valkey do: they hold the last common name instead of the first, and URIs in a
// normalized form.
//
// Rule: R-6.
func UserNames(cert *x509.Certificate, field string) (names []string) {
	switch field {
	case "CN":
		for _, attribute := range cert.Subject.Names {
			if name, ok := attribute.Value.(string); ok && attribute.Type.Equal(oidCommonName) {
				return []string{name}
			}
		}
	case "URI":
		for _, extension := range cert.Extensions {
			var all []asn1.RawValue
			if !extension.Id.Equal(oidSubjectAltName) || !parsed(extension.Value, &all) {
				continue
			}
			for _, name := range all {
				if name.Class == asn1.ClassContextSpecific && name.Tag == uriTag {
					names = append(names, string(name.Bytes))
				}
			}
		}
	}
	return names
}
