package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Tail describes the end of an append-only file. Complete <= Zeros <= the file's size.
type Tail struct {
	// Zeros is the offset of the trailing zeros that belong to neither an entry nor the preamble.
	Zeros int64
	// Complete is less than Zeros if the zeros interrupt an entry, and is then the offset of that entry.
	Complete int64
}

// FindTail locates the zeros that a power cut has left. It parses only a file that ends in a zero,
// and returns an error if that file has other damage too.
//
// Rule: M-27.
func FindTail(file io.ReaderAt, size int64) (Tail, error) {
	zeros, err := startOfZeros(file, size)
	if err != nil || zeros == size {
		return Tail{Zeros: size, Complete: size}, err
	}
	// Every entry ends in a newline, but a preamble's checksum can end in zeros.
	preamble, err := PreambleSize(io.NewSectionReader(file, 0, size))
	if err != nil {
		return Tail{}, fmt.Errorf("in the preamble: %w", err)
	}
	tail := Tail{Zeros: max(zeros, preamble), Complete: preamble}
	entries := NewReader(io.NewSectionReader(file, preamble, tail.Zeros-preamble))
	for {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return tail, nil
		}
		if err != nil {
			return Tail{}, fmt.Errorf("after byte %d: %w", tail.Complete, err)
		}
		tail.Complete = preamble + entry.End
	}
}

func startOfZeros(file io.ReaderAt, end int64) (int64, error) {
	buffer := make([]byte, min(end, bufferBytes))
	for end > 0 {
		start := max(0, end-bufferBytes)
		block := buffer[:end-start]
		n, err := file.ReadAt(block, start)
		if n < len(block) {
			return 0, err
		}
		data := bytes.TrimRight(block, "\x00")
		if len(data) > 0 {
			return start + int64(len(data)), nil
		}
		end = start
	}
	return 0, nil
}
