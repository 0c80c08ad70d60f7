// Package syntax reads the lines, flags and values of gosentinel's own settings,
// so that the daemon, the proxy and the command-line tools accept the same forms.
// Redis's directives keep Redis's stricter syntax and do not use the value parsers.
//
// An error says what was expected; the caller adds the name of the setting. No
// error contains the password of a URL.
package syntax
