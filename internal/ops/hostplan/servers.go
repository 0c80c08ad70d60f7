package hostplan

// Server is one of the servers that a host runs.
type Server struct {
	// Config is the name of its configuration file.
	Config string
	// Probe is the HTTP address of its supervisor.
	Probe string
}

// Servers returns the servers of the host with these files. A witness has none.
func (f Files) Servers() []Server {
	if f.IsWitness() {
		return nil
	}
	return []Server{{Config: "server.conf", Probe: f.Option("supervisor.conf", "http ")}}
}
