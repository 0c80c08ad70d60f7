package admin

import (
	"fmt"
)

// Kind classifies an Error. The command line maps each kind to an exit status.
type Kind int

// Kinds of errors.
const (
	Failed      Kind = iota // the operation was refused or did not succeed
	Unreachable             // no Sentinel could be queried
	TimedOut                // more time might have helped
	Partial                 // it succeeded for only some Sentinels or masters
)

// Error is the failure of an operation. Its text can contain unescaped replies of servers.
type Error struct {
	Kind Kind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Errorf returns an Error with a message formatted as by fmt.Errorf.
func Errorf(kind Kind, format string, args ...any) error {
	return &Error{kind, fmt.Errorf(format, args...)}
}

// Refuse ends an operation before it has changed anything.
func Refuse(format string, args ...any) error {
	return Errorf(Failed, format+". Nothing was changed", args...)
}

// NoSentinel reports that no Sentinel could be queried.
func NoSentinel(cause error) error {
	return Errorf(Unreachable, "could not query any Sentinel: %w", cause)
}

// UnknownMaster reports a name that the first Sentinel does not monitor.
func (c *Client) UnknownMaster(name string) error {
	return Errorf(Failed, "%s does not monitor a master named %q; list masters with '%s status --all%s'", c.First, name, c.Program, c.Options)
}

// CheckLater says how to learn the result of a failover that is no longer followed.
func (c *Client) CheckLater() string {
	return fmt.Sprintf("check the result with '%s status%s'", c.Program, c.Options)
}
