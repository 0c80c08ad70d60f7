package conf

import (
	"slices"
	"strings"
	"unicode"

	"gosentinel/internal/wire/syntax"
)

// warnNearMiss reports a comment that was probably meant as a #gosentinel line. It
// stays a comment: applying it would change what existing files mean.
//
// Rule: O-75.
func (l *loader) warnNearMiss() {
	line := l.here.text()
	name, end := nearMiss(line)
	if name == "" {
		return
	}
	// The values may be secret, so the report shows the line only up to the name.
	whole := l.here
	l.here.raw = whole.raw[:strings.Index(whole.raw, line)+end]
	l.warnAt(codeNearMiss, "this line is a comment and does not set '"+name+"'",
		"begin it with exactly '"+ownPrefix+" "+name+"', or with '##' to keep it disabled")
	l.here = whole
}

// nearMiss returns the setting that a comment resembles and where its name ends, or "".
func nearMiss(line string) (name string, end int) {
	rest, isComment := strings.CutPrefix(line, "#")
	if !isComment || isOwn(line) {
		return "", 0
	}
	rest, ok := cutProductName(strings.TrimLeftFunc(rest, isGap))
	if !ok {
		return "", 0
	}
	rest = strings.TrimLeftFunc(rest, func(r rune) bool { return isGap(r) || strings.ContainsRune(":-_.=", r) })
	typed := rest
	if at := strings.IndexFunc(rest, func(r rune) bool { return isGap(r) || r == '=' || r == ':' }); at >= 0 {
		typed = rest[:at]
	}
	values := strings.FieldsFunc(strings.TrimLeft(rest[len(typed):], "=:"), isGap)
	if at := slices.Index(values, "#"); at >= 0 {
		values = values[:at]
	}
	name = syntax.Nearest(strings.ReplaceAll(typed, "_", "-"), ownNames())
	if name == "" || !looksLikeValues(name, values) {
		return "", 0
	}
	return name, len(line) - len(rest) + len(typed)
}

// isGap includes the invisible characters that come with text copied from a web page.
func isGap(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// cutProductName removes a leading "gosentinel" in any letter case and with up to two typos.
func cutProductName(s string) (rest string, ok bool) {
	want, best := ownPrefix[1:], 3
	if strings.HasPrefix(s, "#") || strings.HasPrefix(lower(s), "sentinel") {
		return "", false // a disabled setting or Redis directive, although only two edits away
	}
	for n := len(want) - 2; n <= min(len(want)+2, len(s)); n++ {
		if d := syntax.Edits(lower(s[:n]), want); d < best {
			rest, best, ok = s[n:], d, true
		}
	}
	return rest, ok
}

// looksLikeValues separates a setting from a sentence that begins with the same two words.
func looksLikeValues(name string, values []string) bool {
	least, most := 1, 4 // the lines about clusters
	if own, known := ownSettings[name]; known {
		most = own.most
	} else if o := FindOption(ownOption + name); o != nil {
		most = 1 + o.Values
	}
	switch {
	case name == ownProxy:
		return len(values) >= 3 && !strings.HasPrefix(values[0], "-") &&
			slices.ContainsFunc(proxyOptionStems, func(stem string) bool { return strings.HasPrefix(lower(values[1])+"-", stem+"-") })
	case len(values) < least || len(values) > most:
		return false
	case strings.Contains(name, "-"):
		return true
	}
	// The other names are English words. The middle value is the one that is not a free name.
	value := values[len(values)/2]
	_, notBool := syntax.Bool(value)
	return notBool == nil && len(values) == 1 || strings.ContainsAny(strings.TrimRight(value, ".:"), "0123456789/.:")
}

// proxyOptionStems are what the names of the proxy's options begin with.
var proxyOptionStems = strings.Fields(`listen read-only-listen master sentinel cluster cross-slot map hold lease drain max-clients
	client-buffer total-buffer threads control http tls idle-timeout unixsocketperm refuse-when-isolated managed-by verify-names`)

// unknownSetting is the name of a #gosentinel line that this version does not know.
type unknownSetting struct {
	typed     string // up to a value that is attached to it, which may be secret
	name      string // typed, with its usual mistakes corrected
	hasValue  bool
	invisible string // the hint about an invisible character in the word
}

func newUnknownSetting(word string) unknownSetting {
	u := unknownSetting{typed: word, invisible: syntax.InvisibleHint(word)}
	if end := strings.IndexFunc(word, func(r rune) bool { return r == '=' || isGap(r) }); end >= 0 {
		u.typed, u.hasValue = word[:end], true
	}
	u.name = strings.TrimPrefix(strings.ReplaceAll(strings.TrimSuffix(lower(u.typed), ":"), "_", "-"), ownOption)
	return u
}

func (u unknownSetting) hint() string {
	switch meant := syntax.Nearest(u.name, ownNames()); {
	case u.invisible != "":
		return u.invisible
	case meant != "" && u.hasValue:
		return "write '" + ownPrefix + " " + meant + " <value>', without '='"
	case meant != "":
		return "did you mean '" + meant + "'?"
	case slices.Contains(subNames(), u.name):
		return "did you mean 'sentinel " + u.name + "'?"
	case isKnownDirective(u.name):
		return "write '" + u.name + "' without the prefix"
	case nearSecurityDirective(u.name) != "":
		return "did you mean '" + intendedDirective(u.name) + "'?"
	}
	return ""
}

// unknownOwn handles a #gosentinel line whose name a later version may know. It returns the error
// message, or "" if the line is kept with a warning.
//
// Rule: C-131.
func (l *loader) unknownOwn(word string) string {
	u := newUnknownSetting(word)
	// An invisible character can cut the name short, so the whole word is compared too.
	if nearSecurityDirective(u.name) != "" || (u.invisible != "" && nearSecurityDirective(lower(word)) != "") {
		return msgBadDirective
	}
	shown := ownPrefix + " " + u.typed
	if !strings.HasPrefix(Redact(l.here.text()), shown) {
		shown = Redact(shown) // the name may have a secret attached
	}
	if u.hasValue {
		shown += "..."
	}
	text, hint := "Unknown setting '"+shown+"' is ignored", u.hint()
	l.all.warn(l.here, codeNewer, text)
	l.all.suggest(hint)
	if hint != "" {
		text += " (" + hint + ")"
	}
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: '#', Text: text, Ours: true})
	return ""
}
