package conf

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
)

// redacted replaces a secret where its length does not matter.
const redacted = "***"

// secretSettings are the settings whose value is a secret, including those of the proxy.
var secretSettings = strings.Fields(`requirepass masterauth primaryauth tls-key-file-pass tls-client-key-file-pass
	auth-pass sentinel-pass hello-secret master-pass cluster-pass tls-alt-key-file-pass`)

// secretTerms mark an unknown name as that of a secret.
var secretTerms = strings.Fields("pas pwd secr auth token")

// aclKeywords are the ACL rules that do not begin with punctuation.
var aclKeywords = strings.Fields(`on off nopass resetpass reset allkeys resetkeys allchannels resetchannels allcommands nocommands
	alldbs resetdbs resetroles clearselectors sanitize-payload skip-sanitize-payload`)

// Redact returns a configuration line with *** in place of each word that may be a secret. The
// line need not be valid: it can have a mistyped name, unbalanced quotes or several settings.
//
// Rule: C-161.
func Redact(line string) string {
	return replaceSecrets(line, func(string) string { return redacted })
}

// mask removes the secrets of a problem. The line keeps its length, so the columns stay valid.
//
// Rule: O-75, C-161.
func (p *Problem) mask() {
	p.Message = redactMessage(p.Message, p.Text)
	p.Text = replaceSecrets(p.Text, func(secret string) string { return strings.Repeat("*", utf8.RuneCountInString(secret)) })
}

// redactMessage removes the secret words of line that message quotes. It leaves unquoted text
// alone, because masking a part of a fixed message would reveal that this part is the password.
func redactMessage(message, line string) string {
	for _, s := range findSecrets(line) {
		word := line[s.wordStart:s.end]
		forms := []string{word}
		value, _, ok := resp.CutWord(word)
		if ok {
			forms = append(forms, value)
		}
		for _, form := range forms {
			message = strings.ReplaceAll(message, "'"+form+"'", "'"+redacted+"'")
			message = strings.ReplaceAll(message, strconv.Quote(form), `"`+redacted+`"`)
		}
	}
	return message
}

func replaceSecrets(line string, replacement func(secret string) string) string {
	var b strings.Builder
	done := 0
	for _, s := range findSecrets(line) {
		b.WriteString(line[done:s.start])
		b.WriteString(replacement(line[s.start:s.end]))
		done = s.end
	}
	b.WriteString(line[done:])
	return b.String()
}

// secretSpan is the end of a word, or all of it, as byte offsets in the line.
type secretSpan struct{ wordStart, start, end int }

// findSecrets returns the secrets of a line in order.
func findSecrets(line string) []secretSpan {
	// In UTF-16, a NUL follows each letter, and a terminal does not show it.
	if strings.Contains(line, "\x00") && findSecrets(strings.ReplaceAll(line, "\x00", "")) != nil {
		return []secretSpan{{0, 0, len(line)}}
	}
	places := wordPlaces(line)
	words := make([]string, len(places))
	for i, at := range places {
		words[i] = lower(line[at[0]:at[1]])
	}
	var spans []secretSpan
	firstWord, offset := secretTail(words)
	firstRule := firstACLRule(words)
	for i, word := range words {
		start := embeddedSecret(word)
		afterPassword := len(spans) > 0 && spans[len(spans)-1].end == places[i-1][1]
		switch {
		case i > firstWord, i >= firstRule && mayBeACLPassword(word, afterPassword):
			start = 0
		case i == firstWord:
			start = min(start, offset)
		}
		if start < len(word) {
			spans = append(spans, secretSpan{places[i][0], places[i][0] + start, places[i][1]})
		}
	}
	return spans
}

// secretTail returns the word, and the offset in it, from which the rest of a line is secret.
// The word is len(words) if no setting of the line takes a secret.
func secretTail(words []string) (word, offset int) {
	if len(words) == 4 && unquoted(words[0]) == "sentinel" && unquoted(words[1]) == "auth-pass" {
		return 3, 0 // with any other number of words, the master's name may be missing
	}
	for i, word := range words {
		isName := isNamePosition(words, i)
		end, found := secretNameEnd(word, isName, i == len(words)-1)
		if found {
			return i, end
		}
		// A password may have been appended to a user name.
		switch name := unquoted(word); {
		case !isName:
		case name == "auth-user" && i == 1:
			return i + 3, 0
		case slices.Contains([]string{"auth-user", "sentinel-user", "master-user", "cluster-user", "masteruser", "primaryuser"}, name):
			return i + 2, 0
		}
	}
	return len(words), 0
}

func unquoted(word string) string { return strings.Trim(word, `"'`) }

// isNamePosition reports whether the syntax expects the name of a setting at word i.
func isNamePosition(words []string, i int) bool {
	switch i {
	case 0:
		return true
	case 1:
		return syntax.Nearest(letters(words[0]), []string{"sentinel", ownPrefix[1:]}) != ""
	case 3:
		return isNamePosition(words, 1) && syntax.Nearest(unquoted(words[1]), []string{ownProxy, "cluster-set"}) != ""
	}
	return false
}

// secretNameEnd returns where the value starts if word contains the name of a secret setting. An
// exact name counts in any word, because lines get joined and options get misplaced. A similar
// name counts only where a name is expected, so that a master can be called "passport".
func secretNameEnd(word string, isName, isLast bool) (end int, found bool) {
	if !isName && strings.HasPrefix(unquoted(word), "/") {
		return 0, false // a path
	}
	for name := range strings.FieldsFuncSeq(word, isNotNameCharacter) {
		start := end + strings.Index(word[end:], name)
		end = start + len(name)
		expectsName := isName
		isName = isName && isKnownPrefix(name)
		if strings.HasSuffix(name, "-file") {
			continue
		}
		for _, setting := range secretSettings {
			at := strings.Index(name, setting)
			valueIsAttached := at >= 0 && expectsName && isLast && !strings.HasSuffix(name, setting)
			if valueIsAttached {
				return start + at + len(setting), true
			}
			found = found || strings.HasSuffix(name, setting)
		}
		if found || expectsName && resemblesSecretSetting(strings.Trim(name, "-")) {
			hasSeparator := strings.IndexAny(word[end:], "=:") == 0
			if hasSeparator || unquoted(word[end:]) == "" && end < len(word) {
				end++
			}
			return end, true
		}
	}
	return 0, false
}

func isNotNameCharacter(r rune) bool {
	return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' && r != '_'
}

// isKnownPrefix reports whether another name follows this one.
func isKnownPrefix(name string) bool {
	return letters(name) == "sentinel" || letters(name) == ownPrefix[1:]
}

func resemblesSecretSetting(name string) bool {
	_, isOwnSetting := ownSettings[strings.TrimPrefix(name, ownOption)]
	if isOwnSetting || isKnownDirective(name) || FindOption(name) != nil {
		return false
	}
	hasTerm := slices.ContainsFunc(secretTerms, func(term string) bool { return strings.Contains(name, term) })
	return hasTerm || syntax.Nearest(name, secretSettings) != "" || slices.Contains(secretSettings, nearSecurityDirective(name))
}

// embeddedSecret returns the offset of an ACL password or of an address with credentials in any
// word, or len(word).
func embeddedSecret(word string) int {
	hasCredentials := strings.ContainsAny(word, ":=") && syntax.Redact(word) != word
	if hasCredentials {
		return 0
	}
	at := strings.IndexByte(word, '>')
	isPlaceholder := strings.HasPrefix(unquoted(word), "<") && strings.HasSuffix(unquoted(word), ">")
	if at < 0 || isPlaceholder {
		return len(word)
	}
	return at
}

// firstACLRule returns the index of the first rule of a `user` line, or len(words).
func firstACLRule(words []string) int {
	at := 0
	if len(words) > 0 && words[0]+" " == runtimePrefix {
		at = 1
	}
	if at == len(words) {
		return at
	}
	name := unquoted(words[at])
	if name == "user" || name == "role" || !isKnownDirective(name) && nearSecurityDirective(name) == "user" {
		return at + 2
	}
	return len(words)
}

// mayBeACLPassword reports whether a rule is a password or a hash. A word that is no rule may be
// a password without its '>', or the rest of one that contains a space.
func mayBeACLPassword(word string, afterPassword bool) bool {
	rule := strings.Trim(word, `"'()`)
	switch {
	case rule == "", slices.Contains(aclKeywords, rule), strings.HasPrefix(rule, "db="), strings.HasPrefix(rule, "role="), strings.IndexAny(rule, "+-~%&") == 0:
		return false
	case strings.IndexAny(rule, "><#!") == 0:
		return true
	}
	return afterPassword || !isNotNameCharacter(rune(rule[0]))
}
