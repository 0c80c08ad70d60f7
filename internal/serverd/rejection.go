package serverd

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/data/trial"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// quotation matches from a server's first quote to its last, because a password can contain quotes.
var quotation = regexp.MustCompile(` '(.*'|.*)`)

// runningSettings returns the reply of the supervised server to CONFIG GET *, or nothing.
func (s *supervisor) runningSettings(ctx context.Context) reply.Fields {
	answer, _ := s.command(ctx, "CONFIG", "GET", "*") // without a reply, more is masked
	return reply.FieldsOf(answer)
}

// defaultSettings replaces runningSettings after a failed start. Its temporary server gets none of the
// configuration, because any line may be the one that the server rejects.
func (s *supervisor) defaultSettings(ctx context.Context) (settings reply.Fields) {
	// makeTrialDir needs the socket's directory on a host without a writable TMPDIR.
	empty := serverConfig{program: s.config.program, values: map[string][]string{"unixsocket": s.config.values["unixsocket"]}}
	_ = empty.withTrialServer(ctx, nil, func(ask trialClient) {
		answer, _ := ask("CONFIG", "GET", "*") // without a reply, more is masked
		settings = survey.FieldsOf(answer)
	})
	return settings
}

// publicRejection describes a rejected configuration for readers that have not logged in. Any word of a
// rejected line can be part of a misplaced password, so it repeats only the name of a directive, or a
// typo of one. The keys of settings are the directives that the server knows.
//
// Rule: M-70.
func (s *supervisor) publicRejection(err error, settings reply.Fields) string {
	known := slices.AppendSeq([]string{"user", "role", "include", "loadmodule", "rename-command"}, maps.Keys(settings))
	if exit, ok := errors.AsType[*trial.ExitError](err); ok {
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
