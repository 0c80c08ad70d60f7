package rollout

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/daemon"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/ops/hostplan"
	"gosentinel/internal/serverd"
	"gosentinel/internal/survey"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// setup is a host's directory as its services read it.
type setup struct {
	group, dir string
	ownData    string // the data directory that systemd provides
	files      hostplan.Files
	sentinel   *conf.Config
	server     *serverd.Settings // nil if server.conf is missing or unusable
	servers    []server
}

// server is one of a host's servers with its settings.
type server struct {
	hostplan.Server
	*serverd.Settings
}

// readSetup reads files that are on disk in dir. The error is that of server.conf.
func (h *agent) readSetup(dir string, files hostplan.Files) (setup, error) {
	s := setup{group: h.Group, dir: dir, ownData: h.path(bootstrap.DataRoot, h.Group), files: files}
	s.sentinel = daemon.ReadConfig(filepath.Join(dir, "sentinel.conf"), nil).Config
	if files.IsWitness() {
		return s, nil
	}
	read := func(name string) (*serverd.Settings, error) {
		return serverd.ReadSettings([]string{files.Option("server.env", "SERVER="), filepath.Join(dir, name)})
	}
	shared, err := read("server.conf")
	if err != nil {
		return s, err
	}
	var servers []server
	for _, each := range files.Servers() {
		settings, err := read(each.Config)
		if err != nil {
			return s, err
		}
		servers = append(servers, server{each, settings})
	}
	s.server, s.servers = shared, servers
	return s, nil
}

// installed tolerates unusable files, because the run may be their repair.
func (h *agent) installed() setup {
	s, _ := h.readSetup(h.dir, h.current)
	return s
}

func (s setup) storage() hostplan.Storage {
	if s.server == nil {
		return hostplan.Storage{}
	}
	value := func(name, serverDefault string) string { return cmp.Or(s.server.Value(name), serverDefault) }
	// The trial server has validated these values.
	maxMemory, _ := syntax.Size(value("maxmemory", "0"), 0, math.MaxInt64)
	databases, _ := strconv.Atoi(value("databases", "16"))
	return hostplan.Storage{
		MaxMemory: maxMemory, Databases: databases, Dir: filepath.Clean(value("dir", ".")),
		FileNames: strings.Join([]string{value("dbfilename", "dump.rdb"), value("appenddirname", "appendonlydir"), value("appendfilename", "appendonly.aof")}, " "),
	}
}

// dataAccess returns the unit settings for a data directory other than the one that systemd provides.
// The server must not start before that disk is mounted, because it would be empty.
func (s setup) dataAccess() string {
	dir := s.storage().Dir
	if !filepath.IsAbs(dir) || dir == s.ownData {
		return ""
	}
	quoted := strconv.Quote(strings.ReplaceAll(dir, "%", "%%"))
	return fmt.Sprintf("# Written by gosentinel apply for dir in server.conf.\n[Unit]\nRequiresMountsFor=%s\n[Service]\nReadWritePaths=%[1]s\n", quoted)
}

// usage returns nil if the server does not respond or has not loaded its data.
func (s setup) usage(ctx context.Context, of server) *hostplan.Usage {
	answer, err := s.ask(ctx, s.endpointOf(of), s.sentinelLogin(), "INFO")
	info := reply.InfoFields(fmt.Sprint(answer))
	if err != nil || info["loading"] != "0" {
		return nil
	}
	u := &hostplan.Usage{MaxMemory: info.Number("maxmemory"), UsedBytes: info.Number("used_memory") - info.Number("mem_not_counted_for_evict")}
	u.Version, u.Evicts = replication.VersionOf(info), evicts(info["maxmemory_policy"])
	for field := range info {
		var index int
		_, err = fmt.Sscanf(field, "db%d", &index)
		if err == nil {
			u.Databases = max(u.Databases, index+1)
		}
	}
	return u
}

// endpoint is an address of one of the host's services.
type endpoint struct {
	address string
	hasTLS  bool
}

func (s setup) endpointOf(server server) endpoint {
	return endpoint{server.Address(), s.sentinel.Settings.TLS.Replication}
}

// serverEndpoint returns that of the first server. All have the same users.
func (s setup) serverEndpoint() endpoint { return s.endpointOf(s.servers[0]) }

// masterName is the name under which the Sentinels monitor the first server.
func (s setup) masterName() string { return strings.TrimSuffix(s.group+"/"+s.servers[0].Shard, "/") }

func (s setup) sentinelLogin() conf.Login {
	state := &s.sentinel.State
	for _, c := range state.Clusters {
		if c.Name == s.group {
			return state.ServerLogin(s.group, &c.Options)
		}
	}
	k := slices.IndexFunc(state.Masters, func(m *conf.Master) bool { return m.Name == s.group })
	if k < 0 {
		return conf.Login{}
	}
	return state.ServerLogin(s.group, &state.Masters[k].Options)
}

// client presents the host's own certificate.
func (s setup) client(to endpoint, login conf.Login) (*survey.Asker, error) {
	options := survey.Options{User: login.User, Password: login.Password.Reveal()}
	if to.hasTLS {
		material, err := tlsconf.Load(daemon.TLSSettings(s.sentinel.Settings.TLS.WithPassphrases(s.sentinel.State.SecretFiles)))
		if err != nil {
			return nil, err
		}
		options.TLS = tlsconf.WithNameCheck(material.Client(""), func(c certname.Certificate, address string) error {
			return new(tlsconf.AddressMemory).Check(daemon.NamePolicy(s.sentinel), c, tlsconf.TargetAt("", address))
		})
		// A proxy can have its own certificate, from a CA that only the applications trust.
		if strings.HasPrefix(to.address, loopback+":") {
			options.TLS = material.UnverifiedClient("")
		}
	}
	return survey.New(options), nil
}

// ask sends one command on a new connection.
func (s setup) ask(ctx context.Context, to endpoint, login conf.Login, command ...string) (any, error) {
	client, err := s.client(to, login)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.Ask(ctx, to.address, command...)
}
