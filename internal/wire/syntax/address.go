package syntax

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"unicode"
)

const (
	maxPort  = 65535
	loopback = "127.0.0.1"
)

// Address is a server to connect to. Only a URL sets the fields after Port.
type Address struct {
	Host string // a name or an IP address, without brackets
	Port int

	URL            bool
	TLS            bool // rediss://
	User, Password string
}

// String returns host:port, never the credentials.
func (a Address) String() string { return join(a.Host, strconv.Itoa(a.Port)) }

func join(host, port string) string {
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return host + ":" + port
}

// ParseAddress reads host:port, [IPv6]:port, :port (this host), a host alone, or
// redis[s]://[[user]:password@]host[:port]. With defaultPort 0 the port is required.
func ParseAddress(s string, defaultPort int) (Address, error) {
	a, err := parseAddress(s, defaultPort)
	if err != nil {
		return Address{}, fmt.Errorf("invalid address %q: %w", Redact(s), err)
	}
	return a, nil
}

func parseAddress(s string, defaultPort int) (a Address, err error) {
	if scheme, rest, isURL := strings.Cut(s, "://"); isURL {
		if a, s, err = parseURL(scheme, rest); err != nil {
			return a, err
		}
	}
	host, port, hasPort, err := splitHostPort(s)
	switch {
	case err != nil:
		return a, err
	case !hasPort && (defaultPort == 0 || isNumber(host) || host == ""):
		return a, errors.New("expected <host>:<port>")
	case hasPort:
		if defaultPort, err = parsePort(port, 1); err != nil {
			return a, err
		}
	}
	a.Host, a.Port = cmp.Or(host, loopback), defaultPort
	return a, nil
}

// parseURL reads all of a URL but its host and port, which it returns. Unlike
// url.Parse it accepts a password with unescaped punctuation, as redis-cli does.
func parseURL(scheme, rest string) (a Address, hostPort string, err error) {
	switch strings.ToLower(scheme) {
	case "redis", "valkey":
	case "rediss", "valkeys":
		a.TLS = true
	default:
		return a, "", errors.New("a URL must begin with redis:// or rediss://")
	}
	a.URL = true
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		user, password, hasUser := strings.Cut(rest[:at], ":")
		if !hasUser { // redis://password@host, as redis-cli reads it
			user, password = "", user
		}
		var userErr, passwordErr error
		a.User, userErr = url.PathUnescape(user)
		a.Password, passwordErr = url.PathUnescape(password)
		if userErr != nil || passwordErr != nil {
			return a, "", errors.New("write % in a user name or password as %25")
		}
		rest = rest[at+1:]
	}
	hostPort, path, _ := strings.Cut(rest, "/")
	if path != "" && path != "0" || strings.ContainsAny(hostPort, "?#") {
		return a, "", errors.New("the URL must not have a database number, a path or parameters")
	}
	return a, hostPort, nil
}

func splitHostPort(s string) (host, port string, hasPort bool, err error) {
	if _, err := netip.ParseAddr(s); err == nil {
		return s, "", false, nil
	}
	host = s
	if at := strings.LastIndexByte(s, ':'); at > strings.LastIndexByte(s, ']') {
		host, port, hasPort = s[:at], s[at+1:], true
	}
	if len(host) > 2 && host[0] == '[' && host[len(host)-1] == ']' {
		host = host[1 : len(host)-1]
		if _, err := netip.ParseAddr(host); err == nil {
			return host, port, hasPort, nil
		}
	}
	if strings.ContainsFunc(host, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}) {
		return "", "", false, errors.New("expected <host>:<port>, with an IPv6 address in brackets")
	}
	return host, port, hasPort, nil
}

func parsePort(s string, least int64) (int, error) {
	n, err := Int(s, least, maxPort)
	if err != nil {
		return 0, fmt.Errorf("the port must be a number from %d to %d", least, maxPort)
	}
	return int(n), nil
}

func isNumber(s string) bool { return s != "" && strings.Trim(s, digits) == "" }

// Addresses reads a List of what ParseAddress reads. A host may be followed by its
// port as a separate word, as in sentinel.conf.
func Addresses(words []string, defaultPort int) ([]Address, error) {
	var all []Address
	items := List(words...)
	for i := 0; i < len(items); i++ {
		item := items[i]
		if host, _, hasPort, err := splitHostPort(item); err == nil && !hasPort && i+1 < len(items) && isNumber(items[i+1]) {
			i++
			item = join(host, items[i])
		}
		a, err := ParseAddress(item, defaultPort)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	if len(all) == 0 {
		return nil, errors.New("expected <host>:<port>")
	}
	return all, nil
}

// CommonURL returns the scheme and credentials that the URLs among all have in common.
// A client uses one login and one transport, also for the servers that it discovers.
func CommonURL(all []Address) (common Address, err error) {
	for _, a := range all {
		if !a.URL {
			continue
		}
		if common.URL && common.TLS != a.TLS {
			return Address{}, errors.New("redis:// and rediss:// URLs cannot be mixed")
		}
		common.URL, common.TLS = true, a.TLS
		if a.User+a.Password == "" {
			continue
		}
		if common.User+common.Password != "" && (common.User != a.User || common.Password != a.Password) {
			return Address{}, errors.New("all URLs must have the same credentials")
		}
		common.User, common.Password = a.User, a.Password
	}
	return common, nil
}

// ListenAddress reads a TCP address to listen on: host:port, a port alone for
// loopback, or :port or *:port for all interfaces, which gives the Host "".
// Port 0 lets the kernel choose.
func ListenAddress(s string) (Address, error) {
	text := s
	if isNumber(s) {
		text = loopback + ":" + s
	} else if strings.HasPrefix(s, "*:") {
		text = s[1:]
	}
	host, port, hasPort, err := splitHostPort(text)
	if err == nil && !hasPort {
		err = errors.New("expected <host>:<port>, :<port> or <port>")
	}
	a := Address{Host: host}
	if err == nil {
		a.Port, err = parsePort(port, 0)
	}
	if err != nil {
		return Address{}, fmt.Errorf("invalid address %q: %w", Redact(s), err)
	}
	return a, nil
}

// List splits words at commas and blanks and drops empty items. A comma in the
// credentials of a URL does not split.
func List(words ...string) []string {
	var items []string
	for _, rest := range words {
		for rest != "" {
			end := itemEnd(rest)
			if end > 0 {
				items = append(items, rest[:end])
			}
			rest = rest[min(end+1, len(rest)):]
		}
	}
	return items
}

func itemEnd(s string) int {
	end := strings.IndexAny(s, separators)
	if end < 0 {
		return len(s)
	}
	if !strings.Contains(s[:end], "://") {
		return end
	}
	if _, to := credentials(s); end < to {
		return to + itemEnd(s[to:])
	}
	return end
}

const separators = ", \t"

// credentials returns the byte range of user:password in the first URL of s, or 0, 0.
func credentials(s string) (from, to int) {
	before, rest, _ := strings.Cut(s, "://")
	rest, _, _ = strings.Cut(rest, "://")
	at := strings.LastIndexByte(rest, '@')
	if at < 0 {
		return 0, 0
	}
	from = len(before) + len("://")
	return from, from + at
}

// Redact replaces everything that may be the credentials of an address by asterisks.
func Redact(s string) string {
	// Some client libraries take the password as a parameter of the address.
	const parameter = "password="
	for i := range len(s) - len(parameter) {
		end := i + len(parameter)
		if strings.EqualFold(s[i:end], parameter) {
			s = s[:end] + "***"
			break
		}
	}
	at := strings.LastIndexByte(s, '@')
	if at < 0 {
		return s
	}
	from := 0
	if scheme := strings.Index(s[:at], "://"); scheme >= 0 {
		from = scheme + len("://")
	}
	return s[:from] + "***" + s[at:]
}

// IsUnspecified reports whether host is 0.0.0.0 or ::, which a client cannot use to reach another host.
func IsUnspecified(host string) bool {
	// This spares a host name the allocation of a parse error.
	if !strings.HasPrefix(host, "0") && !strings.HasPrefix(host, ":") {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsUnspecified()
}

// UnspecifiedAnnounceIP is the warning for an announce-ip that IsUnspecified.
func UnspecifiedAnnounceIP(host string) string {
	return "WARNING: announce-ip " + host + " is ignored, because other Sentinels cannot connect to it; " +
		"this Sentinel announces the local address of each connection"
}
