package serverd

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
