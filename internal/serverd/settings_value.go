package serverd

import (
	"strings"

	"gosentinel/internal/rules/cluster"
)

// Value returns the first word of the first of these directives that is set, or "".
func (s *Settings) Value(names ...string) string { return s.config.value(names...) }

// Values returns all words of a directive's last line.
func (s *Settings) Values(name string) []string { return s.config.values[name] }

// Address returns the address at which the other hosts reach the server.
func (s *Settings) Address() string {
	address, _ := s.config.address() // ReadSettings has checked it
	return address.String()
}

// HasTable reports whether a cluster node has a usable nodes.conf.
func (s *Settings) HasTable() bool {
	hasTable, _ := s.config.hasTable() // its supervisor reports a file that cannot be read
	return hasTable
}

// HasJoined reports whether a cluster node's table shows that it has had slots or peers. A node that has
// started empty writes a table too.
func (s *Settings) HasJoined() bool {
	table, _, _ := s.config.usableTable() // its supervisor reports a file that cannot be read
	text, _, _ := strings.Cut(string(table), "vars currentEpoch ")
	nodes, _ := cluster.ParseNodes(text)
	return len(nodes) > 1 || (len(nodes) == 1 && nodes[0].Owns())
}
