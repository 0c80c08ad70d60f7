package serverd

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// conditionArguments returns the clauses of SENTINEL REGISTER for what only the supervisor sees.
//
// Rule: M-26.
func (s *supervisor) conditionArguments() (args []string) {
	for _, condition := range []membership.Condition{
		s.startFailure,
		s.fullDisk(),
		{Code: membership.ReloadRejected, Text: s.reloadFailure(), Step: "Correct its files before the next restart"},
		s.neededRewrite(),
		s.fenceCondition(),
		{Code: membership.FilesOutdated, Text: s.outdatedFiles()},
		{Code: membership.StopRequested, Text: s.stopRequest()},
		{Code: membership.StopTimeout, Text: s.reportedStopTimeout()},
		{Code: membership.FinalOffset, Text: s.finalOffset},
		{Code: membership.Exited, Text: s.data.exited},
		{Code: membership.Resumes, Text: s.data.resumes.String()},
		s.overdueBackup(),
		{Code: membership.LastBackup, Text: s.lastBackup()},
		{Code: membership.OwnShare, Text: s.reportedShare()},
		{Code: membership.Revision, Text: s.revision()},
		{Code: membership.NewestRevision, Text: s.newerRevision},
		{Code: membership.Journal, Text: s.journalSummary()},
	} {
		if condition.Text == "" {
			continue
		}
		args = append(args, "CONDITION", condition.Code, membership.ConditionText(withStep(condition)))
		if condition.Step != "" {
			args = append(args, "CONDITION", condition.Code+membership.StepSuffix, membership.ConditionText(condition.Step))
		}
	}
	return args
}

func withStep(c membership.Condition) string { return advice.Sentences(c.Text, c.Step) }

func (s *supervisor) stopRequest() string {
	if !s.stopping {
		return ""
	}
	return "is stopping"
}

func (s *supervisor) reportedStopTimeout() string {
	if !s.stopping {
		return ""
	}
	return strconv.FormatInt(s.StopTimeout.Milliseconds(), 10)
}

func (s *supervisor) lastBackup() string {
	if s.LastBackup == nil {
		return ""
	}
	switch last := s.LastBackup(); last {
	case 0:
		return ""
	case membership.NoBackupYet:
		return "0"
	default:
		return strconv.FormatInt(last, 10)
	}
}

func (s *supervisor) overdueBackup() membership.Condition {
	if s.OverdueBackup == nil {
		return membership.Condition{}
	}
	cause, step := s.OverdueBackup()
	return membership.Condition{Code: membership.BackupOverdue, Text: cause, Step: step}
}

// reloadFailure describes the changed files that the server has rejected, or returns "".
func (s *supervisor) reloadFailure() string {
	var causes []string
	if s.reloader.status.Rejected != "" {
		causes = append(causes, s.reloader.status.Rejected)
	}
	for _, w := range s.watchers {
		if w.Failure() != "" {
			causes = append(causes, w.Failure())
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(s.reloader.pending)) {
		if s.reloader.pending[subject].rejected {
			causes = append(causes, "the server rejects the new "+subject)
		}
	}
	if len(causes) == 0 {
		return ""
	}
	return "keeps its previous configuration, because a reload was rejected: " + strings.Join(causes, "; ")
}

// withoutPasswords masks the server's passwords in an error. The errors of a configuration repeat no
// values, but a password that was pasted on a line of its own appears as the name of a directive.
func (s *supervisor) withoutPasswords(err error) string {
	passwords := slices.Concat(s.config.passwords(), s.reloader.editedPasswords)
	for _, w := range s.watchers {
		for _, password := range w.File.Values {
			passwords = append(passwords, password.Reveal())
		}
	}
	text := err.Error()
	for _, password := range passwords {
		// Only that position is masked. Masking a weak password inside other words would reveal it.
		text = strings.ReplaceAll(text, ": "+password+": ", ": ***: ")
		text = strings.ReplaceAll(text, ": "+strings.ToLower(password)+": ", ": ***: ")
	}
	return text
}

// passwords returns the clear-text passwords of the configuration.
func (c *serverConfig) passwords() []string {
	passwords := slices.Concat(c.values["requirepass"], c.values["masterauth"], c.values["primaryauth"])
	for _, line := range c.lines {
		words, _ := syntax.Words(line) // the server reports syntax errors
		for _, word := range words {
			password, isRule := strings.CutPrefix(word, ">")
			if isRule {
				passwords = append(passwords, password)
			}
		}
	}
	return passwords
}
