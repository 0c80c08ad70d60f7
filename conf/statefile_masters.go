package conf

import (
	"regexp"
	"slices"
	"strings"
)

// mergeRemoval applies SENTINEL REMOVE of a configured master or cluster.
//
// Rule: R-23.
func (l *loader) mergeRemoval(s *savedState, name string) {
	k := settingKey{kind: ofMaster, name: keyAddress, owner: name}
	if l.clusters[name] != nil {
		k.kind = ofCluster
	}
	_, source := l.origins.configured(k)
	_, hasBasis := s.basis[k]
	switch subject := k.kind + " '" + name + "'"; {
	case l.subjectOptions(k) == nil:
	case source == SourceCommandLine || hasBasis && l.editedSince(s, k):
		l.discard(sourceName(source) + " restores " + subject + ", which was removed at run time")
	default:
		l.notice("Not monitoring " + subject + " of the config file: it was removed at run time")
		l.remove(l.masters[name], l.clusters[name])
	}
}

// remove forgets a master or a cluster; nil is none.
func (l *loader) remove(m *masterReader, c *clusterReader) {
	st := &l.cfg.State
	if m != nil {
		delete(l.masters, m.Name)
		l.families[family(m.Name)]--
		st.Masters = slices.DeleteFunc(st.Masters, func(x *Master) bool { return x == m.Master })
	}
	if c != nil {
		delete(l.clusters, c.Name)
		st.Clusters = slices.DeleteFunc(st.Clusters, func(x *Cluster) bool { return x == c.Cluster })
	}
}

func (l *loader) addMaster(m *Master) {
	l.cfg.State.Masters = append(l.cfg.State.Masters, m)
	l.masters[m.Name] = &masterReader{Master: m, options: optionReader{Options: &m.Options}}
	l.families[family(m.Name)]++
}

func (l *loader) addCluster(c *Cluster) {
	l.cfg.State.Clusters = append(l.cfg.State.Clusters, c)
	l.clusters[c.Name] = &clusterReader{Cluster: c, options: optionReader{Options: &c.Options}, seeds: map[Endpoint]bool{}}
}

// adopts reports whether a saved master or cluster that is not configured is still to be
// monitored. It is, unless it came from a line that the operator has removed.
func (l *loader) adopts(s *savedState, k settingKey, addr Endpoint) bool {
	subject := k.kind + " '" + k.owner + "'"
	basis, declared := s.basis[k]
	_, atRuntime := s.basis[k.with(keyQuorum)]
	const outdated = "': the main config file now defines a "
	switch {
	case k.kind == ofMaster && l.clusters[family(k.owner)] != nil:
		l.warn(codeOutdated, "Ignoring the state file's entries for '"+k.owner+outdated+"cluster with that name")
	case k.kind == ofCluster && l.families[k.owner] > 0:
		l.warn(codeOutdated, "Ignoring the state file's entries for '"+k.owner+outdated+"master with that name")
	case declared && !strings.HasPrefix(basis, fromOption):
		l.discard("No longer monitoring " + subject + ", last seen at " + addressList(addr) + ": it was removed from the config file")
	default:
		if s.legacy && !atRuntime {
			l.notice("Keeping " + subject + " of the state file, which is not in the config file. To stop monitoring it, use SENTINEL REMOVE")
		}
		return true
	}
	return false
}

// addressEdited reports whether the configured address differs from the one that the state
// file was saved with. That is unknown for a file of an earlier version.
func (l *loader) addressEdited(s *savedState, k settingKey) (edited, known bool) {
	basis, declared := s.basis[k]
	_, atRuntime := s.basis[k.with(keyQuorum)]
	known = declared || atRuntime
	return known && strings.TrimPrefix(basis, fromOption) != strings.TrimPrefix(l.origins.addressBasis(s.cfg.State.MyID, k), fromOption), known
}

// fromOption marks the digest of a master that an option added. Like one added at run time,
// it stays when the option is no longer given.
const fromOption = "option:"

// addressBasis is the digest of a configured address. The command line counts like the
// file: an unchanged --sentinel monitor option must not undo a failover.
func (o *origins) addressBasis(id string, k settingKey) string {
	if _, ok := o.args[k]; ok {
		return fromOption + o.args.basis(id, k)
	}
	return o.file.basis(id, k)
}

// mergeMaster applies what was learned about a master.
//
// Rule: R-23.
func (l *loader) mergeMaster(s *savedState, saved *Master) {
	k := settingKey{kind: ofMaster, name: keyAddress, owner: saved.Name}
	if l.masters[saved.Name] == nil {
		if !l.adopts(s, k, saved.Addr) {
			return
		}
		l.addMaster(&Master{Name: saved.Name, Addr: saved.Addr, Options: DefaultOptions(saved.Quorum)})
	}
	m := l.masters[saved.Name].Master
	// A vote must never be forgotten, whichever address applies.
	m.LeaderEpoch, m.HasLeaderEpoch = max(m.LeaderEpoch, saved.LeaderEpoch), m.HasLeaderEpoch || saved.HasLeaderEpoch
	if edited, _ := l.addressEdited(s, k); edited && m.excludes(saved) {
		l.discard("Ignoring the state file's entries for '" + m.Name + "': its servers and Sentinels are not those that the config file lists")
		// Restarted servers have no replication position, so only the master's name shows which copy is the latest.
		if addr, ok := m.namesake(saved.Addr); ok && saved.ConfigEpoch > m.ConfigEpoch {
			m.Addr, m.ConfigEpoch = addr, saved.ConfigEpoch
			l.notice("Using " + addressList(addr) + " as master '" + m.Name + "' in place of the saved " + addressList(saved.Addr))
		}
		return
	}
	m.keepLaterMaintenance(&saved.Options)
	m.keepLaterSyncRecord(&saved.Options)
	if m.ConfigEpoch > s.cfg.State.CurrentEpoch {
		l.discard("Using the config file's address " + addressList(m.Addr) + " for master '" + m.Name + "': its config-epoch is newer than the state file")
		return
	}
	// Without its peers, the Sentinel would consider itself a majority.
	m.Sentinels = saved.Sentinels
	if l.movesMaster(s, k, m.Addr, saved) {
		m.SyncRecord = "" // its members belong to the old group
		return
	}
	isUnsaved := func(e Endpoint) bool { return !slices.ContainsFunc(saved.members(), e.same) }
	if saved.DataHistory == "" && slices.ContainsFunc(m.Replicas, isUnsaved) {
		m.Members = m.members() // the saved replicas replace the configured ones, which are still evidence (D-12)
	}
	m.Addr, m.ConfigEpoch, m.Replicas = saved.Addr, saved.ConfigEpoch, saved.Replicas
	m.DataHistory, m.FailbackHold, m.LostWrites, m.FormerMasters = saved.DataHistory, saved.FailbackHold, saved.LostWrites, saved.FormerMasters
}

// excludes reports whether m lists its servers and Sentinels, and the saved ones are all in other domains or chart releases.
// The state then comes from a copy of another group's volume. The list of Sentinels still gives the majority.
//
// Rule: M-150.
func (m *Master) excludes(saved *Master) bool {
	if m.Servers == "" || m.Peers == "" {
		return false
	}
	known := saved.members()
	for _, peer := range saved.Sentinels {
		known = append(known, peer.Addr)
	}
	for _, listed := range slices.Concat(m.Servers.Endpoints(), m.Peers.Endpoints()) {
		if slices.ContainsFunc(known, listed.mayShareGroup) {
			return false
		}
	}
	return true
}

// namesake returns the only listed server whose address differs from addr just in its domain or its chart release.
func (m *Master) namesake(addr Endpoint) (Endpoint, bool) {
	_, member := addr.releaseAndMember()
	matches := slices.DeleteFunc(m.Servers.Endpoints(), func(listed Endpoint) bool {
		_, listedMember := listed.releaseAndMember()
		return listed.Port != addr.Port || listedMember != member
	})
	if len(matches) != 1 {
		return Endpoint{}, false
	}
	return matches[0], true
}

// chartPod matches the names that the Helm chart gives its pods.
var chartPod = regexp.MustCompile(`^([^.]+)-((?:server|sentinel)-[0-9]+)\.[^.]+\.svc\.`)

// releaseAndMember splits a pod's name, such as cache-server-1.shop.svc.cluster.local, into cache and
// server-1. Any other host has no release, and its member is the first label of its name.
func (e Endpoint) releaseAndMember() (release, member string) {
	if parts := chartPod.FindStringSubmatch(lower(e.Host)); parts != nil {
		return parts[1], parts[2]
	}
	member, _, _ = strings.Cut(lower(e.Host), ".")
	return "", member
}

// mayShareGroup is false only for names in different domains, and for pods of different chart releases.
func (e Endpoint) mayShareGroup(other Endpoint) bool {
	a, _ := e.releaseAndMember()
	b, _ := other.releaseAndMember()
	return e.mayShareDomain(other) && (a == "" || b == "" || a == b)
}

// mayShareDomain is false only for two qualified names whose domains differ.
func (e Endpoint) mayShareDomain(other Endpoint) bool {
	_, a, _ := strings.Cut(strings.TrimSuffix(lower(e.Host), "."), ".")
	_, b, _ := strings.Cut(strings.TrimSuffix(lower(other.Host), "."), ".")
	if e.isIP() || other.isIP() || a == "" || b == "" {
		return true
	}
	// A resolver's search list can complete the shorter name.
	return strings.HasPrefix(a+".", b+".") || strings.HasPrefix(b+".", a+".")
}

// movesMaster decides whether the configured address replaces the learned one. It does so
// only after an edit that names a server outside the known replication group. The replicas
// of the old group are then forgotten, as they would be made to follow another data set.
// So is the config epoch, which lets peers correct a wrong edit.
func (l *loader) movesMaster(s *savedState, k settingKey, addr Endpoint, saved *Master) bool {
	edited, known := l.addressEdited(s, k)
	_, source := l.origins.configured(k)
	keeping := "Keeping the learned address " + addressList(saved.Addr) + " of master '" + saved.Name + "' instead of the configured " + addressList(addr)
	switch {
	case addr.same(saved.Addr):
	case known && !edited, slices.ContainsFunc(saved.Replicas, addr.same):
		l.notice(keeping)
	case !known || saved.ConfigEpoch > 0 && slices.ContainsFunc(saved.members(), addr.mayBe):
		l.discard(keeping + ", which may be a former master. To monitor another server, use SENTINEL REMOVE and SENTINEL MONITOR")
	default:
		text := sourceName(source) + " moves master '" + saved.Name + "' from " + addressList(saved.Addr) + " to " + addressList(addr)
		if saved.ConfigEpoch > 0 && len(saved.Sentinels) > 0 {
			text += ". Sentinels that still run with the old address will switch it back; stop them all before this edit"
		}
		l.discard(text)
		return true
	}
	return false
}

// mergeCluster applies what was learned about a cluster. Edited seeds always apply, and the
// shards stay if any seed may belong to the same cluster.
//
// Rule: R-23, CL-10.
func (l *loader) mergeCluster(s *savedState, saved *Cluster) {
	k := settingKey{kind: ofCluster, name: keyAddress, owner: saved.Name}
	if l.clusters[saved.Name] == nil {
		if !l.adopts(s, k, saved.Seeds[0]) {
			return
		}
		l.addCluster(&Cluster{Name: saved.Name, Seeds: saved.Seeds, Options: DefaultOptions(saved.Quorum)})
	}
	c := l.clusters[saved.Name].Cluster
	c.keepLaterMaintenance(&saved.Options)
	nodes := slices.Clone(saved.Seeds)
	for _, shard := range saved.Shards {
		nodes = append(nodes, shard.members()...)
	}
	related := slices.ContainsFunc(c.Seeds, func(seed Endpoint) bool { return slices.ContainsFunc(nodes, seed.mayBe) })
	edited, known := l.addressEdited(s, k)
	switch _, source := l.origins.configured(k); {
	case edited && !related:
		l.discard(sourceName(source) + " moves cluster '" + c.Name + "' to " + addressList(c.Seeds...) + "; its shards will be rediscovered")
		return
	case edited || !known && related:
	case !slices.Equal(c.Seeds, saved.Seeds):
		l.notice("Keeping the saved seeds " + addressList(saved.Seeds...) + " of cluster '" + c.Name + "' instead of the configured " + addressList(c.Seeds...))
		c.Seeds = saved.Seeds
	}
	c.Shards = saved.Shards
}

func (o *Options) keepLaterMaintenance(saved *Options) {
	if saved.Maintenance.Stamp >= o.Maintenance.Stamp {
		o.Maintenance = saved.Maintenance
	}
}

// members returns the addresses of the master and its replicas.
func (m *Master) members() []Endpoint { return append([]Endpoint{m.Addr}, m.Replicas...) }

func (e Endpoint) isIP() bool {
	_, ok := CanonicalIP(e.Host)
	return ok
}

func (e Endpoint) same(other Endpoint) bool {
	a, _ := CanonicalIP(e.Host)
	b, _ := CanonicalIP(other.Host)
	return e.Port == other.Port && (lower(e.Host) == lower(other.Host) || a != "" && a == b)
}

// mayBe reports whether two addresses can be the same server. Names are not resolved here.
func (e Endpoint) mayBe(other Endpoint) bool {
	return e.same(other) || e.Port == other.Port && !(e.isIP() && other.isIP())
}
