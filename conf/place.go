package conf

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
)

// place is where a line stands. The zero place is none.
type place struct {
	file string // the included file or the state file; "" = the text that Load begins with
	n    int    // from 1, in that text
	raw  string // as the decoded file has it
}

// text is the stripped line.
func (p place) text() string { return strip(p.raw) }

// strip removes the blanks around a line.
func strip(raw string) string { return strings.Trim(raw, blanks) }

// aim is which words of a line a message is about; the zero aim is the whole line.
type aim struct{ from, to int }

// lastWord is the last word of a line, which may lack its closing quote.
var lastWord = aim{-1, 0}

// word is one word, from 0.
func word(i int) aim { return aim{i, i + 1} }

// wordsFrom is a word and all that follow.
func wordsFrom(i int) aim { return aim{i, 1 << 20} }

// next is the same for a line with one more word in front.
func (a aim) next() aim {
	if a == (aim{}) || a == lastWord {
		return a
	}
	return aim{a.from + 1, a.to + 1}
}

// columns are the first character of these words in a line and the one behind
// the last, from 1. Words that the line lacks are its last one.
func (a aim) columns(raw string) (from, to int) {
	at := wordPlaces(raw)
	if len(at) == 0 {
		return 0, 0
	}
	last := len(at) - 1
	first, end := min(a.from, last), min(max(a.to-1, 0), last)
	switch a {
	case aim{}:
		end = last
	case lastWord:
		first, end = last, last
	}
	column := func(i int) int { return utf8.RuneCountInString(raw[:i]) + 1 }
	return column(at[first][0]), column(at[end][1])
}

// wordPlaces gives the first byte of each word of a line and the one behind it. A
// word whose quotes are unbalanced is the last, up to the end of the line.
func wordPlaces(line string) (at [][2]int) {
	line = strings.TrimRight(line, blanks)
	for rest := line; ; {
		for rest != "" && resp.IsSpace(rest[0]) {
			rest = rest[1:]
		}
		if rest == "" {
			return at
		}
		start := len(line) - len(rest)
		_, next, ok := resp.CutWord(rest)
		if !ok {
			return append(at, [2]int{start, len(line)})
		}
		rest = next
		at = append(at, [2]int{start, len(line) - len(rest)})
	}
}

// begin makes p the line that messages are about.
func (l *loader) begin(p place) {
	l.here, l.about = p, aim{}
}

// reject is the error of a line, or nil if there is no message.
func (l *loader) reject(p place, message string) error {
	if message == "" {
		return nil
	}
	from, to := l.about.columns(p.raw)
	l.here = p
	e := &FatalError{Line: p.n, Text: p.text(), Message: message, File: p.file, Column: from, EndColumn: to}
	if first, _, _ := firstWords(e.Text); message == msgBadDirective && !isKnownDirective(lower(first)) {
		if meant := intendedDirective(lower(first)); meant != "" {
			e.Hint = "did you mean '" + meant + "'?"
		}
	}
	if message == msgBadDirective && isOwn(e.Text) {
		e.Hint = newUnknownSetting(ownWords(e.Text)[0]).hint()
	}
	if name, _, hasValue := strings.Cut(e.Text, "="); message == msgBadDirective && hasValue && isKnownDirective(lower(name)) {
		e.Hint = "separate '" + name + "' from its value with a space, not '='"
	}
	e.Hint = cmp.Or(e.Hint, syntax.InvisibleHint(e.Text))
	if strings.Contains(e.Text, "\r") {
		e.Hint = hintCR
	}
	if strings.Contains(p.raw, "\x00") {
		e.Hint = syntax.ErrEncoding.Error()
	}
	return l.fail(e)
}

// fail ends the reading with an error, unless all problems are wanted.
func (l *loader) fail(err error) error {
	if l.all == nil {
		return err
	}
	return l.all.fail(l, err)
}
