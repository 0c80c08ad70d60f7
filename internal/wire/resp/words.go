package resp

import "slices"

// AppendWords appends the words of a line, be it an inline request or one of
// sentinel.conf, with quotes and escapes resolved; false means unbalanced quotes, and no words.
// A line of white space alone has no words. What was not quoted is a part of the
// line.
//
// Rule: C-11 to C-17.
func AppendWords[T string | []byte](words []T, line T) ([]T, bool) {
	for {
		for len(line) > 0 && IsSpace(line[0]) {
			line = line[1:]
		}
		if len(line) == 0 {
			return words, true
		}
		word, rest, ok := CutWord(line)
		if !ok {
			return nil, false
		}
		words, line = append(words, word), rest
	}
}

// CutWord cuts the first word off a line; false means that its quotes are
// unbalanced. It is empty if there is none.
func CutWord[T string | []byte](line T) (word, rest T, ok bool) {
	start := 0
	for start < len(line) && IsSpace(line[start]) {
		start++
	}
	for end := start; end < len(line); end++ {
		switch line[end] {
		case ' ', '\t', '\r', '\n':
			return line[start:end], line[end:], true
		case '"', '\'':
			return quotedWord(line[start:end], line[end:])
		}
	}
	return line[start:], line[len(line):], true
}

// quotedWord reads from the opening quote at line[0] to the closing one, which
// must end the word. bare is what the word began with.
func quotedWord[T string | []byte](bare, line T) (word, rest T, ok bool) {
	b := append([]byte(nil), bare...)
	quote := line[0]
	for i := 1; i < len(line); i++ {
		c := line[i]
		switch {
		case c == quote:
			rest = line[i+1:]
			return T(b), rest, len(rest) == 0 || IsSpace(rest[0])
		case c == '\\' && quote == '\'' && i+1 < len(line) && line[i+1] == '\'':
			c = '\''
			i++
		case c == '\\' && quote == '"' && i+1 < len(line):
			var n int
			c, n = unescape(line[i+1:])
			i += n
		}
		b = append(b, c)
	}
	return word, rest, false
}

// unescape reads what follows a backslash in double quotes, and says how many
// bytes that took.
//
// Rule: C-14.
func unescape[T string | []byte](s T) (c byte, n int) {
	switch s[0] {
	case 'x':
		if len(s) >= 3 {
			hi, ok1 := hexDigit(s[1])
			lo, ok2 := hexDigit(s[2])
			if ok1 && ok2 {
				return hi<<4 | lo, 3
			}
		}
	case 'n':
		return '\n', 1
	case 'r':
		return '\r', 1
	case 't':
		return '\t', 1
	case 'b':
		return '\b', 1
	case 'a':
		return '\a', 1
	}
	return s[0], 1
}

func hexDigit(c byte) (byte, bool) {
	switch {
	case '0' <= c && c <= '9':
		return c - '0', true
	case 'a' <= c && c <= 'f':
		return c - 'a' + 10, true
	case 'A' <= c && c <= 'F':
		return c - 'A' + 10, true
	}
	return 0, false
}

// IsSpace tells whether c is white space of the C locale, which stands between
// words.
func IsSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

// IsPlain tells whether s has no white space, quotes or control bytes: if it is
// not empty it is read back as one word.
func IsPlain(s string) bool {
	for i := 0; i < len(s); i++ {
		if c := s[i]; c <= ' ' || c == 0x7f || c == '"' || c == '\'' {
			return false
		}
	}
	return true
}

// IsClientName reports whether a server accepts name for a client or its library: every byte is from ! to ~.
func IsClientName(name []byte) bool {
	return !slices.ContainsFunc(name, func(c byte) bool { return c < '!' || c > '~' })
}

// AppendWord appends s as it is if that is read back as the same word, else in
// the escaped form.
//
// Rule: C-102.
func AppendWord(b []byte, s string) []byte {
	if s == "" || !IsPlain(s) {
		return AppendQuoted(b, s)
	}
	return append(b, s...)
}

// AppendQuoted appends s in the escaped form.
//
// Rule: C-100.
func AppendQuoted(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '\\', '"':
			b = append(b, '\\', c)
		case '\n':
			b = append(b, `\n`...)
		case '\r':
			b = append(b, `\r`...)
		case '\t':
			b = append(b, `\t`...)
		case '\a':
			b = append(b, `\a`...)
		case '\b':
			b = append(b, `\b`...)
		default:
			if c < 0x20 || c > 0x7e {
				b = append(b, '\\', 'x', hex[c>>4], hex[c&15])
			} else {
				b = append(b, c)
			}
		}
	}
	return append(b, '"')
}

// Quote is s in the escaped form.
func Quote(s string) string { return string(AppendQuoted(nil, s)) }
