package bootstrap

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/rules/placement"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
)

// The directories on a host, which the systemd units also name. Each has a subdirectory per group.
const (
	ConfigRoot = "/etc/gosentinel"
	StateRoot  = "/var/lib/gosentinel"
	DataRoot   = "/var/lib/gosentinel-server"
)

const groupVersion = 1

// ToleratesLoss is the smallest number of hosts that keeps a majority without one of them.
const ToleratesLoss = 3

// Group is the content of group.json, from which later hosts and certificates are made.
type Group struct {
	Version      int      `json:"version"`
	Name         string   `json:"name"`
	Hosts        []string `json:"hosts"`
	Witnesses    []string `json:"witnesses,omitempty"` // the Hosts that have no server
	Endpoint     string   `json:"endpoint"`
	Valkey       bool     `json:"valkey"`
	NoTLS        bool     `json:"no_tls"`
	Async        bool     `json:"async"`
	Quorum       int      `json:"quorum"`
	ServerPort   int      `json:"server_port"`
	ProxyPort    int      `json:"proxy_port"`
	SentinelPort int      `json:"sentinel_port"`
	ProbePort    int      `json:"probe_port"`
	// Shards is nil unless the group is a Redis Cluster.
	Shards placement.Shards `json:"shards,omitempty"`
}

// InputError is a mistake in the arguments.
type InputError string

func (e InputError) Error() string { return string(e) }

func invalid(format string, args ...any) error { return InputError(fmt.Sprintf(format, args...)) }

var (
	groupName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
	// The last label needs a letter first, so that a mistyped IP is not taken for a name.
	hostName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)
)

// HasRun reports whether the Sentinel of a group has been started on this host.
func HasRun(name string) bool {
	_, err := os.Stat(path.Join(StateRoot, name))
	return err == nil
}

// IsGroupName reports whether a name is safe in paths and in the names of units.
func IsGroupName(name string) bool { return groupName.MatchString(name) }

// check validates everything but the hosts.
func (g *Group) check() error {
	if !groupName.MatchString(g.Name) {
		return invalid("invalid group name %q: the first argument names the group, with up to 64 letters, digits, - and _", g.Name)
	}
	ports := append(g.serverPorts(), g.ProxyPort, g.SentinelPort, g.ProbePort+1, g.ProbePort+2)
	for k, port := range ports {
		if port < 1024 || port > 65535 {
			return invalid("invalid port %d: the services are unprivileged, so use 1024 to 65535; %s", port, g.derivedPorts())
		}
		if slices.Contains(ports[:k], port) {
			return invalid("port %d is used twice; %s", port, g.derivedPorts())
		}
	}
	if g.Endpoint == "" {
		return nil
	}
	var err error
	g.Endpoint, err = CanonicalHost(g.Endpoint)
	return err
}

// Servers returns the hosts that are not witnesses.
func (g Group) Servers() []string { return without(g.Hosts, g.Witnesses) }

func without(hosts, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return slices.Contains(excluded, host) })
}

// VerifiedName is the name that applications expect in a host's certificate.
func (g Group) VerifiedName(host string) string { return cmp.Or(g.Endpoint, host) }

// LocalPort is the loopback port of the proxy on an application's host. It depends on the name, so that one
// host can use several groups. The range is below the ephemeral ports, and has no default port.
func (g Group) LocalPort() int { return 28000 + int(crc32.ChecksumIEEE([]byte(g.Name))%4000) }

// haproxyPort is the loopback port in the haproxy.cfg of 0.8.0.
func (g Group) haproxyPort() int { return 21000 + 2*int(crc32.ChecksumIEEE([]byte(g.Name))%2500) }

// ProxyFile is the name of the local proxy's file, in clients and on the application hosts.
func (g Group) ProxyFile() string { return "proxy-" + g.Name + ".conf" }

func (g Group) urlHost() string { return g.VerifiedName(g.Hosts[0]) }

// RemovedURLHost returns the removed host that the URL of g, the group before the removal, names, or "".
//
// Rule: M-21.
func (g Group) RemovedURLHost(removed []string) string {
	if len(g.Hosts) == 0 || !slices.Contains(removed, g.urlHost()) {
		return ""
	}
	return g.urlHost()
}

// witnessedServers is the least number with which a witness is useful: a master and a replica.
const witnessedServers = 2

func (g *Group) checkWitnesses() error {
	if len(without(g.Witnesses, g.Hosts)) > 0 {
		return invalid("every witness must also be listed in hosts")
	}
	if len(g.Witnesses) > 0 && len(g.Servers()) < witnessedServers {
		return invalid("a group with a witness needs at least two other hosts, because a witness has no copy of the data")
	}
	return nil
}

// addMembers appends hosts with and without a server, and returns all of them.
//
// Rule: M-66.
func (g *Group) addMembers(servers, witnesses []string) ([]string, error) {
	added, err := g.addHosts(slices.Concat(servers, witnesses))
	if err != nil {
		return nil, err
	}
	g.Witnesses = append(g.Witnesses, added[len(syntax.List(servers...)):]...)
	return added, g.checkWitnesses()
}

// addHosts appends hosts to the group, and returns them in their canonical form.
func (g *Group) addHosts(words []string) ([]string, error) {
	before := len(g.Hosts)
	for _, word := range syntax.List(words...) {
		host, err := CanonicalHost(word)
		switch {
		case err != nil:
			return nil, err
		case slices.Contains(g.Hosts, host):
			return nil, invalid("duplicate host %q: it is already in the group", word)
		case slices.Contains([]string{clientsDir, privateDir, renewedDir, removedDir, scriptsDir}, host), slices.Contains(sharedFiles, host):
			return nil, invalid("host %q has the name of another directory of the group; use its IP or its full name", word)
		case len(g.Hosts) == syncrep.MaxMembers:
			return nil, invalid("cannot add host %q: a group has at most %d", word, syncrep.MaxMembers)
		}
		g.Hosts = append(g.Hosts, host)
	}
	if len(g.Hosts) == before {
		return nil, invalid("no host is given")
	}
	k := slices.IndexFunc(g.Hosts, func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() })
	if k >= 0 && len(g.Hosts) > 1 {
		return nil, invalid("invalid host %q: the other hosts cannot reach a loopback address", g.Hosts[k])
	}
	return g.Hosts[before:], nil
}

// CanonicalHost validates an IP address or a host name.
func CanonicalHost(word string) (string, error) {
	ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(word, "["), "]"))
	ip = ip.Unmap()
	name := strings.TrimSuffix(strings.ToLower(word), ".")
	switch {
	case err == nil && ip.Zone() == "" && (ip.IsGlobalUnicast() || ip.IsLoopback()):
		return ip.String(), nil
	case err == nil:
		return "", invalid("invalid host %q: it is a wildcard, broadcast, multicast or link-local address", word)
	case strings.Contains(word, ":"):
		return "", invalid("invalid host %q: give only an IP or a host name, and set ports with --server-port and the like", syntax.Redact(word))
	case len(name) > 253 || !hostName.MatchString(name):
		return "", invalid("invalid host %q: it is neither an IP address nor a host name", syntax.Redact(word))
	}
	return name, nil
}

// setDefaults derives the settings of a new group from its size.
func (g *Group) setDefaults() {
	g.Version = groupVersion
	g.Quorum = quorum.Majority(len(g.Hosts))
	g.Async = g.Async || len(g.Servers()) < ToleratesLoss
}

func isName(host string) bool { return net.ParseIP(host) == nil }

func joinPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// hostDir avoids colons, which scp takes for the end of a host name.
func hostDir(host string) string { return strings.ReplaceAll(host, ":", "_") }
