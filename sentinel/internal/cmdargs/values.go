package cmdargs

import (
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// Echo returns a client's input as an error reply repeats it: up to its first NUL.
//
// Rule: K-0.
func Echo(arg string) string {
	s, _, _ := strings.Cut(arg, "\x00")
	return s
}

// isAnnounceIP reports whether peers can parse a hello that carries v. The empty value unsets announce-ip.
func isAnnounceIP(v string) bool { return v == "" || conf.ValidHost(v) }

// isAnnouncePort reports whether v is a port, or 0, which unsets announce-port.
func isAnnouncePort(v string) bool {
	n, ok := resp.ParseInt(v)
	return ok && n >= 0 && n <= 65535
}

// isLogLevel reports whether v is a value of loglevel.
func isLogLevel(v string) bool {
	return slices.Contains([]string{"debug", "verbose", "notice", "warning", "nothing"}, strings.ToLower(v))
}
