package serverd

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// quotation matches from a server's first quote to its last, because a password can contain quotes.
var quotation = regexp.MustCompile(` '(.*'|.*)`)

// publicRejection describes a failed reload for readers that have not logged in. Any word of a rejected
// line can be part of a misplaced password, so it repeats only the name of a directive, or a typo of one.
//
// Rule: M-70.
func (s *supervisor) publicRejection(ctx context.Context, err error) string {
	settings, _ := s.command(ctx, "CONFIG", "GET", "*") // without a reply, more is masked
	known := slices.AppendSeq([]string{"user", "include", "loadmodule", "rename-command"}, maps.Keys(reply.FieldsOf(settings)))
	var exit *trial.ExitError
	if errors.As(err, &exit) {
		masked := *exit
		switch {
		case exit.Directive == "":
			masked.Reason = "read the supervisor's log" // a module can log its arguments in any form
		case syntax.Nearest(exit.Directive, known) == "":
			masked.Directive = "***"
		}
		err = &masked
	}
	return quotation.ReplaceAllStringFunc(s.withoutPasswords(err), func(quoted string) string {
		if slices.Contains(known, strings.Trim(quoted, " '")) {
			return quoted
		}
		return " '***'"
	})
}
