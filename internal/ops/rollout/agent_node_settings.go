package rollout

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/sys/readlimit"
	"gosentinel/internal/wire/syntax"
)

// All nodes of a host read one server.conf. This file refuses the settings that they cannot share.
// A shared pidfile or logfile does no harm, and the servers reject a path in the names of their data files.
//
// Rule: M-104.

// checkNodeSettings needs the files of s on disk, because it names the line.
func (h *agent) checkNodeSettings(ctx context.Context, s setup) error {
	if s.files.Nodes() == nil {
		return nil
	}
	program := h.programVersion(ctx, s.files)
	isRedis70 := program.Major == 7 && program.Minor == 0
	private := h.sandboxOf(h.serverUnit()).private
	for k, node := range s.servers {
		setting, reason := wrongAnnouncement(node, isRedis70)
		if setting == "" {
			setting, reason = sharedResource(node, s.servers[k+1:], private)
		}
		if setting != "" {
			return fmt.Errorf("%s: %s cannot be set for all nodes, because %s; remove that line", s.locate(setting, node), setting, reason)
		}
	}
	return nil
}

// wrongAnnouncement returns a setting with which a node would announce a port on which it does not listen,
// or an address at which its supervisor does not register it.
func wrongAnnouncement(node server, isRedis70 bool) (setting, reason string) {
	announcedIP, ownIP := node.Value("cluster-announce-ip"), node.Value("replica-announce-ip")
	if announcedIP != "" && ownIP != "" && announcedIP != ownIP {
		return "cluster-announce-ip", fmt.Sprintf("the node of %s would announce %s, but its replica-announce-ip is %s", node.Shard, announcedIP, ownIP)
	}
	// The announced port of the other protocol is unused, except that Redis 7.0 falls back on the plain one.
	settings := []string{"cluster-announce-port", "cluster-announce-client-port"}
	if node.hasClusterTLS() {
		settings = []string{"cluster-announce-tls-port", "cluster-announce-client-tls-port"}
		if isRedis70 && node.port("cluster-announce-tls-port") == 0 {
			settings = append(settings, "cluster-announce-port")
		}
	}
	for _, setting := range append(settings, "replica-announce-port", "slave-announce-port", "cluster-announce-bus-port") {
		announced, own := node.port(setting), node.nodePort()
		if setting == "cluster-announce-bus-port" {
			own = node.busPort()
		}
		if announced != 0 && announced != own {
			return setting, fmt.Sprintf("the node of %s would announce port %d, but listens on %d", node.Shard, announced, own)
		}
	}
	return "", ""
}

// sharedResource returns a setting that gives a node the port or the file of another node of its host.
// Each node has its own copy of the private directories.
func sharedResource(node server, others []server, private []string) (setting, reason string) {
	for _, other := range others {
		both := "the nodes of " + node.Shard + " and " + other.Shard + " would both use "
		for _, setting := range []string{"port", "tls-port", "cluster-port", "rdma-port"} {
			if node.port(setting) != 0 && node.port(setting) == other.port(setting) {
				return setting, fmt.Sprint(both, "port ", node.port(setting))
			}
		}
		for _, setting := range []string{"unixsocket", "cluster-config-file", "appenddirname"} {
			path := node.resolve(node.Value(setting))
			isPrivate := setting == "unixsocket" && isBelow(path, private...)
			if !isPrivate && path == other.resolve(other.Value(setting)) {
				return setting, both + path
			}
		}
	}
	return "", ""
}

// resolve returns the file that a server opens for a path.
func (s server) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(s.Value("dir"), path)
}

// locate returns FILE:LINE of a line, in server.conf or an included file, that has a node's value of a setting.
func (s setup) locate(setting string, node server) string {
	paths := []string{filepath.Join(s.dir, "server.conf")}
	for k := 0; k < len(paths); k++ {
		text, _ := readlimit.File(paths[k], conf.MaxSize) // readSetup has read it
		for number, line := range syntax.Lines(string(text)) {
			words, _ := syntax.Words(line)
			switch {
			case len(words) != 2:
			case strings.EqualFold(words[0], setting) && words[1] == node.Value(setting):
				return fmt.Sprint(strings.TrimPrefix(paths[k], s.dir+"/"), ":", number)
			case strings.EqualFold(words[0], "include"):
				included, _ := filepath.Glob(server{Settings: s.server}.resolve(words[1]))
				paths = append(paths, slices.DeleteFunc(included, func(path string) bool { return slices.Contains(paths, path) })...)
			}
		}
	}
	return "server.conf"
}
