package problems

import "strings"

// Limits on untrusted text, in bytes.
const (
	MaxText   = 200
	maxReason = 600 // a certificate error has its advice at the end
)

// Printable truncates untrusted text and replaces all but printable ASCII, so that it can neither
// forge a log line nor control a terminal.
func Printable(text string) string { return printable(text, MaxText) }

// PrintableReason is Printable with a higher limit, for the reason why a connection ended.
func PrintableReason(reason string) string { return printable(reason, maxReason) }

// PrintableError is Printable for an error reply, and also removes the password of the credentials,
// which are the arguments of AUTH. A server that does not know a command repeats its arguments.
func PrintableError(reply string, credentials []string) string {
	reply, _, _ = strings.Cut(reply, ", with args beginning with")
	if n := len(credentials); n > 0 && credentials[n-1] != "" {
		reply = strings.ReplaceAll(reply, credentials[n-1], "***")
	}
	return Printable(reply)
}

func printable(text string, limit int) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text[:min(len(text), limit)])
}
