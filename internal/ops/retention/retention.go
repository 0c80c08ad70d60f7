package retention

import "slices"

// Backup measures the data in one file, or in one set of a cluster.
type Backup struct {
	Path            string
	Keys, DataBytes int64
	Shards          []Shard
}

// Shard measures one file of a set.
type Shard struct {
	Slots           [][2]int // ranges that include both ends
	Keys, DataBytes int64
}

// ofSlot measures only the shard that has a slot.
func (b Backup) ofSlot(slot int) Backup {
	for _, s := range b.Shards {
		if slices.ContainsFunc(s.Slots, func(r [2]int) bool { return r[0] <= slot && slot <= r[1] }) {
			return Backup{Path: b.Path, Keys: s.Keys, DataBytes: s.DataBytes}
		}
	}
	return Backup{Path: b.Path}
}

// sharpFall is a loss of half, which daily use rarely causes. A false alarm costs only one more file.
const sharpFall = 2

func (b Backup) fallsTo(later Backup) bool {
	falls := func(from, to int64) bool { return from > 0 && to <= from/sharpFall }
	return falls(b.Keys, later.Keys) || falls(b.DataBytes, later.DataBytes)
}

// Decide takes backups, oldest first, of which the last keep stay. It returns the paths that may be
// deleted, oldest first, and those that precede a sharp fall and therefore stay too. A fall of one shard
// counts, because the flush of one master among three takes only a third of a cluster's data.
//
// Rule: M-47.
func Decide(backups []Backup, keep int) (expired, protected []string) {
	isProtected := map[string]bool{}
	protect(backups, isProtected)
	// A shard has no lasting name, so its first slot stands for it.
	slots := map[int]bool{}
	for _, b := range backups {
		for _, s := range b.Shards {
			if len(s.Slots) > 0 {
				slots[s.Slots[0][0]] = true
			}
		}
	}
	for slot := range slots { // the order does not matter
		var shards []Backup
		for _, b := range backups {
			shards = append(shards, b.ofSlot(slot))
		}
		protect(shards, isProtected)
	}
	for k, b := range backups {
		switch {
		case isProtected[b.Path]:
			protected = append(protected, b.Path)
		case k < len(backups)-keep:
			expired = append(expired, b.Path)
		}
	}
	slices.Reverse(protected)
	return expired, protected
}

// protect marks the backups that precede a sharp fall.
func protect(backups []Backup, isProtected map[string]bool) {
	var largest Backup // of the protected ones
	for k, b := range slices.Backward(backups) {
		precedesFall := k+1 < len(backups) && b.fallsTo(backups[k+1])
		// A wiped group's few new keys can halve too, which must not release the file from before the wipe.
		if precedesFall && b.fallsTo(largest) {
			isProtected[b.Path] = true
			largest = Backup{Keys: max(b.Keys, largest.Keys), DataBytes: max(b.DataBytes, largest.DataBytes)}
		}
	}
}
