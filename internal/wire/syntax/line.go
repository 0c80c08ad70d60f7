package syntax

import (
	"errors"
	"fmt"
	"iter"
	"strings"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"gosentinel/internal/wire/resp"
)

// Decode returns the content of a text file as UTF-8, without byte order marks. It converts UTF-16
// that has such a mark, as PowerShell writes it. Other bytes stay as they are, because names and
// passwords need not be UTF-8.
func Decode[T string | []byte](content T) T {
	text, _, _ := transform.String(encoding.BOMOverride(transform.Nop), string(content)) // the decoders replace invalid input instead of failing
	// UTF-8 that a shell has added to UTF-16 decodes as other characters, which can hide a directive
	// or a password. Such a file keeps its NUL bytes, so that CheckEncoding rejects it.
	isUTF16 := strings.HasPrefix(string(content), "\xff\xfe") || strings.HasPrefix(string(content), "\xfe\xff")
	if isUTF16 && strings.ContainsFunc(text, mayBeTwoBytesOfText) {
		return content
	}
	// Each part of a concatenated file can begin with a mark.
	return T(strings.ReplaceAll(text, "\n\ufeff", "\n"))
}

// mayBeTwoBytesOfText reports whether UTF-8 text can decode as r. No byte of text is lower than a tab.
func mayBeTwoBytesOfText(r rune) bool { return r>>8 >= '\t' && r != '\ufeff' }

// ErrEncoding is the error of CheckEncoding.
var ErrEncoding = errors.New("the file has NUL bytes, so all or part of it may be UTF-16; save it as UTF-8")

// CheckEncoding rejects a file that Decode cannot convert, because a reader would miss some of its lines.
func CheckEncoding[T string | []byte](content T) error {
	if strings.Contains(string(Decode(content)), "\x00") {
		return ErrEncoding
	}
	return nil
}

// Lines decodes a file and yields its lines with their numbers, from 1, without the line feed.
// The carriage return of CRLF stays; Words treats it as a blank.
func Lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		n := 0
		for line := range strings.SplitSeq(Decode(text), "\n") {
			if n++; !yield(n, line) {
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
