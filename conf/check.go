package conf

import (
	"errors"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// Severity is how bad a Problem is.
type Severity string

// An error fails startup. A warning marks something that is allowed but probably unintended.
const (
	IsError   Severity = "error"
	IsWarning Severity = "warning"
)

// Problem is one thing that is wrong with a configuration, or looks so.
//
// Rule: O-75.
type Problem struct {
	File      string   `json:"file"`           // "" = the text that Check began with
	Line      int      `json:"line,omitempty"` // from 1; 0 = the whole
	Column    int      `json:"column,omitempty"`
	EndColumn int      `json:"end_column,omitempty"` // both as in FatalError
	Severity  Severity `json:"severity"`
	Code      string   `json:"code"` // of the kind of problem; errors of one kind share it
	Message   string   `json:"message"`
	Hint      string   `json:"hint,omitempty"`
	// Text is the line as the file has it, secrets replaced by as many asterisks.
	Text string `json:"-"`
}

// Codes of errors.
const (
	codeUnknown = "unknown" // a name that is not known, or has another number of values
	codeValue   = "value"
	codeQuotes  = "quotes"
	codeInclude = "include"
	codeFile    = "file" // it cannot be read
	codeWhole   = "settings"
)

// Codes of warnings that the loader itself gives.
const (
	codeNoEffect   = "no-effect"
	codeNewer      = "unknown-setting" // of our own
	codeTwice      = "known-twice"
	codeUnreadable = "unreadable-name" // to other Sentinels
	codeNoPassword = "password-without-effect"
	codeNoSuch     = "no-such-master"
	codeOutdated   = "outdated-state"

	codeNearMiss         = "near-miss"
	codeNoMatch          = "no-match"
	codeUnknownDirective = "unknown-directive"
	codeUserTwice        = "user-twice"
	codeLineEndings      = "line-endings"
	codeFraction         = "fraction"
	codeSuspicious       = "suspicious-password"
)

// maxProblems is how many problems are told; who has more has another kind of file.
const maxProblems = 1000

// errEnough ends the reading of a text with more problems than are told.
var errEnough = errors.New("too many problems")

// Report is what Check found.
type Report struct {
	Config   *Config // what the good lines say; never nil
	Problems []Problem
	lines    []place // all lines that were read, in order
	aclLines []place
	decoded  []string // the files that had a byte order mark
}

// NewReport returns an empty Report about text that another package reads, for Reject.
func NewReport(text string) *Report {
	return &Report{Config: Default(), lines: places("", text)}
}

// SetACLFile gives For the content of the configuration's aclfile.
func (r *Report) SetACLFile(name, text string) {
	r.aclLines = places(name, text)
	if syntax.Decode(text) != text {
		r.decoded = append(r.decoded, name)
	}
}

func places(file, text string) (all []place) {
	for n, raw := range syntax.Lines(text) {
		all = append(all, place{file, n, raw})
	}
	return all
}

// Check reads a configuration as Load does, but goes on behind each error: the first
// one is the one that Load gives, and without an error Load gives none. Warnings
// come besides. It is as pure as Load: whether something is changed is for the Host.
//
// Rule: O-75.
func Check(host Host, checks Checks, in Input) *Report {
	n := &notes{}
	l := newLoader(host, checks, in)
	l.all = n
	_ = l.load(in) // what it says is in the notes
	l.cfg.apply(l.vals)
	r := &Report{Config: l.cfg, Problems: n.problems, lines: n.lines, decoded: l.decoded}
	if !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Code == codeFile && p.Line == 0 }) {
		r.review()
	}
	return r
}

// Failed tells whether there is an error: a start would end.
func (r *Report) Failed() bool {
	return slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Severity == IsError })
}

// notes collects problems while a configuration is read. A nil notes takes nothing.
type notes struct {
	problems []Problem
	lines    []place
	broken   map[string]bool // masters whose monitor line is wrong
}

// line notes that a line is read.
func (n *notes) line(p place) {
	if n != nil {
		n.lines = append(n.lines, p)
	}
}

// find is the last line that begins with a name.
func (n *notes) find(name string) place {
	if n != nil {
		for _, p := range slices.Backward(n.lines) {
			if words, _ := splitWords(p.text()); len(words) > 0 && lower(words[0]) == name {
				return p
			}
		}
	}
	return place{}
}

// failed notes a master of which it is not said again that there is none.
func (n *notes) failed(master string) {
	if n != nil {
		n.broken = add(n.broken, master)
	}
}

func (n *notes) hasFailed(master string) bool { return n != nil && n.broken[master] }

// warn notes a warning that the loader itself gives.
func (n *notes) warn(p place, code, text string) {
	if n == nil {
		return
	}
	text = strings.TrimPrefix(text, "WARNING: ")
	from, to := aim{}.columns(p.raw)
	n.add(p, Problem{File: p.file, Line: p.n, Column: from, EndColumn: to, Severity: IsWarning, Code: code, Message: text})
}

// suggest adds a hint to the last warning.
func (n *notes) suggest(hint string) {
	if n != nil {
		n.problems[len(n.problems)-1].Hint = hint
	}
}

// fail notes an error at the line that is applied; the one that it returns ends the reading.
func (n *notes) fail(l *loader, err error) error {
	p := l.here
	q := Problem{File: p.file, Line: p.n, Severity: IsError, Code: codeFile, Message: err.Error()}
	if fatal, ok := errors.AsType[*FatalError](err); ok {
		q = Problem{File: fatal.File, Line: fatal.Line, Column: fatal.Column, EndColumn: fatal.EndColumn,
			Severity: IsError, Message: fatal.Message, Code: codeWhole}
		if fatal.Line > 0 {
			q.Code, q.Hint = codeOf(fatal.Message), l.hint(fatal)
		}
	} else if p.n > 0 {
		q.Column, q.EndColumn = wordsFrom(1).columns(p.raw)
	}
	n.add(p, q)
	if len(n.problems) >= maxProblems || q.Code == codeInclude {
		return errEnough
	}
	return nil
}

// add notes a problem without the secrets of its line.
func (n *notes) add(p place, q Problem) {
	if q.Line > 0 {
		q.Text = strings.TrimRight(p.raw, blanks)
	}
	q.mask()
	n.problems = append(n.problems, q)
}

// codeOf sorts what is said of rejected lines.
func codeOf(message string) string {
	switch message {
	case msgBadDirective, msgUnrecognized, msgArgCount, msgNoModule:
		return codeUnknown
	case msgUnbalanced, msgCharacter:
		return codeQuotes
	case msgInclude:
		return codeInclude
	}
	return codeValue
}

// Reject adds an error that another package finds in the configuration; with a Line, of
// the text that Check began with.
func (r *Report) Reject(e *FatalError) {
	q := Problem{File: e.File, Line: e.Line, Severity: IsError, Code: codeWhole, Message: e.Message, Hint: e.Hint}
	for _, p := range r.lines {
		if p.file == e.File && p.n == e.Line {
			q.Code, q.Text = codeValue, strings.TrimRight(p.raw, blanks)
			q.Column, q.EndColumn = wordsFrom(wordSub).columns(p.raw)
		}
	}
	q.mask()
	r.Problems = append(r.Problems, q)
}
