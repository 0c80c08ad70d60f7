package serverd

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
)

// serverConfig is the server's command line and its configuration file.
type serverConfig struct {
	program string
	options []string            // the arguments after the file
	lines   []string            // the file, with each include replaced by the included lines
	values  map[string][]string // the last value of each directive

	modules       []string // the file names in loadmodule lines
	renamesConfig bool     // rename-command hides CONFIG
	hasPipe       bool     // a file can be read only once

	fileSizes            map[string]int // in bytes, by path
	filesRead, bytesRead int
}

func (c *serverConfig) check() error {
	_, isSentinel := c.values["sentinel"]
	socket := c.value("unixsocket")
	switch {
	case isSentinel:
		return errors.New("only a server can be supervised, not a Sentinel")
	case c.value("aclfile") != "":
		return errors.New("aclfile is not supported, because the supervisor adds a user of its own; replace the word aclfile with include")
	case socket != "" && !filepath.IsAbs(socket):
		return errors.New("unixsocket must be an absolute path, because the supervisor connects to it")
	}
	return nil
}

// value returns the first word of the first of these directives that is set.
func (c *serverConfig) value(names ...string) string {
	for _, name := range names {
		if len(c.values[name]) > 0 {
			return c.values[name][0]
		}
	}
	return ""
}

func (c *serverConfig) isOn(name string) bool { return strings.EqualFold(c.value(name), "yes") }

// address returns the address at which the Sentinels and the other servers reach this server.
func (c *serverConfig) address() (syntax.Address, error) {
	host := cmp.Or(c.value("replica-announce-ip", "slave-announce-ip"), c.boundIP())
	if host == "" {
		return syntax.Address{}, errors.New("the server's address is unknown; set replica-announce-ip to the IP or host name at which the Sentinels reach it")
	}
	port := cmp.Or(c.value("port"), "6379")
	if c.isOn("tls-replication") {
		port = c.value("tls-port")
	}
	announced := c.value("replica-announce-port", "slave-announce-port")
	if announced != "" && announced != "0" {
		port = announced
	}
	number, err := syntax.Int(port, 1, 65535)
	if err != nil {
		// publicRejection masks a value only between single quotes.
		return syntax.Address{}, fmt.Errorf("the server has no port for replication (found '%s'); set port, or tls-port with tls-replication yes", port)
	}
	return syntax.Address{Host: host, Port: int(number)}, nil
}

// boundIP returns the first specific IP in bind, preferring one that is not a loopback address.
func (c *serverConfig) boundIP() string {
	loopback := ""
	for _, word := range strings.Fields(strings.Join(c.values["bind"], " ")) {
		ip, err := netip.ParseAddr(strings.TrimPrefix(word, "-"))
		switch {
		case err != nil || ip.IsUnspecified():
			return ""
		case !ip.IsLoopback():
			return ip.String()
		}
		loopback = cmp.Or(loopback, ip.String())
	}
	return loopback
}

// findUser returns the index of a user's line and its rules, or -1.
func (c *serverConfig) findUser(user string) (line int, rules []string) {
	for k, text := range c.lines {
		words, _ := syntax.Words(text)
		if len(words) >= 2 && strings.EqualFold(words[0], "user") && words[1] == user {
			return k, words[2:]
		}
	}
	return -1, nil
}

// addRules appends ACL rules to a user's line, because a server rejects a second line for a user.
func (c *serverConfig) addRules(user string, rules []string) error {
	k, _ := c.findUser(user)
	switch {
	case k >= 0:
		c.lines[k] += " " + strings.Join(rules, " ")
	case user == "default":
		c.lines = append(c.lines, "user default on ~* &* +@all "+strings.Join(rules, " "))
	default:
		return fmt.Errorf("user %q has a password file, but no user line in the server's configuration file", user)
	}
	return nil
}

// arguments returns the server's command line. The "-" makes it read its configuration from standard
// input. It then has no file in which CONFIG REWRITE could save a role or a password.
func (c *serverConfig) arguments(host string) []string {
	args := slices.Concat([]string{"-"}, c.options, c.busOptions(), []string{"--daemonize", "no", "--supervised", "no", "--replica-announce-ip", host})
	if c.isNode() {
		return args // its role is in nodes.conf
	}
	return append(args, "--replicaof", membership.PlaceholderHost, strconv.Itoa(membership.PlaceholderPort))
}

func (c *serverConfig) text() string { return strings.Join(c.lines, "\n") }

var tlsFileSettings = []string{"tls-cert-file", "tls-key-file", "tls-client-cert-file", "tls-client-key-file", "tls-ca-cert-file", "tls-ca-cert-dir"}

// tlsFiles returns the certificate and key files that the server uses.
func (c *serverConfig) tlsFiles() (paths []string) {
	for _, name := range tlsFileSettings {
		path := c.value(name)
		if path != "" {
			paths = append(paths, c.resolve(path))
		}
	}
	return paths
}
