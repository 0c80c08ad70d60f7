package conf

import (
	"fmt"
	"strings"
)

// RedisVersion is the version whose surface the program has, and which it
// reports to everyone.
//
// Rule.
const RedisVersion = "7.2.4"

// FatalError is a rejected line or, if Line is 0, a rejected configuration. Startup prints its Block
// to stderr and exits with status 1.
//
// Rule: C-22.
type FatalError struct {
	Line    int    // from 1, in the text that holds it (C-3); 0 = no line
	Text    string // the stripped line, with its secrets; Error and Block mask them
	Message string
	// File is the included file, or the state file, that holds the line; "" = the text
	// that Load begins with.
	File string
	// Column and EndColumn are what the message is about: characters of the line as
	// the file has it, from 1, the latter behind the last; 0 = not known.
	Column, EndColumn int
	// Hint suggests a fix, such as the directive that a name probably stands for; "" = none.
	Hint string
}

// Error is the message with its line, on one line.
func (e *FatalError) Error() string {
	if e.Line == 0 {
		return e.Message
	}
	return fmt.Sprintf("line %d: '%s': %s", e.Line, Redact(e.Text), redactMessage(e.Message, e.Text))
}

// Block is what goes to stderr, line feeds included.
//
// Departs: ADR 0005, secrets are masked (C-161).
func (e *FatalError) Block() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n*** FATAL CONFIG FILE ERROR (Redis %s) ***\n", RedisVersion)
	if e.Line > 0 {
		fmt.Fprintf(&b, "Reading the configuration file, at line %d\n>>> '%s'\n", e.Line, Redact(e.Text))
	}
	b.WriteString(redactMessage(e.Message, e.Text) + "\n")
	if e.Hint != "" {
		b.WriteString("Hint: " + e.Hint + "\n")
	}
	return b.String()
}

// OpenError is a config file, included or main, that cannot be read. Its Error
// text is the line to log at level #; the start ends with status 1.
//
// Rule: C-27.
type OpenError struct {
	Path string
	Err  error
}

// Error is the line to log.
func (e *OpenError) Error() string {
	return fmt.Sprintf("Fatal error, can't open config file '%s': %s", e.Path, e.Err)
}

// Unwrap is the error of the Host.
func (e *OpenError) Unwrap() error { return e.Err }
