package syntax

import (
	"fmt"
	"iter"
	"strings"
	"unicode"

	"gosentinel/internal/wire/resp"
)

// BOM is the byte order mark that some Windows editors put before UTF-8 text.
const BOM = "\ufeff"

// Lines yields the lines of a file with their numbers, from 1, without the line
// feed and without a byte order mark. Any line can have one, because files get
// concatenated. The carriage return of CRLF stays; Words treats it as a blank.
func Lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		n := 0
		for line := range strings.SplitSeq(text, "\n") {
			if n++; !yield(n, strings.TrimPrefix(line, BOM)) {
				return
			}
		}
	}
}

// Words splits a line as Redis does; ok is false for unbalanced quotes. A comment has
// no words, whatever it contains. It can fill the line, or follow a name and a value
// as " # text"; any other # is data, because a password can begin with one.
func Words(line string) (words []string, ok bool) {
	if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") {
		return nil, true
	}
	for line != "" {
		if len(words) >= 2 && len(line) > 1 && line[0] == '#' && resp.IsSpace(line[1]) {
			break
		}
		word, rest, ok := resp.CutWord(line)
		if !ok {
			return nil, false
		}
		words, line = append(words, word), strings.TrimLeft(rest, " \t\n\v\f\r")
	}
	return words, true
}

// UTF16Hint says what to do about a file for which IsUTF16 holds.
const UTF16Hint = "the file is encoded as UTF-16; save it as UTF-8"

// IsUTF16 reports whether text begins with a UTF-16 byte order mark.
func IsUTF16(text string) bool {
	return strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
}

// InvisibleHint names the first character of line that looks like a blank or like nothing
// and is neither, as in text copied from a web page or a terminal. It is "" if there is none.
func InvisibleHint(line string) string {
	for _, r := range line {
		if !unicode.IsPrint(r) && (r > ' ' || !resp.IsSpace(byte(r))) {
			return fmt.Sprintf("the line contains the invisible character %U; retype it", r)
		}
	}
	return ""
}

// CutFlag splits --name=value or --name. The name is in lower case; it is "" if arg
// is not such a flag.
func CutFlag(arg string) (name, value string, hasValue bool) {
	rest, isFlag := strings.CutPrefix(arg, "--")
	name, value, hasValue = strings.Cut(rest, "=")
	if !isFlag || name == "" || strings.ContainsAny(name, " \t\r\n\"'") {
		return "", "", false
	}
	return strings.ToLower(name), value, hasValue
}
