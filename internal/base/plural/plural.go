// Package plural makes the words of a message agree with a number.
package plural

import (
	"strconv"
	"strings"
)

// Count returns n followed by a noun with a regular plural: "1 replica", "2 replicas".
func Count(n int, noun string) string {
	return strconv.Itoa(n) + " " + Form(n, noun, noun+"s")
}

// Form returns one if n is 1 and other otherwise. Use it for verbs and irregular nouns.
func Form(n int, one, other string) string {
	if n == 1 {
		return one
	}
	return other
}

// Abridge lists the first five items, and counts the others: "a, b, c, d, e and 2 more".
func Abridge(items []string) string {
	const shown = 5
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return strings.Join(items[:shown], ", ") + " and " + strconv.Itoa(len(items)-shown) + " more"
}
