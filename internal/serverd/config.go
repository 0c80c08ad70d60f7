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

	"gosentinel/conf"
	"gosentinel/internal/membership"
	"gosentinel/internal/readlimit"
	"gosentinel/internal/syntax"
)

// serverConfig is the server's command line and its configuration file.
type serverConfig struct {
	program string
	options []string // the arguments after the file
	lines   []string // the file
	// values has the last value of each directive. Included files are not read.
	values map[string][]string
}

// readServerConfig parses PROGRAM [FILE] [--DIRECTIVE VALUE...].
//
// Rule: M-10.
func readServerConfig(argv []string) (*serverConfig, error) {
	c := &serverConfig{program: argv[0], options: argv[1:], values: map[string][]string{}}
	if len(c.options) > 0 && !strings.HasPrefix(c.options[0], "--") {
		err := c.readFile(c.options[0])
		if err != nil {
			return nil, fmt.Errorf("cannot read the server's configuration: %w", err)
		}
		c.options = c.options[1:]
	}
	name := ""
	for _, arg := range c.options {
		words := strings.Fields(arg)
		if strings.HasPrefix(arg, "--") {
			name, words = strings.ToLower(words[0][2:]), words[1:]
			c.values[name] = nil
		}
		if slices.Contains([]string{"requirepass", "masterauth", "primaryauth"}, name) {
			return nil, fmt.Errorf("--%s would show the password to other users; put --requirepass-file or --masterauth-file before the --", name)
		}
		c.values[name] = append(c.values[name], words...)
	}
	return c, c.check()
}

func (c *serverConfig) readFile(path string) error {
	text, err := readlimit.File(path, conf.MaxSize)
	if err != nil {
		return err
	}
	if syntax.IsUTF16(string(text)) {
		return fmt.Errorf("%s: %s", path, syntax.UTF16Hint)
	}
	for _, line := range syntax.Lines(string(text)) {
		c.lines = append(c.lines, line)
		words, _ := syntax.Words(line) // the server reports syntax errors
		if len(words) > 0 {
			c.values[strings.ToLower(words[0])] = words[1:]
		}
	}
	return nil
}

func (c *serverConfig) check() error {
	_, isSentinel := c.values["sentinel"]
	socket := c.value("unixsocket")
	switch {
	case isSentinel || c.isOn("cluster-enabled"):
		return errors.New("only a standalone server can be supervised, not a Sentinel or a Redis Cluster node")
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
		return syntax.Address{}, fmt.Errorf("the server has no port for replication (found %q); set port, or tls-port with tls-replication yes", port)
	}
	return syntax.Address{Host: host, Port: int(number)}, nil
}

// boundIP returns the first specific IP in bind, preferring one that is not a loopback address.
func (c *serverConfig) boundIP() string {
	loopback := ""
	for _, word := range c.values["bind"] {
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

// addRules appends ACL rules to a user's line, because a server rejects a second line for a user.
func (c *serverConfig) addRules(user string, rules []string) error {
	k := slices.IndexFunc(c.lines, func(line string) bool {
		words, _ := syntax.Words(line)
		return len(words) >= 2 && strings.EqualFold(words[0], "user") && words[1] == user
	})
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
	return slices.Concat([]string{"-"}, c.options, []string{
		"--daemonize", "no", "--supervised", "no", "--replica-announce-ip", host,
		"--replicaof", membership.PlaceholderHost, strconv.Itoa(membership.PlaceholderPort),
	})
}

// tlsFiles returns the certificate and key files that the server uses.
func (c *serverConfig) tlsFiles() (paths []string) {
	for _, name := range []string{"tls-cert-file", "tls-key-file", "tls-client-cert-file", "tls-client-key-file", "tls-ca-cert-file", "tls-ca-cert-dir"} {
		path := c.value(name)
		switch {
		case filepath.IsAbs(path):
			paths = append(paths, path)
		case path != "":
			paths = append(paths, filepath.Join(c.value("dir"), path))
		}
	}
	return paths
}
