package syntax

import "strings"

// Nearest returns the known name that is closest to word in any letter case and at
// most one edit in four letters away, or "".
func Nearest(word string, known []string) string {
	word = strings.ToLower(word)
	best, least := "", len(word)/4+1
	if len(word) == 3 {
		least = 2
	}
	for _, name := range known {
		if len(name) > len(word)+least || len(word) > len(name)+least {
			continue
		}
		if d := Edits(word, strings.ToLower(name)); d < least {
			best, least = name, d
		}
	}
	return best
}

// Edits counts the bytes to insert, delete, replace or swap with a neighbor to turn a into b.
func Edits(a, b string) int {
	before, row := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		next := make([]int, len(b)+1)
		next[0] = i + 1
		for j := range len(b) {
			change := row[j]
			if a[i] != b[j] {
				change++
			}
			next[j+1] = min(change, row[j+1]+1, next[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				next[j+1] = min(next[j+1], before[j-1]+1)
			}
		}
		before, row = row, next
	}
	return row[len(b)]
}
