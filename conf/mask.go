package conf

import (
	"strings"
	"unicode/utf8"

	"gosentinel/internal/syntax"
)

// mask puts an asterisk for each character of the secrets of the line of a problem,
// and three for a secret in its message.
//
// Rule: O-75.
func (p *Problem) mask() {
	at := wordPlaces(p.Text)
	words := make([]string, len(at))
	for i, w := range at {
		words[i] = p.Text[w[0]:w[1]]
	}
	text := p.Text
	for i := len(at) - 1; i >= 0; i-- {
		if !isSecret(words, i) {
			continue
		}
		from, to := at[i][0], at[i][1]
		text = text[:from] + strings.Repeat("*", utf8.RuneCountInString(words[i])) + text[to:]
		for _, secret := range []string{words[i], strings.Trim(words[i], `"'`)} {
			if secret != "" {
				p.Message = strings.ReplaceAll(p.Message, secret, "***")
			}
		}
	}
	p.Text = text
}

// isSecret tells whether a word of a line, as it is written, is a secret.
func isSecret(words []string, i int) bool {
	name := func(k int) string {
		if k >= len(words) {
			return ""
		}
		return lower(strings.Trim(words[k], `"'`))
	}
	directive := name(0)
	if strings.Contains(words[i], "://") && strings.Contains(words[i], "@") {
		return true // a URL with credentials
	}
	if i == 0 && !strings.HasPrefix(directive, "#") && strings.Contains(directive, "pass") && (strings.Contains(directive, "=") || syntax.InvisibleHint(directive) != "") {
		return true // the name and the value are one word
	}
	if own := name(1); directive == ownPrefix && (i > 1 || i == 1 && strings.ContainsFunc(own, func(r rune) bool { return r == '=' || isGap(r) })) && !strings.HasSuffix(own, "-file") &&
		(strings.Contains(own, "pass") || strings.Contains(own, "secret")) {
		return true // also under a misspelled name
	}
	if i > 0 && !strings.HasPrefix(directive, "#") && !isKnownDirective(directive) {
		// A misspelled directive still carries its secret.
		if strings.Contains(directive, "pass") || strings.Contains(directive, "secret") || strings.HasPrefix(directive, ownPrefix[1:]) {
			return true
		}
		directive = nearSecurityDirective(directive)
	}
	switch directive {
	case "requirepass", "masterauth", "primaryauth", "tls-key-file-pass", "tls-client-key-file-pass":
		return i >= 1
	case "user":
		return i >= 2 && strings.ContainsRune("><#!", rune((strings.TrimLeft(words[i], `"'(`) + " ")[0]))
	case "sentinel":
		return name(1) == "sentinel-pass" && i >= 2 || name(1) == "auth-pass" && i >= 3
	case ownPrefix:
		return name(1) == "hello-secret" && i >= 2 || name(1) == ownProxy && strings.Contains(name(3), "pass") && i >= 4 ||
			name(1) == "cluster-set" && name(3) == "auth-pass" && i >= 4
	}
	return false
}
