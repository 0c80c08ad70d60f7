package cluster

import "slices"

// Rename is a change of a shard's name.
type Rename struct {
	Shard    int // the index in View.Shards
	From, To string
	IsTaken  bool // a master or a shard has the name To now
}

// FeasibleRenames returns the wanted renames that can be applied together, in the same order. If several shards want
// one name, the first gets it. A taken name is available only if its holder is renamed too, so shards can swap names.
//
// Rule: CL-5.
func FeasibleRenames(wanted []Rename) []Rename {
	var renames []Rename
	claimed, released := map[string]bool{}, map[string]bool{}
	for _, r := range wanted {
		if !claimed[r.To] {
			claimed[r.To], released[r.From] = true, true
			renames = append(renames, r)
		}
	}
	// A shard that has to keep its name can block another rename in turn.
	for {
		k := slices.IndexFunc(renames, func(r Rename) bool { return r.IsTaken && !released[r.To] })
		if k < 0 {
			return renames
		}
		delete(released, renames[k].From)
		renames = slices.Delete(renames, k, k+1)
	}
}
