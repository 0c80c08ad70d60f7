package launcher

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/certname"
)

// yesLine is the line that turns an option on.
func yesLine(option string) []string { return []string{option, "yes"} }

// has reports whether the proxy's own lines set any of the options.
func (k *proxy) has(options ...string) bool {
	return slices.ContainsFunc(k.lines, func(words []string) bool { return slices.Contains(options, strings.ToLower(words[0])) })
}

// inheritTransport returns the lines that say how the proxy reaches its Sentinel and the servers.
// problem is set if it cannot reach the Sentinel.
//
// Rule: P-3.
func (k *proxy) inheritTransport(set *conf.Settings, state *conf.State) (lines [][]string, problem string) {
	// A `map` line may lead from the announced TLS ports to plain ones.
	secureLinks := set.TLS.Replication && len(k.set.Map) == 0
	if secureLinks && !k.has("tls-master") && !k.set.TLS.Master && k.sameServers(state) {
		lines = append(lines, yesLine("tls-master"))
	}
	if k.sharded() || len(k.set.Sentinels) > 0 {
		return lines, ""
	}
	secure := k.set.TLS.Others
	if !k.has("tls-sentinel") && set.TLS.Port != 0 && (secureLinks || set.Port == 0) {
		secure, lines = true, append(lines, yesLine("tls-sentinel"))
	}
	port := set.Port
	if secure && set.TLS.Port != 0 {
		port = set.TLS.Port
	}
	if port == 0 || len(set.Bind) == 0 {
		return lines, "requires a 'sentinel' line because this Sentinel has no plain TCP port"
	}
	return append(lines, []string{"sentinel", ownAddress(set, port)}), ""
}

// sameServers reports whether the proxy routes to servers that this Sentinel monitors, or will
// monitor once it has that master.
func (k *proxy) sameServers(state *conf.State) bool {
	if k.sharded() {
		return k.watchedCluster(state) != nil || k.named
	}
	return len(k.set.Sentinels) == 0 || k.watchedMaster(state) != nil
}

// inheritCertificates returns the Sentinel's TLS settings that the proxy needs and lacks.
// outgoing says whether it uses TLS for Sentinels or servers.
//
// Rule: P-3.
func (k *proxy) inheritCertificates(from *conf.TLS, outgoing bool) (lines [][]string) {
	own := &k.set.TLS
	if from.Port == 0 && !from.Replication || !outgoing && len(own.Listen)+len(own.ReadOnly) == 0 {
		return nil
	}
	add := func(option, value string) {
		if value != "" {
			lines = append(lines, []string{option, value})
		}
	}
	if own.CAFile == "" && own.CADir == "" {
		add("tls-ca-cert-file", from.CACertFile)
		add("tls-ca-cert-dir", from.CACertDir)
	}
	if own.Server.CertFile != "" || own.Server.KeyFile != "" {
		return lines
	}
	k.serverKey = true
	add("tls-cert-file", from.CertFile)
	add("tls-key-file", from.KeyFile)
	add("tls-auth-clients", from.AuthClients)
	add("tls-protocols", from.Protocols)
	add("tls-ciphers", from.Ciphers)
	add("tls-groups", from.Groups)
	add("tls-alt-cert-file", from.AltCertFile)
	add("tls-alt-key-file", from.AltKeyFile)
	if k.clientKey = own.Client.CertFile == "" || own.Client.KeyFile == ""; k.clientKey {
		add("tls-client-cert-file", from.ClientCertFile)
		add("tls-client-key-file", from.ClientKeyFile)
	}
	return lines
}

// inheritCurrent returns the inherited lines that can change while the Sentinel runs.
//
// Rule: P-3.
func (k *proxy) inheritCurrent(state *conf.State, tls *conf.TLS) (lines [][]string) {
	add := func(option, value string) {
		if value != "" {
			lines = append(lines, []string{option, value})
		}
	}
	tls = tls.WithPassphrases(state.SecretFiles)
	if k.serverKey {
		add("tls-key-file-pass", tls.KeyFilePass.Reveal())
		add("tls-alt-key-file-pass", tls.AltKeyFilePass.Reveal())
	}
	if k.clientKey {
		add("tls-client-key-file-pass", tls.ClientKeyFilePass.Reveal())
	}
	if !k.has("tls-verify-hostnames", "tls-expected-peer-name", certname.MembersSetting) {
		add("tls-verify-hostnames", state.VerifyHostnames)
		add("tls-expected-peer-name", tls.ExpectedPeerName)
		add(certname.MembersSetting, strings.Join(state.VerifyNames, ","))
	}
	var servers conf.Login
	if !k.sharded() {
		if k.set.User == "" && k.set.Password == "" {
			login := state.PeerLogin()
			add("sentinel-pass", login.Password.Reveal())
			add("sentinel-user", login.User)
		}
		if m := k.watchedMaster(state); m != nil {
			servers = state.ServerLogin(m.Name, &m.Options)
		}
	} else if c := k.watchedCluster(state); c != nil {
		servers = state.ServerLogin(c.Name, &c.Options)
		k.nodes = nil
		for _, addr := range nodesOf(c) {
			k.nodes = append(k.nodes, cmp.Or(k.set.Map[addr], addr))
		}
	}
	if len(k.nodes) > 0 {
		lines = append(lines, append([]string{"cluster"}, k.nodes...))
	}
	// The proxy uses this login for its own queries only. Clients always log in themselves.
	if k.borrowsLogin() {
		add("cluster-pass", servers.Password.Reveal())
		add("cluster-user", servers.User)
	}
	return lines
}

func (k *proxy) borrowsLogin() bool { return k.set.ClusterUser == "" && k.set.ClusterPassword == "" }

func (k *proxy) sharded() bool { return k.named || k.set.Sharded() }

func (k *proxy) watchedMaster(state *conf.State) *conf.Master {
	for _, m := range state.Masters {
		if m.Name == k.set.Master {
			return m
		}
	}
	return nil
}

// watchedCluster returns the cluster that the proxy's lines name, or that has a node which they
// name. It remembers the match, because that node may leave the cluster.
func (k *proxy) watchedCluster(state *conf.State) *conf.Cluster {
	for _, c := range state.Clusters {
		if k.cluster == "" && slices.ContainsFunc(nodesOf(c), func(addr string) bool { return addr == k.set.Shard || slices.Contains(k.set.Cluster, addr) }) {
			k.cluster = c.Name
		}
		if c.Name == k.cluster {
			return c
		}
	}
	return nil
}

// nodesOf returns the known addresses of a cluster, sorted so that a failover does not change the list.
func nodesOf(c *conf.Cluster) (addrs []string) {
	all := slices.Clone(c.Seeds)
	for _, shard := range c.Shards {
		all = append(append(all, shard.Addr), shard.Replicas...)
	}
	for _, e := range all {
		if e.Port != 0 {
			addrs = append(addrs, net.JoinHostPort(e.Host, strconv.Itoa(e.Port)))
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// UpdateState passes changed credentials and cluster nodes to the proxies that inherit them.
func (s *Launcher) UpdateState(state *conf.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	files := s.state.SecretFiles // those in state may be older
	s.state = *state
	s.state.SecretFiles = files
	s.refresh()
}

// UpdateSecrets passes reloaded password files to the proxies that inherit from them.
func (s *Launcher) UpdateSecrets(files conf.SecretFiles) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.SecretFiles = files
	s.refresh()
}

func (s *Launcher) refresh() {
	for _, k := range s.proxies {
		k.mu.Lock()
		before := k.current
		k.current = k.inheritCurrent(&s.state, &s.tls)
		if !slices.EqualFunc(before, k.current, slices.Equal) {
			select {
			case k.change <- struct{}{}:
			default:
			}
		}
		k.mu.Unlock()
	}
}
