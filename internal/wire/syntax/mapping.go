package syntax

import (
	"errors"
	"strconv"
)

// ParseMapping reads the two sides of an address mapping. They are either both host:port,
// or both hosts, in which case the port is kept.
func ParseMapping(from, to string) (key, value string, err error) {
	const noPort = -1
	var sides [2]string
	var hasPort [2]bool
	for i, word := range []string{from, to} {
		a, err := ParseAddress(word, noPort)
		switch {
		case err != nil:
			return "", "", err
		case a.TLS || a.User+a.Password != "":
			return "", "", errors.New("a mapped address cannot set TLS or credentials")
		case a.Port == noPort:
			sides[i] = a.Host
		default:
			sides[i], hasPort[i] = a.String(), true
		}
	}
	if hasPort[0] != hasPort[1] {
		return "", "", errors.New("expected two <host>:<port> addresses, or two hosts")
	}
	return sides[0], sides[1], nil
}

// Mapped applies the results of ParseMapping to host:port. A rule for the whole address
// takes precedence over one for its host. If no rule matches, it returns addr and false.
func Mapped(rules map[string]string, addr string) (string, bool) {
	to, ok := rules[addr]
	if ok {
		return to, true
	}
	a, err := parseAddress(addr, 0)
	if err != nil {
		return addr, false
	}
	to, ok = rules[a.Host]
	if !ok {
		return addr, false
	}
	return join(to, strconv.Itoa(a.Port)), true
}
