package defaults

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// line is a line of a configuration file.
type line struct {
	file   string
	number int // 0 for a line that the release has added
	text   string
	words  []string
}

func parse(file, text string) (lines []line) {
	for number, raw := range syntax.Lines(text) {
		lines = append(lines, line{file: file, number: number, text: raw, words: wordsOf(raw)})
	}
	return lines
}

// wordsOf returns no words for a comment, or for unbalanced quotes, which the host's check reports.
func wordsOf(text string) []string {
	text = strings.TrimSpace(text)
	isOwnSetting := strings.HasPrefix(strings.ToLower(text), "#gosentinel")
	if !isOwnSetting {
		words, _ := syntax.Words(text)
		return words
	}
	words, _ := syntax.Words(text[1:])
	if len(words) > 0 {
		words[0] = "#" + words[0]
	}
	return words
}

// extend appends words to the line. It drops a trailing comment, which would hide them.
func (l *line) extend(words string) {
	for k, c := range l.text {
		if c == '#' && strings.HasSuffix(strings.ReplaceAll(l.text[:k], "\t", " "), " ") && slices.Equal(wordsOf(l.text[:k]), l.words) {
			l.text = l.text[:k]
			break
		}
	}
	l.text = strings.TrimSpace(l.text) + " " + words
	l.words = wordsOf(l.text)
}

func (l line) place() string { return fmt.Sprintf("%s:%d", l.file, l.number) }

// sets reports whether the line starts with a key. Only a user's name depends on case.
func (l line) sets(key string) bool {
	words := strings.Fields(key)
	if len(l.words) < len(words) || !slices.EqualFunc(l.words[:len(words)], words, strings.EqualFold) {
		return false
	}
	return !isUser(key) || l.words[1] == words[1]
}

func (l line) is(text string) bool {
	return slices.EqualFunc(l.words, strings.Fields(text), strings.EqualFold)
}

func isUser(key string) bool { return strings.HasPrefix(key, "user ") }

func index(lines []line, key string) int {
	return slices.IndexFunc(lines, func(l line) bool { return l.sets(key) })
}

// last returns the line of a key that wins.
func last(lines []line, key string) (line, bool) {
	for _, l := range slices.Backward(lines) {
		if l.sets(key) {
			return l, true
		}
	}
	return line{}, false
}

// withIncludes returns the lines in the order in which a program reads them, and whether all included files are known.
func (d Directory) withIncludes(lines []line, seen map[string]bool) (all []line, isComplete bool) {
	isComplete = true
	for _, l := range lines {
		all = append(all, l)
		if len(l.words) != 2 || !(l.sets("include") || l.sets("aclfile")) {
			continue
		}
		isComplete = isComplete && strings.HasPrefix(l.words[1], d.HostPath+"/")
		for _, name := range slices.Sorted(maps.Keys(d.Own)) {
			isIncluded, _ := path.Match(l.words[1], path.Join(d.HostPath, name))
			if !isIncluded || seen[name] {
				continue
			}
			seen[name] = true
			nested, isNestedComplete := d.withIncludes(parse(name, d.Own[name]), seen)
			all, isComplete = append(all, nested...), isComplete && isNestedComplete
		}
	}
	return all, isComplete
}
