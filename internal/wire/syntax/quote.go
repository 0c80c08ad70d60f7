package syntax

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"gosentinel/internal/wire/resp"
)

// isBare reports whether neither a shell nor Redis gives any character of text a special meaning.
func isBare(text string) bool {
	const bare = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@%"
	return text != "" && strings.Trim(text, bare) == ""
}

// isUnprintable reports whether a terminal or JSON would not pass r on unchanged.
func isUnprintable(r rune) bool {
	return unicode.IsControl(r) || r == utf8.RuneError
}

// ShellWord quotes text so that a POSIX shell passes it as one argument, unchanged.
//
// Rule: O-130.
func ShellWord(text string) string {
	if isBare(text) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\'':
			b.WriteString(`'\''`)
		case isUnprintable(r):
			for _, c := range []byte(text[:size]) {
				fmt.Fprintf(&b, `'"$(printf '\%03o')"'`, c)
			}
		default:
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return "'" + b.String() + "'"
}

// RedisWord quotes text as one argument at the prompt of redis-cli or in a configuration file.
// Operators also paste such commands after "redis-cli" in a shell, so the result never lets a shell
// run any part of text, and a shell reads it as text unless it needs escapes.
//
// Rule: O-130.
func RedisWord(text string) string {
	if isBare(text) {
		return text
	}
	needsEscapes := strings.Contains(text, "'") || strings.HasSuffix(text, `\`) || strings.ContainsFunc(text, isUnprintable)
	if !needsEscapes {
		return "'" + text + "'"
	}
	// A shell expands these characters between double quotes.
	return strings.NewReplacer("$", `\x24`, "`", `\x60`, "!", `\x21`).Replace(resp.Quote(text))
}

// LiteralPattern returns the glob pattern that matches only text.
func LiteralPattern(text string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(text)
}
