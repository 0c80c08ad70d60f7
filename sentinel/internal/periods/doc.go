// Package periods holds the intervals and timeouts that SENTINEL DEBUG shows and changes.
// They are never saved.
package periods
