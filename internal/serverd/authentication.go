package serverd

import (
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
)

// removedAuthentication returns the directives through which s admits a client without a credential
// that the running server requires. Such a client would stay connected after the file is corrected.
//
// Rule: M-70.
func (s *Settings) removedAuthentication(running *Settings) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(running.lines)) {
		if strings.HasPrefix(name, "user ") && s.needsNoPassword(name) && !running.needsNoPassword(name) {
			names = append(names, name)
		}
	}
	// A line for the default user overrides requirepass.
	wasOverridden := running.lines[defaultUser] != nil && s.lines[defaultUser] != nil
	if running.lastValue("requirepass") != "" && !wasOverridden && s.needsNoPassword(defaultUser) {
		names = append(names, "requirepass")
	}
	usesTLS := running.config.value("tls-cert-file") != ""
	if usesTLS && running.needsCertificate() && !s.needsCertificate() {
		names = append(names, "tls-auth-clients")
	}
	return names
}

// defaultUser is the directive for the user that a new connection has.
const defaultUser = "user default"

func (s *Settings) needsNoPassword(userDirective string) bool {
	lines := s.lines[userDirective]
	if lines == nil {
		return userDirective == defaultUser && s.lastValue("requirepass") == ""
	}
	// Redis 6.2 accepts several lines for one user.
	return slices.ContainsFunc(lines, func(rules []string) bool { return acl.ReadServerUser(rules).NeedsNoPassword() })
}

func (s *Settings) needsCertificate() bool {
	value := s.lastValue("tls-auth-clients")
	return value == "" || strings.EqualFold(value, "yes")
}

func (s *Settings) lastValue(name string) string {
	lines := s.lines[name]
	if lines == nil {
		return ""
	}
	return strings.Join(lines[len(lines)-1], " ")
}
