// Package retention decides which backups may be deleted. The package is pure.
package retention
