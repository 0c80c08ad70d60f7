package survey

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Discover queries the first Sentinel, the seeds, and every Sentinel that one of them lists for any
// master or shard. The masters of q are not enough: Sentinels that cannot log in to a master never
// meet through it. It follows peers of peers, because a Sentinel that was added or reset recently
// may be known to only some of the others.
//
// The result starts with the first Sentinel, and the others are sorted by address.
//
// Rule: O-12.
func (a *Asker) Discover(ctx context.Context, first string, seeds []string, q Query) []Sentinel {
	all := []Sentinel{a.withPeers(ctx, first, q)}
	if all[0].Err != nil || q.Only {
		return all
	}
	if q.Brief {
		q.Deep, q.Explain = false, false
	}
	d := discovery{queued: map[string]bool{first: true}, listed: map[string]map[string]bool{}, ids: map[string]string{}}
	direct := d.follow(&all[0], &all[0])
	next := slices.Concat(direct, slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool { return !d.enqueue(seed) }))
	for len(next) > 0 {
		found := each(next, func(address string) Sentinel { return a.withPeers(ctx, address, q) })
		next = nil
		for i := range found {
			s := &found[i]
			isDuplicate := slices.ContainsFunc(all, s.IsSameProcess)
			if !isDuplicate {
				next = append(next, d.follow(s, &all[0])...)
			}
			// Two entries of the first Sentinel for one process are a fault that the caller may report.
			if !isDuplicate || slices.Contains(direct, s.Address) {
				all = append(all, *s)
			}
		}
	}
	responded := map[string]bool{}
	for i := range all {
		all[i].listedFor, all[i].ListedID = d.listed[all[i].Address], d.ids[all[i].Address]
		responded[all[i].RunID] = all[i].RunID != ""
	}
	// A peer's outdated address for a Sentinel that has responded is not a missing Sentinel.
	all = slices.DeleteFunc(all, func(s Sentinel) bool {
		return s.Err != nil && s.RunID == "" && responded[s.ListedID] && !slices.Contains(direct, s.Address)
	})
	slices.SortFunc(all[1:], func(x, y Sentinel) int { return cmp.Compare(x.Address, y.Address) })
	return all
}

// discovery is what the Sentinels have said about each other, by address.
type discovery struct {
	queued map[string]bool
	listed map[string]map[string]bool // the masters for which a peer lists it
	ids    map[string]string          // the run ID under which a peer lists it
}

// enqueue reports whether an address is new.
func (d *discovery) enqueue(address string) bool {
	isNew := !d.queued[address]
	d.queued[address] = true
	return isNew
}

// follow records the peers of s, and returns the new addresses. It recognizes the first Sentinel by
// its run ID, because the address that it announces may not be the one at which we reach it.
func (d *discovery) follow(s, first *Sentinel) (next []string) {
	for _, p := range s.peers {
		if first.RunID != "" && p.runID == first.RunID && s != first {
			p.address = first.Address
		}
		if d.listed[p.address] == nil {
			d.listed[p.address] = map[string]bool{}
		}
		d.listed[p.address][p.master], d.ids[p.address] = true, p.runID
		if d.enqueue(p.address) {
			next = append(next, p.address)
		}
	}
	return next
}

// peer is one entry of SENTINEL SENTINELS.
type peer struct{ master, address, runID string }

// withPeers queries one Sentinel, and its peers for all masters.
func (a *Asker) withPeers(ctx context.Context, address string, q Query) Sentinel {
	s := a.Sentinel(ctx, address, q)
	if s.Err != nil {
		return s
	}
	var commands [][]string
	for _, name := range a.mastersToFollow(ctx, &s, q) {
		if m := s.Master(name); m != nil && q.Deep {
			s.addPeers(name, m.Sentinels)
			continue
		}
		commands = append(commands, []string{"SENTINEL", "SENTINELS", name})
	}
	for i, answer := range a.AskAll(ctx, address, commands) {
		name, entries := commands[i][2], ListOf(answer.Value)
		if Code(answer.Err) != "ERR" { // ERR: the master has just been removed
			s.PeersErr = cmp.Or(s.PeersErr, answer.Err)
		}
		if m := s.Master(name); m != nil {
			m.Sentinels = entries
		}
		s.addPeers(name, entries)
	}
	return s
}

// mastersToFollow returns the masters that q selects and, without q.Only, all the others.
func (a *Asker) mastersToFollow(ctx context.Context, s *Sentinel, q Query) (names []string) {
	for i := range s.Masters {
		names = append(names, s.Masters[i].Name)
	}
	if q.Masters == nil || q.Only {
		return names
	}
	masters, err := a.Ask(ctx, s.Address, "SENTINEL", "MASTERS")
	s.PeersErr = err
	for _, f := range ListOf(masters) {
		if s.Master(f["name"]) == nil {
			names = append(names, f["name"])
		}
	}
	return names
}

func (s *Sentinel) addPeers(master string, entries []Fields) {
	for _, f := range entries {
		if f["port"] != "0" { // port 0 marks an entry whose address another Sentinel has taken over
			s.peers = append(s.peers, peer{master, f.Address(), f["runid"]})
		}
	}
}

// IsSameProcess reports whether s and other are one Sentinel at two addresses. The run_id of INFO
// identifies it for a user who may not run SENTINEL MYID.
func (s *Sentinel) IsSameProcess(other Sentinel) bool {
	return s.RunID+s.Info["run_id"] != "" && s.RunID == other.RunID && s.Info["run_id"] == other.Info["run_id"]
}

// HasPeers reports whether s lists a peer for any master.
func (s *Sentinel) HasPeers() bool { return len(s.peers) > 0 }

// IsListed reports whether a peer lists s for any master.
func (s *Sentinel) IsListed() bool { return len(s.listedFor) > 0 }

// IsListedFor reports whether a peer lists s for a master, or for a shard of a cluster of that name.
func (s *Sentinel) IsListedFor(name string) bool {
	if s.listedFor[name] {
		return true
	}
	for master := range s.listedFor {
		if cluster, _, isShard := strings.Cut(master, "/"); isShard && cluster == name {
			return true
		}
	}
	return false
}
