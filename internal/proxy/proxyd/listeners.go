package proxyd

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/proxy/engine"
)

// ListenOption is an option that declares listeners for Redis clients.
type ListenOption struct {
	Name          string
	TLS, ReadOnly bool
	addresses     func(*Settings) *[]string
}

// ListenOptions lists each kind of listener for Redis clients.
var ListenOptions = []ListenOption{
	{Name: "listen", addresses: func(s *Settings) *[]string { return &s.Listen }},
	{Name: "tls-listen", TLS: true, addresses: func(s *Settings) *[]string { return &s.TLS.Listen }},
	{Name: "read-only-listen", ReadOnly: true, addresses: func(s *Settings) *[]string { return &s.ReadOnly }},
	{Name: "tls-read-only-listen", TLS: true, ReadOnly: true, addresses: func(s *Settings) *[]string { return &s.TLS.ReadOnly }},
}

// IsListenOption reports whether a lowercase name is one of ListenOptions.
func IsListenOption(name string) bool {
	return slices.ContainsFunc(ListenOptions, func(o ListenOption) bool { return o.Name == name })
}

// Addresses returns the values of the option in s.
func (o ListenOption) Addresses(s *Settings) []string { return *o.addresses(s) }

// suffix distinguishes the option's listeners in the log and in a hot restart.
func (o ListenOption) suffix() (suffix string) {
	if o.TLS {
		suffix += ", TLS"
	}
	if o.ReadOnly {
		suffix += ", read-only"
	}
	return suffix
}

func (o ListenOption) endpoint() engine.Endpoint {
	if o.ReadOnly {
		return engine.ReadOnly
	}
	return engine.Main
}

func (s *Settings) hasReadOnlyEndpoint() bool { return len(s.ReadOnly)+len(s.TLS.ReadOnly) > 0 }

// listenOption names an option in use that serves TLS clients, or returns "".
func (t *TLS) listenOption() string {
	switch {
	case len(t.Listen) > 0:
		return "tls-listen"
	case len(t.ReadOnly) > 0:
		return "tls-read-only-listen"
	}
	return ""
}

// socketGroupAccess is added to the default mode of a Unix listener. Services run with a umask that
// protects their files, and that would leave the socket without any client.
const socketGroupAccess fs.FileMode = 0o660

var errInvalidSocketMode = errors.New("expected octal permissions from 0 to 777, such as 660")

func parseSocketMode(word string) (fs.FileMode, error) {
	mode, err := strconv.ParseUint(word, 8, 9)
	if err != nil {
		return 0, errInvalidSocketMode
	}
	return fs.FileMode(mode), nil
}

// applySocketMode sets the permissions of a listener's file. A mode of 0 selects the default.
// It ignores addresses that have no file.
//
// Rule: P-5.
func applySocketMode(addr string, mode fs.FileMode) error {
	path, isUnix := strings.CutPrefix(addr, "unix:")
	if !isUnix || strings.HasPrefix(path, "@") {
		return nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if mode == 0 {
		mode = info.Mode().Perm() | socketGroupAccess
	}
	if mode == info.Mode().Perm() {
		return nil
	}
	return os.Chmod(path, mode)
}
