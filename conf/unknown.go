package conf

import (
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// maxUnknownWarnings bounds the log output for a file full of unknown directives.
const maxUnknownWarnings = 100

// securityDirectives decide which clients can connect and what they may do, or
// introduce lines that do. Ignoring a misspelling of one could leave a Sentinel
// open. All tls-* directives count too.
var securityDirectives = func() []string {
	names := strings.Fields(`requirepass aclfile acl-pubsub-default user bind bind-source-addr protected-mode port
		unixsocket unixsocketperm unixsocketgroup rename-command masterauth masteruser primaryauth primaryuser
		enable-debug-command enable-module-command enable-protected-configs hide-user-data-from-log include sentinel`)
	for _, d := range table {
		if strings.HasPrefix(d.name, "tls-") {
			names = append(names, d.name)
		}
	}
	return append(names, ownSecuritySettings...)
}()

// ownSecuritySettings are the security directives that follow the #gosentinel prefix.
var ownSecuritySettings = append([]string{"hello-secret", "hello-auth", "http-tls", "verify-names"}, secretFileSettings...)

// securityTerms map a part of an unknown name to the directive that its author
// probably wanted. They catch names that are remembered wrongly, not mistyped.
var securityTerms = map[string]string{
	"pass": "requirepass", "passwd": "requirepass", "password": "requirepass", "auth": "requirepass", "require": "requirepass",
	"acl": "aclfile", "acls": "aclfile", "listen": "bind", "protected": "protected-mode", "rename": "rename-command",
}

// unknown handles a line that matches no directive. It returns the error message,
// or "" if the line is kept with a warning.
//
// Rule: C-130.
func (l *loader) unknown(name string, args []string) string {
	l.about = word(0)
	isOption := l.here.file == "" && l.here.n >= l.optionsFrom // no server wrote it: it is a typo
	hidesLines := strings.Contains(l.here.text(), "\r")
	if isOption || hidesLines || !isKeptUnknown(name, len(args)) {
		return msgBadDirective
	}
	l.unknowns++
	switch {
	case l.unknowns <= maxUnknownWarnings:
		// The arguments may be secret, so only the name is logged.
		text := "WARNING: unknown directive '" + name + "' has no effect; the line is kept"
		if hint := nearest(name, directiveNames()); hint != "" {
			text += " (" + hint + ")"
		}
		l.warn(codeUnknownDirective, text)
	case l.unknowns == maxUnknownWarnings+1:
		l.warn(codeUnknownDirective, "WARNING: further unknown directives are kept without a warning")
	}
	return ""
}

// isKeptUnknown reports whether a line could be a directive of a newer server that
// is safe to ignore. name is in lower case.
func isKeptUnknown(name string, args int) bool {
	return args > 0 && isDirectiveShaped(name) && !isKnownDirective(name) && intendedDirective(name) == ""
}

// isDirectiveShaped is false for `requirepass=x`, for a name with invisible
// characters, and for most lines of a file that is not a configuration.
func isDirectiveShaped(name string) bool {
	const longest = 100
	return name != "" && len(name) <= longest && name[0] >= 'a' && name[0] <= 'z' &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

func isKnownDirective(name string) bool {
	_, known := index[name]
	return known || isDeprecated(name) || slices.Contains(specialDirectives, name)
}

// intendedDirective returns what an unknown name probably stands for, if ignoring
// that would be unsafe, and "" otherwise.
//
// Rule: C-131.
func intendedDirective(name string) string {
	name = strings.ReplaceAll(name, "_", "-")
	if _, known := subDirectives[name]; known && name != "rename-command" {
		return "sentinel " + name
	}
	if o := FindOption(name); o != nil && o.hasLine() && name != "rename-command" {
		return "sentinel " + name
	}
	if _, own := ownSettings[name]; own && !isKnownDirective(name) {
		return ownPrefix + " " + name
	}
	if strings.HasPrefix(name, ownPrefix[1:]) {
		return ownPrefix
	}
	near := nearSecurityDirective(name)
	if slices.Contains(ownSecuritySettings, near) {
		return ownPrefix + " " + near
	}
	return near
}

func nearSecurityDirective(name string) string {
	if rest, ok := strings.CutPrefix(name, "ssl"); ok {
		name = "tls" + rest
	}
	typed := letters(name)
	isTLS := strings.HasPrefix(typed, "tls")
	best, least := "", 0
	for _, known := range securityDirectives {
		want := letters(known)
		allowed := min(1+len(want)/6, 3)
		related := strings.HasPrefix(typed, want) || isTLS && strings.HasPrefix(want, "tls")
		if !related && (len(typed) > len(want)+allowed || len(want) > len(typed)+allowed) {
			continue
		}
		// A bounded prefix keeps a very long word cheap.
		d := syntax.Edits(typed[:min(len(typed), 64)], want)
		if (related || d <= allowed) && (best == "" || d < least) {
			best, least = known, d
		}
	}
	if best != "" {
		return best
	}
	for part := range strings.SplitSeq(name, "-") {
		if known := securityTerms[part]; known != "" {
			return known
		}
	}
	return ""
}

// letters drops all but the letters of a name, so that punctuation costs no edit.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if r < 'a' || r > 'z' {
			return -1
		}
		return r
	}, name)
}

// isModuleDirective reports whether a name has the form <module>.<setting> and is
// not a security directive with a stray dot.
func isModuleDirective(name string) bool {
	if !strings.Contains(name, ".") {
		return false
	}
	typed := letters(name)
	return !slices.ContainsFunc(securityDirectives, func(known string) bool { return letters(known) == typed })
}
