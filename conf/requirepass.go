package conf

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
)

// settleRequirePass compares requirepass with the `user default` lines. It warns if they disagree,
// and records what a rewrite must do with the line.
//
// Rule: C-82.
func (l *loader) settleRequirePass() {
	pass := l.vals[index["requirepass"]].text
	if pass == "" || l.defaultLine == nil {
		return
	}
	// Without a line in the main file, the other declaration would apply again at the next start.
	l.origins.keepsDefaultUser = l.outsideDefaultLine != nil && !repeatsRequirePass(l.outsideDefaultLine, pass)
	l.cfg.redundantDefaultUser = l.outsideDefaultLine == nil && repeatsRequirePass(l.defaultLine, pass)

	sum := sha256.Sum256([]byte(pass))
	accepted, noPass := false, false
	for _, rule := range l.defaultLine[2:] {
		switch word := lower(rule); {
		case word == "nopass", word == "resetpass", word == "reset":
			accepted, noPass = false, word == "nopass"
		case strings.HasPrefix(rule, ">"), strings.HasPrefix(rule, "#"):
			accepted, noPass = accepted || rule == ">"+pass || rule == "#"+hex.EncodeToString(sum[:]), false
		}
	}
	if accepted {
		return
	}
	l.here = l.all.find("requirepass")
	if noPass {
		l.warn(codeNoPassword, "WARNING: 'requirepass' overrides 'nopass' in the 'user default' line, with which Redis Sentinel would need no password")
		return
	}
	l.warn(codeNoPassword, "WARNING: 'requirepass' has no effect: the 'user default' line does not have this password")
}

// repeatsRequirePass reports whether a `user default` line leaves that user as requirepass alone would.
func repeatsRequirePass(words []string, pass string) bool {
	var declared acl.Declarations
	if declared.Add(words) != nil {
		return false
	}
	return slices.ContainsFunc(declared.ConfLines(pass, false, nil), func(line string) bool { return acl.RepeatsRequirePass(line, pass) })
}
