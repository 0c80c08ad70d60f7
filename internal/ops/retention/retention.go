package retention

import "slices"

// Backup measures the data in one file.
type Backup struct {
	Path            string
	Keys, DataBytes int64
}

// sharpFall is a loss of half, which daily use rarely causes. A false alarm costs only one more file.
const sharpFall = 2

func (b Backup) fallsTo(later Backup) bool {
	falls := func(from, to int64) bool { return from > 0 && to <= from/sharpFall }
	return falls(b.Keys, later.Keys) || falls(b.DataBytes, later.DataBytes)
}

// Decide takes backups, oldest first, of which the last keep stay. It returns the paths that may be
// deleted, oldest first, and those that precede a sharp fall and therefore stay too.
//
// Rule: M-47.
func Decide(backups []Backup, keep int) (expired, protected []string) {
	var largest Backup // of the protected ones
	for k, b := range slices.Backward(backups) {
		precedesFall := k+1 < len(backups) && b.fallsTo(backups[k+1])
		switch {
		// A wiped group's few new keys can halve too, which must not release the file from before the wipe.
		case precedesFall && b.fallsTo(largest):
			protected = append(protected, b.Path)
			largest = Backup{Keys: max(b.Keys, largest.Keys), DataBytes: max(b.DataBytes, largest.DataBytes)}
		case k < len(backups)-keep:
			expired = append(expired, b.Path)
		}
	}
	slices.Reverse(expired)
	return expired, protected
}
