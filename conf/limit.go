package conf

import (
	"bytes"
	"fmt"
)

// Limits of a configuration: the main file and all included files together. A
// state file has the same limits, counted separately.
//
// Rule: C-129.
const (
	// MaxSize is in bytes. A Host should refuse a larger file without reading it.
	MaxSize = 64 << 20
	// MaxLines bounds the memory that is kept per line, which MaxSize alone does not.
	MaxLines = 1_000_000
)

// budget counts what has been read of one configuration.
type budget struct{ bytes, lines int }

// spend adds the content of a file.
func (b *budget) spend(content []byte) error {
	b.bytes += len(content)
	b.lines += bytes.Count(content, []byte("\n"))
	return b.exceeded()
}

func (b *budget) exceeded() error {
	switch {
	case b.bytes > MaxSize:
		return fmt.Errorf("the configuration, with its included files, is larger than the limit of %d MiB", MaxSize>>20)
	case b.lines > MaxLines:
		return fmt.Errorf("the configuration, with its included files, is longer than the limit of %d lines", MaxLines)
	}
	return nil
}

// CheckSize returns an error if Load would refuse a file because of its size.
func CheckSize(content []byte) error { return new(budget).spend(content) }
