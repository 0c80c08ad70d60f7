// Package timeline decides which seconds a journal can restore, and which of its files must be deleted.
// It is pure. Package journal has the files.
package timeline
