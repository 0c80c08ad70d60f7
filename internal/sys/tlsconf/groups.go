package tlsconf

import (
	"crypto/tls"
	"slices"
	"strings"
)

// groupIDs are the key exchange groups that crypto/tls implements, by OpenSSL's names in lower case.
var groupIDs = map[string]tls.CurveID{
	"prime256v1": tls.CurveP256, "secp256r1": tls.CurveP256, "p-256": tls.CurveP256,
	"secp384r1": tls.CurveP384, "p-384": tls.CurveP384,
	"secp521r1": tls.CurveP521, "p-521": tls.CurveP521,
	"x25519": tls.X25519, "x25519mlkem768": tls.X25519MLKEM768,
	"secp256r1mlkem768": tls.SecP256r1MLKEM768, "secp384r1mlkem1024": tls.SecP384r1MLKEM1024, "mlkem1024": tls.MLKEM1024,
}

// defaultGroups are what the word DEFAULT stands for.
var defaultGroups = []tls.CurveID{tls.X25519MLKEM768, tls.X25519, tls.CurveP256, tls.CurveP384, tls.CurveP521}

// selectGroups applies tls-groups. crypto/tls uses its own order of preference, so OpenSSL's marks for
// tuples (/) and key shares (*) have no effect.
//
// Rule: C-74.
func (m *Material) selectGroups(list string) error {
	if list == "" {
		return nil
	}
	var skipped []string
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ':' || r == '/' || r == ' ' }) {
		name := strings.TrimLeft(entry, "*?-")
		marks := entry[:len(entry)-len(name)]
		id, isKnown := groupIDs[strings.ToLower(name)]
		switch {
		case strings.Contains(marks, "-"):
			m.groups = slices.DeleteFunc(m.groups, func(listed tls.CurveID) bool { return listed == id })
		case name == "DEFAULT":
			m.groups = append(m.groups, defaultGroups...)
		case isKnown:
			m.groups = append(m.groups, id)
		case !strings.Contains(marks, "?"):
			skipped = append(skipped, name)
		}
	}
	if len(m.groups) == 0 {
		return &Error{"Failed to configure TLS groups: " + list, "The list names no group that Go implements. " +
			"Supported groups: X25519MLKEM768:SecP256r1MLKEM768:SecP384r1MLKEM1024:MLKEM1024:X25519:prime256v1:secp384r1:secp521r1"}
	}
	if len(skipped) > 0 {
		m.warn("tls-groups: ignoring %s, which Go does not implement.", strings.Join(skipped, ", "))
	}
	return nil
}
