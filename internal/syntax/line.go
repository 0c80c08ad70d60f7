package syntax

import (
	"iter"
	"strings"

	"gosentinel/internal/resp"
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

// Words splits a line as Redis does; ok is false for unbalanced quotes. A comment
// line has no words, whatever it contains.
func Words(line string) (words []string, ok bool) {
	if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") {
		return nil, true
	}
	return resp.AppendWords[string](nil, line)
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
