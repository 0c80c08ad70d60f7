package tlsconf

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

const badProtocols = "Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'."

// versions is a non-empty set of TLS versions.
type versions []uint16

var versionNames = map[string]uint16{"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

// parseProtocols reads tls-protocols: names separated by blanks, in any case.
//
// Rule: C-74.
func parseProtocols(list string) (v versions, err error) {
	if list == "" {
		return versions{tls.VersionTLS12, tls.VersionTLS13}, nil
	}
	for name := range strings.FieldsSeq(list) {
		v = append(v, versionNames[strings.ToLower(name)])
	}
	if len(v) == 0 || slices.Contains(v, 0) {
		return nil, &Error{Summary: badProtocols}
	}
	return v, nil
}

// check refuses a version in a gap of the set, because crypto/tls only takes a range.
func (v versions) check(state tls.ConnectionState) error {
	if !slices.Contains(v, state.Version) {
		return fmt.Errorf("%s is not in tls-protocols", tls.VersionName(state.Version))
	}
	return nil
}
