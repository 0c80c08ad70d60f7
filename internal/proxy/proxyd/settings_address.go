package proxyd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// Ports of addresses that name only a host.
const (
	sentinelPort = 26379
	redisPort    = 6379
)

// serverTarget points to the settings that a URL can supply.
type serverTarget struct {
	port           int
	url            *syntax.Address // what the earlier URLs have in common
	tls            *bool
	user, password *string
}

func (s *Settings) sentinelTarget() serverTarget {
	return serverTarget{sentinelPort, &s.sentinelURL, &s.TLS.Others, &s.User, &s.Password}
}

func (s *Settings) clusterTarget() serverTarget {
	return serverTarget{redisPort, &s.clusterURL, &s.TLS.Master, &s.ClusterUser, &s.ClusterPassword}
}

// read returns each server as host:port, and applies the scheme and credentials of URLs.
func (t serverTarget) read(words []string) (addrs []string, bad string) {
	all, err := syntax.Addresses(numericPorts(words), t.port)
	if err != nil {
		return nil, err.Error()
	}
	if *t.url, err = syntax.CommonURL(append(all, *t.url)); err != nil {
		return nil, err.Error()
	}
	for _, a := range all {
		addrs = append(addrs, a.String())
		*t.tls, *t.user, *t.password = *t.tls || a.TLS, cmp.Or(a.User, *t.user), cmp.Or(a.Password, *t.password)
	}
	return addrs, ""
}

// numericPorts replaces service names, as in host:redis, which the standard library accepts.
func numericPorts(words []string) (out []string) {
	for _, word := range words {
		if host, service, err := net.SplitHostPort(word); err == nil && strings.Trim(service, "0123456789") != "" {
			if port, err := net.LookupPort("tcp", service); err == nil {
				word = net.JoinHostPort(host, strconv.Itoa(port))
			}
		}
		out = append(out, word)
	}
	return out
}

func setShard(s *Settings, words []string) string {
	addrs, bad := s.clusterTarget().read(words)
	switch {
	case bad != "":
		return bad
	case len(addrs) > 1:
		return "expected one node; list additional seed nodes with the cluster option"
	}
	s.Shard = addrs[0]
	return ""
}

// Listeners returns the addresses in the values of a listen option, in the form that Listen takes.
//
// Rule: P-5.
func Listeners(words []string) (addrs []string, err error) {
	for _, word := range words {
		items := []string{word} // a path can contain commas and blanks
		if _, isPath := socketPath(word); !isPath {
			items = syntax.List(word)
		}
		for _, item := range items {
			addr, err := listenAddress(item)
			if err != nil {
				return nil, err
			}
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return nil, errors.New("expected <host>:<port>, unix:<path> or fd:<number>")
	}
	return addrs, nil
}

func listenAddress(text string) (string, error) {
	if path, ok := socketPath(text); ok {
		if path == "" {
			return "", errors.New("expected unix:<path>")
		}
		return "unix:" + path, nil
	}
	if number, ok := strings.CutPrefix(strings.ToLower(text), "fd:"); ok {
		if _, err := strconv.ParseUint(number, 10, 31); err != nil {
			return "", fmt.Errorf("invalid address %q: expected fd:<number>", text)
		}
		return "fd:" + number, nil
	}
	a, err := syntax.ListenAddress(numericPorts([]string{text})[0])
	if err != nil {
		return "", err
	}
	if host, _, err := net.SplitHostPort(text); err == nil && host != "*" {
		return text, nil // a hot restart finds the previous process's socket by this text
	}
	return a.String(), nil
}

// socketPath reads unix:<path> or an absolute path.
func socketPath(text string) (path string, ok bool) {
	if scheme, path, found := strings.Cut(text, ":"); found && strings.EqualFold(scheme, "unix") {
		return path, true
	}
	return text, strings.HasPrefix(text, "/")
}

func listeners(field func(*Settings) *[]string) func(*Settings, []string) string {
	return func(s *Settings, words []string) string {
		addrs, err := Listeners(words)
		if err != nil {
			return err.Error()
		}
		*field(s) = append(*field(s), addrs...)
		return ""
	}
}

func isOff(word string) bool { return word != "" && syntax.Path(word, "on") == "" }

func setHTTP(s *Settings, words []string) (bad string) {
	if isOff(words[0]) {
		s.HTTP = ""
		return ""
	}
	addr, err := listenAddress(words[0])
	if err != nil {
		return err.Error()
	}
	s.HTTP = addr
	return ""
}

func setControl(s *Settings, words []string) string {
	switch path, ok := socketPath(words[0]); {
	case isOff(words[0]):
		s.Control = ""
	case !ok || path == "":
		return "expected unix:<path>"
	default:
		s.Control = path
	}
	return ""
}

// setMap takes two addresses, or two hosts to translate every port.
func setMap(s *Settings, words []string) string {
	if len(words) != 2 {
		return "expected two <host>:<port> addresses, or two hosts"
	}
	from, to, err := syntax.ParseMapping(words[0], words[1])
	if err != nil {
		return err.Error()
	}
	s.Map[from] = to
	return ""
}
