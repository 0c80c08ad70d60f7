package escape

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// sequenceLen is the length of an escape sequence such as `\xe9`.
const sequenceLen = 4

// Encode returns s as valid UTF-8. Each byte that is not part of a UTF-8 character
// becomes `\xNN`. A backslash becomes `\x5c` only where Decode would otherwise
// read it as such a sequence, so all other text is unchanged and distinct inputs
// have distinct results.
//
// Rule: O-26a.
func Encode(s string) string {
	if utf8.ValidString(s) && !strings.Contains(s, `\x`) {
		return s
	}
	out := make([]byte, 0, len(s)+sequenceLen)
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if _, ambiguous := sequence(s); ambiguous || r == utf8.RuneError && size == 1 {
			out = hex.AppendEncode(append(out, `\x`...), []byte{s[0]})
		} else {
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return string(out)
}

// Decode reverses Encode. Bytes outside escape sequences are kept, valid or not.
func Decode(s string) string {
	if !strings.Contains(s, `\x`) {
		return s
	}
	out := make([]byte, 0, len(s))
	for s != "" {
		if b, ok := sequence(s); ok {
			out, s = append(out, b), s[sequenceLen:]
		} else {
			out, s = append(out, s[0]), s[1:]
		}
	}
	return string(out)
}

// sequence returns the byte that s starts with if it is one that Encode escapes.
func sequence(s string) (b byte, ok bool) {
	if len(s) < sequenceLen || !strings.HasPrefix(s, `\x`) {
		return 0, false
	}
	const digits = "0123456789abcdef"
	high, low := strings.IndexByte(digits, s[2]), strings.IndexByte(digits, s[3])
	b = byte(high<<4 | low)
	return b, high >= 0 && low >= 0 && (b >= utf8.RuneSelf || b == '\\')
}
