package conf

// watchedThing is a master or a cluster of the state that is written.
type watchedThing struct {
	kind    Scope // OfMasters or OfClusters
	options *Options
}

// find gives what is watched under a name.
func (r *rewriter) find(name string) (watchedThing, bool) {
	if r.watched == nil {
		r.watched = make(map[string]watchedThing, len(r.from.Masters)+len(r.from.Clusters))
		for _, m := range r.from.Masters {
			r.watched[m.Name] = watchedThing{OfMasters, &m.Options}
		}
		for _, c := range r.from.Clusters {
			r.watched[c.Name] = watchedThing{OfClusters, &c.Options}
		}
		for _, name := range r.from.Unwatched {
			r.unwatched = add(r.unwatched, name)
		}
	}
	w, ok := r.watched[name]
	return w, ok
}

// writesOf tells whether a rewrite places what can be set of some, where a line sets it of
// name: not if it had no effect when the file was read, and has none now.
func (r *rewriter) writesOf(some Scope, name string) bool {
	if r.from.StateFile != "" {
		return true // only this Sentinel writes the state file
	}
	if w, ok := r.find(name); ok {
		return some == OfAll || some == w.kind
	}
	return !r.unwatched[name]
}

// ownKey is what the slot of a line of our own is found by; false if a rewrite places no
// lines like it, which then stays as it is. It places what a state file takes back, that
// leases were granted, and all about masters and clusters.
func (r *rewriter) ownKey(words []string) (key slotKey, placed bool) {
	if len(words) == 0 {
		return key, false
	}
	key = slotKey{ownPrefix, words[0]}
	switch {
	case takesBack(words):
		return key, r.from.StateFile != ""
	case words[0] == ownLeases || words[0] == "cluster":
		return key, true
	case len(words) < 2:
		return key, false
	case words[0] == lostMasterAutoLine:
		return FindOption(lostMasterOption).key(OfMasters), r.writesOf(OfAll, words[1])
	case words[0] == "cluster-seed":
		return key, r.writesOf(OfClusters, words[1])
	case words[0] == "cluster-set" && len(words) > 2:
		o := FindOption(words[2])
		return slotKey{ownPrefix, "cluster-set " + lower(words[2])}, o != nil && o.hasLine() && o.IsOf(OfClusters) && r.writesOf(OfClusters, words[1])
	case words[0] == "shard":
		return slotKey{ownPrefix, "shard " + lower(words[1])}, true
	}
	o := FindOption(ownOption + words[0])
	return key, o != nil && r.writesOf(o.Of, words[1])
}
