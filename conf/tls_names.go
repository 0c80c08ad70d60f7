package conf

import (
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/syntax"
)

const (
	verifyHostnames = "tls-verify-hostnames"
	// maxVerifyNames bounds one line of verify-names.
	maxVerifyNames = 256
)

func expectedPeerName(text string) (message string) {
	if _, err := certname.ParseExpected(text); err != nil {
		return err.Error()
	}
	return ""
}

// setVerifyHostnames also takes auto, with which a state file overrides the config file.
//
// Rule: B-125.
func (l *loader) setVerifyHostnames(_ *masterReader, args []string) string {
	switch value := lower(args[0]); value {
	case certname.Yes, certname.No:
		l.cfg.State.VerifyHostnames = value
	case certname.Auto:
		l.cfg.State.VerifyHostnames = ""
	default:
		return "Please specify yes or no for the tls-verify-hostnames option."
	}
	return ""
}

func addVerifyNames(s *State, values []string) string {
	s.VerifyNames = append(s.VerifyNames, syntax.List(values...)...)
	return ""
}
