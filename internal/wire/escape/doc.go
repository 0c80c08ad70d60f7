// Package escape represents arbitrary bytes in formats that require UTF-8, such
// as JSON and Prometheus labels.
//
// Redis names are byte strings. Replacing invalid bytes with U+FFFD would merge
// distinct names, so this package uses a reversible notation instead.
package escape
