//go:build !linux

package children

// On these systems, init reaps all orphans.

func becomeSubreaper() {}

func peekExited() int { return 0 }
